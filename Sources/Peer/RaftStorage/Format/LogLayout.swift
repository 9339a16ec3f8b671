import Raft
import RaftChecksum

/// The format version, offsets and checksum that are needed to read and write the batches of a log
/// file.
///
/// The file begins with a file header. From format version 2 on, a snapshot follows the header.
/// A file of version 1 is still read, and the first new entry replaces it with one of version 2.
struct LogLayout: Hashable {
    /// The size in bytes of the fields between the file header and the snapshot's data.
    static let snapshotHeaderSize = 36

    let version: UInt32

    /// The total size in bytes of all earlier log files of this peer.
    ///
    /// Each snapshot replaces the log file with a new one. Byte positions keep counting across
    /// these files, so that a position saved in the file `state` stays valid.
    let precedingBytes: Int

    /// The offset in the file at which the first batch begins.
    let firstBatchOffset: Int

    /// The checksum of everything in the file that precedes the snapshot's data.
    ///
    /// The checksum of each batch header continues from this value, so it also covers the owner of
    /// the file and the snapshot.
    let headerChecksum: UInt32

    /// Whether the file ends with zeros that reserve space for further batches.
    var hasPreallocatedSpace: Bool { version > 1 }

    init(version1For owner: DataDirectoryOwner) {
        version = 1
        precedingBytes = 0
        firstBatchOffset = FileHeader.size
        headerChecksum = Checksum.of(FileHeader(kind: .log, owner: owner).encoded[...])
    }

    private init(following header: ArraySlice<UInt8>, precedingBytes: Int, dataSize: Int) {
        version = 2
        self.precedingBytes = precedingBytes
        firstBatchOffset = header.count + dataSize
        headerChecksum = Checksum.of(header)
    }

    /// Encodes a version 2 log file that holds only the snapshot, if any, and no entries.
    static func encodeHeaderAndSnapshot(
        _ snapshot: Snapshot?, after precedingBytes: Int, of owner: DataDirectoryOwner
    ) -> (bytes: [UInt8], layout: LogLayout) {
        let (header, layout) = encodeHeader(for: snapshot, after: precedingBytes, of: owner)
        return (header + (snapshot?.data ?? []), layout)
    }

    /// Encodes the part of a version 2 log file that precedes the snapshot's data.
    static func encodeHeader(
        for snapshot: Snapshot?, after precedingBytes: Int, of owner: DataDirectoryOwner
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

    /// Reads from a log file's header the total size of the earlier files that it replaced.
    ///
    /// No checksum is verified.
    static func sizeOfEarlierLogFiles(in start: [UInt8]) -> Int {
        guard start.count >= FileHeader.size + 8, start[...].number(at: 8) as UInt32 > 1 else {
            return 0
        }
        return Int(clamping: start[...].number(at: FileHeader.size) as UInt64)
    }

    /// Decodes and verifies the header and the snapshot at the beginning of a log file.
    static func decodeHeaderAndSnapshot(
        _ bytes: [UInt8], of file: String, for owner: DataDirectoryOwner
    ) throws(StorageError) -> (layout: LogLayout, snapshot: Snapshot?) {
        let header = FileHeader(kind: .log, owner: owner)
        guard let version = try header.version(in: bytes[...], of: file) else {
            throw .damaged(file: file, offset: 0, .header)
        }
        guard version > 1 else { return (LogLayout(version1For: owner), nil) }
        let end = FileHeader.size + snapshotHeaderSize
        let fields = bytes[FileHeader.size..<max(FileHeader.size, min(end, bytes.count))]
        guard fields.count == snapshotHeaderSize, bytes[..<end].hasValidChecksum,
            fields.number(at: 0) <= FormatLimits.maximumPosition,
            [8, 16].allSatisfy({ fields.number(at: $0) <= FormatLimits.maximumNumber })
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
