import Raft
import RaftPOSIX
import RaftWire

/// The network between the playground's peers, which sees every datagram and can drop it.
///
/// The relay has one socket for each peer, at that peer's address in the cluster file. The peers
/// themselves listen on private ports. Suppose that peer 1 sends a heartbeat to peer 2. It arrives
/// at the relay's socket for peer 2. The relay passes it on to peer 2's private port, from its
/// socket for peer 1. To peer 2, the heartbeat therefore comes from peer 1's usual address.
struct Relay {
    /// How many queries of clients the relay remembers, so that it can pass their replies back.
    private static let rememberedQueries = 256

    /// How many datagrams are read from one socket at a time, so that a flood cannot block the
    /// page.
    private static let datagramsPerRead = 256

    /// The split vote that is being arranged, or was arranged last.
    var tie: TieArrangement?

    private let peers: [PlaygroundPeer]
    private let codec: DatagramCodec
    private var clientQueries: [(peer: NodeID, sequence: UInt64, client: SocketAddress)] = []

    init(between peers: [PlaygroundPeer], codec: DatagramCodec) {
        self.peers = peers
        self.codec = codec
    }

    /// Passes on the waiting datagrams, and returns those between peers that it has delivered or
    /// dropped.
    mutating func forwardWaitingDatagrams() throws(SystemError) -> [PeerDatagram] {
        var observed: [PeerDatagram] = []
        for receiver in peers {
            for datagram in try receiver.relaySocket.receiveWaiting(atMost: Self.datagramsPerRead) {
                let sender = peers.first { $0.privateAddress == datagram.source }
                if let sender, sender !== receiver {
                    observed += route(datagram.bytes, from: sender, to: receiver)
                } else if receiver.fault != .cutOff, !receiver.isDown {
                    forwardClientTraffic(datagram, of: receiver)
                }
            }
        }
        observed += tie?.releaseDatagrams(at: .now) ?? []
        for datagram in observed where datagram.loss == nil { deliver(datagram) }
        return observed
    }

    /// Decides whether a datagram is lost, and returns nothing if it is held back.
    private mutating func route(
        _ bytes: [UInt8], from sender: PlaygroundPeer, to receiver: PlaygroundPeer
    ) -> [PeerDatagram] {
        var datagram = PeerDatagram(sender: sender.id, receiver: receiver.id, bytes: bytes)
        if case .peer(_, _, let sequence, let message, _)? = try? codec.decode(bytes) {
            datagram.sequence = sequence
            datagram.message = message
        }
        datagram.loss = loss(from: sender, to: receiver)
        guard datagram.loss == nil else { return [datagram] }
        return tie?.intercept(datagram) ?? [datagram]
    }

    private func loss(from sender: PlaygroundPeer, to receiver: PlaygroundPeer)
        -> PeerDatagram.Loss?
    {
        if sender.fault == .cutOff { return .senderCutOff }
        if receiver.fault == .cutOff { return .receiverCutOff }
        if receiver.isDown { return .receiverDown }
        return sender.isInMinority == receiver.isInMinority ? nil : .split
    }

    private func deliver(_ datagram: PeerDatagram) {
        guard let sender = peers.first(where: { $0.id == datagram.sender }),
            let receiver = peers.first(where: { $0.id == datagram.receiver })
        else { return }
        _ = sender.relaySocket.send(datagram.bytes, to: receiver.privateAddress)
    }

    /// Passes a query of a client such as `raftctl` to a peer, or the peer's reply to that client.
    private mutating func forwardClientTraffic(
        _ datagram: RaftPOSIX.Datagram, of peer: PlaygroundPeer
    ) {
        switch try? codec.decode(datagram.bytes) {
        case .query(_, let sequence):
            clientQueries.append((peer.id, sequence, datagram.source))
            clientQueries = clientQueries.suffix(Self.rememberedQueries)
            _ = peer.relaySocket.send(datagram.bytes, to: peer.privateAddress)
        case .reply(_, _, let sequence):
            let query = clientQueries.last { $0.peer == peer.id && $0.sequence == sequence }
            guard let query, datagram.source == peer.privateAddress else { return }
            _ = peer.relaySocket.send(datagram.bytes, to: query.client)
        case .peer, .record, nil:
            return
        }
    }
}

extension UDPSocket {
    /// Receives the datagrams that are waiting, and discards the reports of refused datagrams.
    ///
    /// An unread report would keep the socket ready, so that the event loop would spin.
    borrowing func receiveWaiting(atMost limit: Int) throws(SystemError) -> [RaftPOSIX.Datagram] {
        while nextDeliveryFailure() != nil {}
        var datagrams: [RaftPOSIX.Datagram] = []
        while datagrams.count < limit,
            let datagram = try receive(maximumBytes: RaftWire.Limits.datagramBytes)
        {
            datagrams.append(datagram)
        }
        return datagrams
    }
}
