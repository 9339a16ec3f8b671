/// Remembers which session names were part of a handshake a moment ago.
///
/// Healthy peers cause replays while they open a session. Suppose that peer 2 restarts and sends
/// three probes at once. Peer 1 challenges the first one, and drops the other two. Such drops end
/// with the handshake, so only those that go on for longer are worth a warning.
///
/// This never decides whether a datagram is accepted or challenged.
struct RecentHandshakes: Hashable, Sendable {
    /// How long repeats are expected: several round trips, even on a slow or busy path.
    static let gracePeriod = Duration.seconds(2)
    /// How many names are remembered; the oldest is forgotten first.
    static let capacity = 16

    private struct Handshake: Hashable {
        let name: SessionID
        let start: Duration
    }

    private var handshakes: [Handshake] = []

    /// Starts the grace period of a name.
    ///
    /// A known name keeps its first start. Otherwise, a handshake that never succeeds would extend
    /// its grace period with every challenge.
    mutating func add(_ name: SessionID, at start: Duration) {
        guard !handshakes.contains(where: { $0.name == name }) else { return }
        if handshakes.count == Self.capacity { handshakes.removeFirst() }
        handshakes.append(Handshake(name: name, start: start))
    }

    /// Whether the name is still in its grace period.
    func contains(_ name: SessionID?, at now: Duration) -> Bool {
        handshakes.contains { $0.name == name && now - $0.start < Self.gracePeriod }
    }
}
