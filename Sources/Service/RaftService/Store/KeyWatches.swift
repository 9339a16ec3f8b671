internal import Raft
internal import RaftStore

/// The requests in datagrams that wait for a key to change, as those of `raftctl get --watch` do.
///
/// The leader has already confirmed each of these reads, and has found the key unchanged.
struct KeyWatches: Hashable, Sendable {
    private struct Watch: Hashable {
        let ticket: UInt64
        let key: StoreKey
        let revision: LogIndex
        let deadline: Instant
    }

    /// The waiting requests, with the oldest first.
    private var watches: [Watch] = []

    /// The store's revision when the keys were last looked up.
    private var lastCheckedRevision = LogIndex.zero

    var deadline: Instant? { watches.first?.deadline }

    /// Lets a request wait if it has asked to, and if its key is unchanged.
    ///
    /// - Returns: Whether the request now waits.
    mutating func hold(_ request: StoreRequest, ticket: UInt64, in store: Store, at now: Instant)
        -> Bool
    {
        guard case .nextValue(let key, let revision) = request, store.revision(of: key) == revision
        else { return false }
        let deadline = now + StoreRequest.waitForChange
        watches.append(Watch(ticket: ticket, key: key, revision: revision, deadline: deadline))
        return true
    }

    /// Removes the requests whose key has changed or whose time is up, and returns their tickets.
    mutating func removeFinished(in store: Store, at now: Instant) -> [UInt64] {
        let hasChanged = store.revision != lastCheckedRevision
        lastCheckedRevision = store.revision
        var tickets: [UInt64] = []
        watches.removeAll { watch in
            let isFinished =
                watch.deadline <= now
                || hasChanged && store.revision(of: watch.key) != watch.revision
            if isFinished { tickets.append(watch.ticket) }
            return isFinished
        }
        return tickets
    }

    /// Removes all requests, and returns their tickets.
    mutating func removeAll() -> [UInt64] {
        defer { watches = [] }
        return watches.map(\.ticket)
    }
}
