import Raft
import RaftPOSIX
import RaftWire

/// The network between the playground's peers, which sees every datagram and can cut a peer off.
///
/// The relay has one socket for each peer, at that peer's address in the cluster file. The peers
/// themselves listen on private ports. Suppose that peer 1 sends a heartbeat to peer 2. It arrives
/// at the relay's socket for peer 2. The relay passes it on to peer 2's private port, from its
/// socket for peer 1. To peer 2, the heartbeat therefore comes from peer 1's usual address.
struct Relay {
    /// A datagram that one peer has sent to another.
    struct ObservedDatagram {
        let sender: NodeID
        let receiver: NodeID
        let bytes: [UInt8]

        /// The peer whose fault kept the datagram from arriving, or `nil` if it was delivered.
        let blockedBy: NodeID?
    }

    /// How many queries of clients the relay remembers, so that it can pass their replies back.
    private static let rememberedQueries = 256

    /// How many datagrams are read from one socket at a time, so that a flood cannot block the
    /// page.
    private static let datagramsPerRead = 256

    private let peers: [PlaygroundPeer]
    private let codec: DatagramCodec
    private var clientQueries: [(peer: NodeID, sequence: UInt64, client: SocketAddress)] = []

    init(between peers: [PlaygroundPeer], codec: DatagramCodec) {
        self.peers = peers
        self.codec = codec
    }

    /// Passes on the waiting datagrams, and returns those that went from one peer to another.
    mutating func forwardWaitingDatagrams() throws(SystemError) -> [ObservedDatagram] {
        var observed: [ObservedDatagram] = []
        for receiver in peers {
            for datagram in try receiver.relaySocket.receiveWaiting(atMost: Self.datagramsPerRead) {
                let sender = peers.first { $0.privateAddress == datagram.source }
                if let sender, sender !== receiver {
                    observed.append(forward(datagram.bytes, from: sender, to: receiver))
                } else if receiver.fault != .cutOff, !receiver.isDown {
                    forwardClientTraffic(datagram, of: receiver)
                }
            }
        }
        return observed
    }

    private func forward(
        _ bytes: [UInt8], from sender: PlaygroundPeer, to receiver: PlaygroundPeer
    ) -> ObservedDatagram {
        let blockedBy: NodeID?
        if sender.fault == .cutOff {
            blockedBy = sender.id
        } else if receiver.fault == .cutOff || receiver.isDown {
            blockedBy = receiver.id
        } else {
            blockedBy = nil
            _ = sender.relaySocket.send(bytes, to: receiver.privateAddress)
        }
        return ObservedDatagram(
            sender: sender.id, receiver: receiver.id, bytes: bytes, blockedBy: blockedBy)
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
