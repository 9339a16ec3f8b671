import Raft
import RaftPOSIX
import RaftWire

/// Asks the peers for their state, which shows what no datagram does: timers and leases.
///
/// The queries bypass the relay, so the page can also show what a cut-off peer believes.
final class StatePoller {
    /// A peer's report, and the round of queries that it answers.
    struct Reply {
        let report: StateReport
        let round: UInt64
    }

    /// The time between two rounds of queries.
    private static let interval = Duration.milliseconds(50)

    /// When the next round of queries is due.
    private(set) var deadline = Instant.zero

    private let socket: UDPSocket
    private let codec: DatagramCodec
    private var round: UInt64 = 0

    /// For each peer, the round during which it last sent a datagram or got a fault.
    private var lastActiveRound: [NodeID: UInt64] = [:]

    init(codec: DatagramCodec) throws(SystemError) {
        self.codec = codec
        socket = try UDPSocket(boundTo: .anyLoopbackPort)
    }

    var descriptor: CInt { socket.descriptor }

    /// Starts a round of queries if one is due.
    func queryIfDue(_ peers: [PlaygroundPeer], at now: Instant) throws {
        guard now >= deadline else { return }
        deadline = now + Self.interval
        round += 1
        let query = try codec.encode(
            .query(.state, sequence: round), maximumBytes: Limits.datagramBytes)
        // Queries to a frozen peer would pile up in its socket.
        for peer in peers where peer.isRunning { _ = socket.send(query, to: peer.privateAddress) }
    }

    /// Returns the replies that have arrived, even if they are outdated.
    func receiveReplies(from peers: [PlaygroundPeer]) throws(SystemError) -> [Reply] {
        try socket.receiveWaiting(atMost: 64).compactMap { datagram in
            let sender = peers.first { $0.privateAddress == datagram.source }
            guard
                case .reply(.state(let report), _, let round)? = try? codec.decode(datagram.bytes),
                report.id == sender?.id
            else { return nil }
            return Reply(report: report, round: round)
        }
    }

    /// Marks a peer's replies to the queries so far as outdated, because the peer has done
    /// something since it was asked.
    ///
    /// Suppose that peer 2 replies "follower", and then asks for votes. If the playground happened
    /// to read the reply last, the page would turn the candidate back into a follower.
    func invalidateReplies(of peer: NodeID) { lastActiveRound[peer] = round }

    func isUpToDate(_ reply: Reply) -> Bool {
        reply.round > lastActiveRound[reply.report.id, default: 0]
    }
}
