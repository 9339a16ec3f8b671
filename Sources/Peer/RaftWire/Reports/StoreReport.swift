internal import RaftJSON
package import Raft

/// Statistics about a peer's key-value store and log, as part of that peer's ``StateReport``.
package struct StoreReport: Hashable, Sendable {
    /// The log index of the most recent change to any key.
    package var revision: LogIndex

    /// The number of keys in the store.
    package var keys: UInt64

    /// The number of bytes that count toward the store's size limit.
    package var bytes: UInt64

    /// The approximate size of the log's entries, in bytes.
    package var logBytes: UInt64

    /// The index of the last log entry that the snapshot covers.
    ///
    /// It is zero if there is no snapshot.
    package var snapshotIndex: LogIndex

    /// The size of the snapshot, in bytes.
    package var snapshotBytes: UInt64

    package init(
        revision: LogIndex, keys: UInt64, bytes: UInt64, logBytes: UInt64,
        snapshotIndex: LogIndex = .zero, snapshotBytes: UInt64 = 0
    ) {
        self.revision = revision
        self.keys = keys
        self.bytes = bytes
        self.logBytes = logBytes
        self.snapshotIndex = snapshotIndex
        self.snapshotBytes = snapshotBytes
    }
}

extension StoreReport: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            revision: try fields.number("revision"), keys: try fields.number("keys"),
            bytes: try fields.number("bytes"), logBytes: try fields.number("logBytes"),
            snapshotIndex: try fields.numberIfPresent("snapshotIndex") ?? .zero)
        if snapshotIndex > .zero { snapshotBytes = try fields.number("snapshotBytes") }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(revision, "revision")
        try fields.write(keys, "keys")
        try fields.write(bytes, "bytes")
        try fields.write(logBytes, "logBytes")
        guard snapshotIndex > .zero else { return }
        try fields.write(snapshotIndex, "snapshotIndex")
        try fields.write(snapshotBytes, "snapshotBytes")
    }
}

extension StoreReport: FieldValue {
    /// Writes the statistics, which `raftctl state --json` groups differently than a datagram.
    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        guard fields.isPrinting else { return try fields.write(self, key) }
        fields.json.write(logBytes, "logBytes")
        if snapshotIndex > .zero {
            fields.json.writeObject("snapshot") {
                $0.write(snapshotIndex.number, "index")
                $0.write(snapshotBytes, "bytes")
            }
        }
        fields.json.writeObject(key) {
            $0.write(revision.number, "revision")
            $0.write(keys, "keys")
            $0.write(bytes, "bytes")
        }
    }
}
