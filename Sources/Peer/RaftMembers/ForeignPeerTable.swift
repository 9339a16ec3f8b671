package import Raft
package import RaftAddress

/// Stores a value for each foreign peer that was heard recently, keyed by its id and source
/// address.
///
/// A foreign peer is a machine that uses this cluster's name but whose messages this peer does not
/// accept. Hearing one can show that it would be wrong to bootstrap or recover a cluster. Its
/// address, keys or timing may be unknown, so it is tracked separately from the regular peers.
package struct ForeignPeerTable<Value: Hashable & Sendable>: Hashable, Sendable {
    struct Entry: Hashable {
        let id: NodeID
        let source: SocketAddress
        let since: Instant
        let until: Instant
        let value: Value
    }

    /// The entries, ordered from the least recently heard to the most recently heard.
    private var entries: [Entry] = []

    /// The maximum number of entries, so that datagrams with forged addresses cannot exhaust the
    /// memory.
    private static var capacity: Int { 16 }

    package init() {}

    /// Returns the entries that have not expired, in the order in which their machines were first
    /// heard.
    func activeEntries(at now: Instant) -> [Entry] {
        entries.isEmpty ? [] : entries.filter { now < $0.until }.sorted { $0.since < $1.since }
    }

    func entry(for id: NodeID, at source: SocketAddress, _ now: Instant) -> Entry? {
        entries.first { $0.id == id && $0.source == source && now < $0.until }
    }

    /// Returns the value that is stored for a machine, or `nil` if the machine has not been heard
    /// recently.
    package func value(for id: NodeID, at source: SocketAddress, _ now: Instant) -> Value? {
        entry(for: id, at: source, now)?.value
    }

    /// Stores the value for a machine that was just heard, evicting the least recently heard
    /// machine if the table is full.
    package mutating func storeValue(
        _ value: Value, for id: NodeID, at source: SocketAddress, _ now: Instant
    ) {
        let since = entry(for: id, at: source, now)?.since ?? now
        entries.removeAll { now >= $0.until }
        entries.removeAll { $0.id == id && $0.source == source }
        if entries.count == Self.capacity { entries.removeFirst() }
        let until = now + MembersPolicy.observationLifetime
        entries.append(Entry(id: id, source: source, since: since, until: until, value: value))
    }
}
