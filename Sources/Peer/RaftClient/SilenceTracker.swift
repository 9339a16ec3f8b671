internal import Raft

/// Remembers, across queries, since when each peer has left the client's requests unanswered.
///
/// A caller that has asked a peer for the last 500 ms without a reply knows as much as one that
/// asks now and waits for 500 ms. It need not wait again, and so a machine that is off costs one
/// timeout instead of one for each query. That holds only while the client keeps asking, so a
/// pause ends the silence, and so does any reply, however late.
struct SilenceTracker {
    /// The longest time between two requests that is no pause, a little above that between retries.
    private static let longestGap = Duration.milliseconds(300)

    /// When the first and the last unanswered request were sent, keyed by the peer's index.
    private var unanswered: [Int: (first: Instant, last: Instant)] = [:]

    mutating func recordRequest(to index: Int, at now: Instant) {
        unanswered[index] = (startOfSilence(of: index, at: now) ?? now, now)
    }

    mutating func record(_ event: PeerQuery.TransportEvent) {
        switch event {
        case .reply, .unsigned, .challenged, .unreachable(.refused, _), .unreachable(.otherPeer, _):
            unanswered[event.peerIndex] = nil
        // Such an error does not come from the peer's machine.
        case .unreachable: break
        }
    }

    /// Returns since when a peer has been asked in vain, or `nil` if it is not being asked.
    func startOfSilence(of index: Int, at now: Instant) -> Instant? {
        unanswered[index].flatMap { now - $0.last <= Self.longestGap ? $0.first : nil }
    }
}
