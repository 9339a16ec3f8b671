package import Raft
package import RaftAddress

/// A note about each machine that was recently heard, but that this peer does not work with.
///
/// These are the very machines that prove a founding or a recovery wrong. Their addresses, keys or
/// timing may be unknown, so they are kept apart from the contacts.
package struct Sightings<Note: Hashable & Sendable>: Hashable, Sendable {
    struct Sighting: Hashable {
        let id: NodeID
        let source: SocketAddress
        let since, until: Instant
        let note: Note
    }

    /// The one that was heard last comes last.
    private var all: [Sighting] = []

    /// How many machines are kept, so that forged addresses do not fill the memory.
    private static var capacity: Int { 16 }

    package init() {}

    /// The machines that count as heard, the earliest first.
    func current(at now: Instant) -> [Sighting] {
        all.isEmpty ? [] : all.filter { now < $0.until }.sorted { $0.since < $1.since }
    }

    func sighting(of id: NodeID, at source: SocketAddress, _ now: Instant) -> Sighting? {
        all.first { $0.id == id && $0.source == source && now < $0.until }
    }

    /// The note about a machine; `nil` if it does not count as heard.
    package func note(on id: NodeID, at source: SocketAddress, _ now: Instant) -> Note? {
        sighting(of: id, at: source, now)?.note
    }

    /// Notes that a machine was just heard.
    package mutating func keep(
        _ note: Note, on id: NodeID, at source: SocketAddress, _ now: Instant
    ) {
        let since = sighting(of: id, at: source, now)?.since ?? now
        all.removeAll { now >= $0.until || $0.id == id && $0.source == source }
        if all.count == Self.capacity { all.removeFirst() }
        let until = now + MembersPolicy.sightingSpan
        all.append(Sighting(id: id, source: source, since: since, until: until, note: note))
    }
}
