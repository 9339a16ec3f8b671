import Raft
import RaftChecksum

/// The first 96 bytes of every file in a data directory, which name the kind of file, its format
/// version and its owner.
///
/// In the file `state`, each copy of a revision begins with its own header. The layout of the
/// header is the same in all versions of the format, so the program can always distinguish a newer
/// version from damage. See the article "Data files".
struct FileHeader {
    /// The kinds of data file, each with the magic string that fills the first eight bytes of the
    /// file.
    enum FileKind: String {
        case identity = "RAFTIDEN"
        case state = "RAFTSTAT"
        case log = "RAFTLOGS"
        case peers = "RAFTPEER"

        /// The latest format version of this kind of file that the program can read.
        ///
        /// The program also reads all earlier versions.
        var latestVersion: UInt32 {
            switch self {
            case .state, .peers: 1
            case .identity, .log: 2
            }
        }
    }

    static let size = 96
    let kind: FileKind
    let owner: DataDirectoryOwner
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

    /// Returns whether these bytes begin with an intact copy of this header, including its version.
    ///
    /// - Throws: ``StorageError`` if the bytes belong to another peer or have a newer format.
    func matches(_ bytes: ArraySlice<UInt8>, of file: String) throws(StorageError) -> Bool {
        try version(in: bytes, of: file) == version
    }

    /// Reads the format version from the header at the start of these bytes.
    ///
    /// - Returns: The version, or `nil` if the header is damaged.
    /// - Throws: ``StorageError`` if the header is intact but belongs to another peer or has a
    ///   newer format.
    func version(in bytes: ArraySlice<UInt8>, of file: String) throws(StorageError) -> UInt32? {
        let header = bytes.prefix(Self.size)
        guard header.count == Self.size, header.hasValidChecksum,
            header.starts(with: kind.rawValue.utf8), let actualOwner = Self.owner(in: header)
        else { return nil }
        let version: UInt32 = header.number(at: 8)
        guard version <= kind.latestVersion else {
            throw .newerFormat(file: file, version: version, known: kind.latestVersion)
        }
        guard version > 0 else { return nil }
        guard actualOwner == owner else {
            throw .foreign(file: file, owner: actualOwner, expected: owner)
        }
        return version
    }

    /// Reads the owner from a header without verifying the checksum, and returns `nil` if the
    /// cluster name has an invalid length.
    static func owner(in header: ArraySlice<UInt8>) -> DataDirectoryOwner? {
        let length: UInt32 = header.number(at: 12)
        guard (1...64).contains(length) else { return nil }
        let name = String(decoding: header.bytes(24, count: Int(length)), as: UTF8.self)
        guard (1...64).contains(name.utf8.count) else { return nil }
        return DataDirectoryOwner(cluster: name, id: NodeID(header.number(at: 16)))
    }
}

/// Helpers for encoding data files, in which all numbers are little-endian, fixed in width, and
/// unaligned.
extension [UInt8] {
    mutating func append(number: some FixedWidthInteger & UnsignedInteger) {
        unsafe Swift.withUnsafeBytes(of: number.littleEndian) { unsafe self += $0 }
    }

    mutating func appendChecksum() { append(number: Checksum.of(self[...])) }

    mutating func pad(to size: Int) { self += [UInt8](repeating: 0, count: size - count) }
}

extension ArraySlice<UInt8> {
    /// Reads the little-endian number that begins `offset` bytes after the start of the slice.
    func number<Number: FixedWidthInteger & UnsignedInteger>(at offset: Int) -> Number {
        let start = startIndex + offset
        return (0..<Number.bitWidth / 8).reduce(0) { number, index in
            number | Number(self[start + index]) << (8 * index)
        }
    }

    /// Returns `count` bytes, beginning `offset` bytes after the start of the slice.
    func bytes(_ offset: Int, count: Int) -> ArraySlice {
        self[(startIndex + offset)..<(startIndex + offset + count)]
    }

    /// Whether the last four bytes are the checksum of all preceding bytes.
    var hasValidChecksum: Bool { count >= 4 && number(at: count - 4) == Checksum.of(dropLast(4)) }
}
