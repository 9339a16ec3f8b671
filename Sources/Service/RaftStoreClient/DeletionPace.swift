package import RaftStore

/// Decides how many keys `raftctl delete --prefix` deletes at the same time.
///
/// One request holds only 256 keys, and costs every peer a flush. Requests that arrive together
/// share that flush. But they also share the link with the heartbeats, so the client sends several
/// only while the last ones were confirmed quickly.
package struct DeletionPace: Sendable {
    /// The most that is sent at once, which is 32 datagrams.
    private static let maximumBytes = 20_000

    /// The time within which a group has to be confirmed for the next one to be larger.
    private static let quickTime = Duration.milliseconds(30)

    /// What a deletion adds to a request besides its key.
    private static let bytesPerDeletion = 4

    private var allowedBytes = 0

    package init() {}

    /// Returns the batches to send next, which is at least one unless no keys are left.
    package func nextGroup(of keys: ArraySlice<StoreKey>) -> [ArraySlice<StoreKey>] {
        var group: [ArraySlice<StoreKey>] = []
        var rest = keys
        var room = allowedBytes
        while !rest.isEmpty {
            let batch = rest.prefix(StoreLimits.requestParts)
            room -= Self.bytes(of: batch)
            guard room >= 0 || group.isEmpty else { break }
            group.append(batch)
            rest.removeFirst(batch.count)
        }
        return group
    }

    /// Adjusts the pace to the time that a group has taken.
    ///
    /// The factor is above two, so that a second batch fits even if its keys are a little longer.
    package mutating func record(_ group: [ArraySlice<StoreKey>], confirmedAfter time: Duration) {
        let bytes = group.map(Self.bytes).reduce(0, +)
        allowedBytes = time < Self.quickTime ? min(bytes * 5 / 2, Self.maximumBytes) : bytes / 2
    }

    private static func bytes(of batch: ArraySlice<StoreKey>) -> Int {
        batch.reduce(0) { $0 + $1.bytes.count + bytesPerDeletion }
    }
}
