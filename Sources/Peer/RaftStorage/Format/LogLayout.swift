import Raft

/// The beginning of a file `log`: a file header, and from version 2 on a snapshot.
///
/// Version 1 is the log of a cluster that only elects, and earlier programs can read it.
struct LogLayout: Hashable {
    /// Between the file header and the data of the snapshot, in bytes.
    static let snapshotHeaderSize = 36

    let version: UInt32

    /// The size of the log in the files that this one replaced, in bytes: a position in `state`
    /// stays valid when the file is replaced.
    let precedingBytes: Int

    /// Where the first batch begins.
    let start: Int

    /// The checksum of everything before the data of the snapshot.
    ///
    /// The checksums of all batches continue from it, so they also cover the owner and the
    /// snapshot.
    let seal: UInt32

    /// Whether the file has spare room for more batches at its end, filled with zeros.
    var hasRoom: Bool { version > 1 }

    init(original owner: Owner) {
        version = 1
        precedingBytes = 0
        start = FileHeader.size
        seal = Checksum.of(FileHeader(kind: .log, owner: owner).encoded[...])
    }

    private init(following header: ArraySlice<UInt8>, precedingBytes: Int, dataSize: Int) {
        version = 2
        self.precedingBytes = precedingBytes
        start = header.count + dataSize
        seal = Checksum.of(header)
    }

    /// A file of version 2 with this snapshot, if any, and without batches.
    static func encode(
        _ snapshot: Snapshot?, after precedingBytes: Int, of owner: Owner
    ) -> (bytes: [UInt8], layout: LogLayout) {
        let (header, layout) = header(for: snapshot, after: precedingBytes, of: owner)
        return (header + (snapshot?.data ?? []), layout)
    }

    /// The part of such a file before the snapshot's data.
    static func header(
        for snapshot: Snapshot?, after precedingBytes: Int, of owner: Owner
    ) -> (bytes: [UInt8], layout: LogLayout) {
        let data = snapshot?.data ?? []
        var bytes = FileHeader(kind: .log, owner: owner, version: 2).encoded
        bytes.append(number: UInt64(precedingBytes))
        bytes.append(number: snapshot?.last.term.number ?? 0)
        bytes.append(number: snapshot?.last.index.number ?? 0)
        bytes.append(number: UInt32(data.count))
        bytes.append(number: Checksum.of(data[...]))
        bytes.appendChecksum()
        let layout = LogLayout(
            following: bytes[...], precedingBytes: precedingBytes, dataSize: data.count)
        return (bytes, layout)
    }

    /// The ``precedingBytes`` that the beginning of a file claims, before it is checked.
    static func precedingBytes(in start: [UInt8]) -> Int {
        guard start.count >= FileHeader.size + 8, start[...].number(at: 8) as UInt32 > 1 else {
            return 0
        }
        return Int(clamping: start[...].number(at: FileHeader.size) as UInt64)
    }

    static func decode(
        _ bytes: [UInt8], of file: String, for owner: Owner
    ) throws(StorageError) -> (layout: LogLayout, snapshot: Snapshot?) {
        let header = FileHeader(kind: .log, owner: owner)
        guard let version = try header.version(in: bytes[...], of: file) else {
            throw .damaged(file: file, offset: 0, .header)
        }
        guard version > 1 else { return (LogLayout(original: owner), nil) }
        let end = FileHeader.size + snapshotHeaderSize
        let fields = bytes[FileHeader.size..<max(FileHeader.size, min(end, bytes.count))]
        guard fields.count == snapshotHeaderSize, bytes[..<end].hasValidChecksum,
            fields.number(at: 0) <= FormatLimits.position,
            [8, 16].allSatisfy({ fields.number(at: $0) <= FormatLimits.number })
        else {
            throw .damaged(file: file, offset: FileHeader.size, .snapshot)
        }
        let data = bytes[end...].prefix(Int(fields.number(at: 24) as UInt32))
        guard data.count == fields.number(at: 24) as UInt32,
            fields.number(at: 28) == Checksum.of(data)
        else { throw .damaged(file: file, offset: end, .snapshot) }
        let layout = LogLayout(
            following: bytes[..<end], precedingBytes: Int(clamping: fields.number(at: 0) as UInt64),
            dataSize: data.count)
        let last = LogPosition(
            term: Term(fields.number(at: 8)), index: LogIndex(fields.number(at: 16)))
        return (layout, last == .zero ? nil : Snapshot(last: last, data: Array(data)))
    }
}
