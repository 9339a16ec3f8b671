/// Remembers which session ids were recently part of a handshake, in order to suppress warnings
/// about harmless replays.
///
/// Healthy peers cause replays while they establish a session. Suppose that peer 2 restarts and
/// sends three probes at once. Peer 1 challenges the first probe, and drops the other two as
/// replays. Such drops stop when the handshake completes, so only drops that continue for longer
/// deserve a warning.
///
/// This type never affects whether a datagram is accepted or challenged.
struct RecentHandshakes: Hashable, Sendable {
    /// How long replays are expected after a handshake begins.
    ///
    /// It allows for several round trips, even on a slow or busy network.
    static let gracePeriod = Duration.seconds(2)
    /// The maximum number of session ids that are remembered.
    ///
    /// The oldest is forgotten first.
    static let capacity = 16

    private struct Handshake: Hashable {
        let id: SessionID
        let start: Duration
    }

    private var handshakes: [Handshake] = []

    /// Starts the grace period of a session id, during which its replays cause no warning.
    ///
    /// A known id keeps its original start time. Otherwise, a handshake that never succeeds would
    /// extend its grace period with every challenge.
    mutating func startGracePeriod(_ id: SessionID, at start: Duration) {
        guard !handshakes.contains(where: { $0.id == id }) else { return }
        if handshakes.count == Self.capacity { handshakes.removeFirst() }
        handshakes.append(Handshake(id: id, start: start))
    }

    /// Returns whether the session's handshake began so recently that replays are still expected.
    func isInGracePeriod(_ id: SessionID?, at now: Duration) -> Bool {
        handshakes.contains { $0.id == id && now - $0.start < Self.gracePeriod }
    }
}
