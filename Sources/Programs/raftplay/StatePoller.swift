import Raft
import RaftPOSIX
import RaftWire

/// Asks the peers for their state, which shows what no datagram does: timers and leases.
///
/// The queries bypass the relay, so the page can also show what a cut-off peer believes.
final class StatePoller {
    /// The time between two rounds of queries.
    private static let interval = Duration.milliseconds(50)

    /// When the next round of queries is due.
    private(set) var deadline = Instant.zero

    private let socket: UDPSocket
    private let codec: DatagramCodec
    private var round: UInt64 = 0

    /// The peers whose reply to the current round of queries would still be up to date.
    private var awaitedPeers: Set<NodeID> = []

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
        let query = try codec.encode(.query(.state, sequence: round))
        // Queries to a frozen peer would pile up in its socket.
        let running = peers.filter(\.isRunning)
        for peer in running { _ = socket.send(query, to: peer.privateAddress) }
        awaitedPeers = Set(running.map(\.id))
    }

    /// Returns the replies to the current round that have arrived, even if they are outdated.
    func receiveReports(from peers: [PlaygroundPeer]) throws(SystemError) -> [StateReport] {
        try socket.receiveWaiting(atMost: 64).compactMap { datagram in
            guard case .reply(.state(let report), _, round)? = try? codec.decode(datagram.bytes),
                peers.contains(where: { $0.id == report.id && $0.privateAddress == datagram.source }
                )
            else { return nil }
            return report
        }
    }

    /// Marks a peer's reply to the current round as outdated, because the peer has done something
    /// since it was asked.
    ///
    /// Suppose that peer 2 replies "follower", and then asks for votes. If the playground happened
    /// to read the reply last, the page would turn the candidate back into a follower.
    func invalidateReport(of peer: NodeID) { awaitedPeers.remove(peer) }

    func isCurrent(_ report: StateReport) -> Bool { awaitedPeers.contains(report.id) }
}
