import Raft

/// The beginning of every file in a data directory, and of every copy of the revision in `state`.
///
/// Its own layout is the same in all versions of the format, so the program can always tell a newer
/// version from damage (see the article "Data files").
struct FileHeader {
    /// The kind of a file, in its first eight bytes.
    enum Kind: String {
        case identity = "RAFTIDEN"
        case state = "RAFTSTAT"
        case log = "RAFTLOGS"
        case peers = "RAFTPEER"

        /// The latest version that this program reads; it also reads all earlier ones.
        var latestVersion: UInt32 {
            switch self {
            case .state, .peers: 1
            case .identity, .log: 2
            }
        }
    }

    static let size = 96
    let kind: Kind
    let owner: Owner
    var version: UInt32 = 1

    var encoded: [UInt8] {
        let name = Array(owner.cluster.utf8)
        var bytes = Array(kind.rawValue.utf8)
        bytes.append(number: version)
        bytes.append(number: UInt32(name.count))
        bytes.append(number: owner.id.number)
        bytes += name
        bytes.pad(to: Self.size - 4)
        bytes.appendChecksum()
        return bytes
    }

    /// Whether these bytes begin with this file header; false if they are too damaged to tell.
    func isWhole(in bytes: ArraySlice<UInt8>, of file: String) throws(StorageError) -> Bool {
        try version(in: bytes, of: file) == version
    }

    /// The version of the format that these bytes begin with; `nil` if they are too damaged to
    /// tell.
    ///
    /// - Throws: ``StorageError`` if they certainly belong to another peer, or have a newer format.
    func version(in bytes: ArraySlice<UInt8>, of file: String) throws(StorageError) -> UInt32? {
        let header = bytes.prefix(Self.size)
        guard header.count == Self.size, header.hasValidChecksum,
            header.starts(with: kind.rawValue.utf8), let holder = Self.owner(in: header)
        else { return nil }
        let version: UInt32 = header.number(at: 8)
        guard version <= kind.latestVersion else {
            throw .newer(file: file, version: version, known: kind.latestVersion)
        }
        guard version > 0 else { return nil }
        guard holder == owner else { throw .foreign(file: file, owner: holder, expected: owner) }
        return version
    }

    static func owner(in header: ArraySlice<UInt8>) -> Owner? {
        let length: UInt32 = header.number(at: 12)
        guard (1...64).contains(length) else { return nil }
        let name = String(decoding: header.bytes(24, count: Int(length)), as: UTF8.self)
        guard (1...64).contains(name.utf8.count) else { return nil }
        return Owner(cluster: name, id: NodeID(header.number(at: 16)))
    }
}

/// Numbers on the disk are little-endian, of a fixed width, and never aligned.
extension [UInt8] {
    mutating func append(number: some FixedWidthInteger & UnsignedInteger) {
        unsafe Swift.withUnsafeBytes(of: number.littleEndian) { unsafe self += $0 }
    }

    mutating func appendChecksum() { append(number: Checksum.of(self[...])) }

    mutating func pad(to size: Int) { self += repeatElement(0, count: size - count) }
}

extension ArraySlice<UInt8> {
    /// The number at this distance from the start.
    func number<Number: FixedWidthInteger & UnsignedInteger>(at offset: Int) -> Number {
        let start = startIndex + offset
        return (0..<Number.bitWidth / 8).reduce(0) { number, index in
            number | Number(self[start + index]) << (8 * index)
        }
    }

    /// This many bytes, beginning at this distance from the start.
    func bytes(_ offset: Int, count: Int) -> ArraySlice {
        self[(startIndex + offset)..<(startIndex + offset + count)]
    }

    /// Whether the last four bytes are the checksum of all before them.
    var hasValidChecksum: Bool { count >= 4 && number(at: count - 4) == Checksum.of(dropLast(4)) }
}
