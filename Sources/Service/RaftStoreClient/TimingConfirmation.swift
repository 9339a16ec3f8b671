package import Raft
package import RaftClient
package import RaftWire

/// Finds out whether the peers really run with the long election timeout of the client's file.
///
/// A long timeout lets a ``ClientLink`` tolerate more delay. But the file may be an old copy, and
/// the client would then cost the leader its lease. So the client assumes the default timing, and
/// asks for a peer's state once a transfer turns out to be long. Nothing waits for the reply.
package struct TimingConfirmation: Sendable {
    private let fileTiming: Timing
    private let fileDigest: ConfigurationDigest
    private var isOpen: Bool
    private var datagramsUntilQuery = 12

    /// After how many more datagrams the query is repeated, in case it was lost.
    private static let repeatInterval = 32

    /// The timing that is safe to assume.
    package private(set) var timing: Timing

    package init(of fileTiming: Timing, _ fileDigest: ConfigurationDigest) {
        self.fileTiming = fileTiming
        self.fileDigest = fileDigest
        isOpen = fileTiming.heartbeatSlack > Timing().heartbeatSlack
        timing = isOpen ? Timing() : fileTiming
    }

    /// Counts a datagram of the store's client, and returns the query to send after it, if any.
    package mutating func query(after request: PeerQuery.Request) -> PeerQuery.Request? {
        datagramsUntilQuery -= 1
        guard isOpen, datagramsUntilQuery <= 0 else { return nil }
        datagramsUntilQuery = Self.repeatInterval
        return PeerQuery.Request(
            peerIndex: request.peerIndex, query: .state, sequence: request.sequence,
            bytes: Query.state.datagramBytes)
    }

    /// Handles the reply to the query, and returns whether it has confirmed the file's timing.
    package mutating func isConfirmed(by event: PeerQuery.TransportEvent) -> Bool {
        guard isOpen, case .reply(.state(let report), _, _) = event else { return false }
        isOpen = false
        guard report.configuration?.hasSameTiming(as: fileDigest) == true else { return false }
        timing = fileTiming
        return true
    }
}

extension Timing {
    /// How late a heartbeat may be before a follower's election timeout can expire.
    fileprivate var heartbeatSlack: Duration { electionTimeout.lowerBound - heartbeatInterval }
}
