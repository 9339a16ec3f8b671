internal import RaftAuthentication
package import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

/// A socket that may be shared; it is closed with its last reference.
private final class UDPSocketOwner {
    let socket: UDPSocket

    init(boundTo address: SocketAddress) throws(SystemError) {
        socket = try UDPSocket(boundTo: address)
    }
}

/// Sends requests and receives replies.
///
/// For each version of the internet protocol, it has one socket for remote peers, and one for the
/// peers of this machine.
package struct ClientTransport: ~Copyable {
    private let codec: DatagramCodec
    private let ids: [NodeID]
    var peerAddresses: PeerAddresses
    private var requests: SignedRequests
    private var sockets: [UDPSocketOwner] = []
    private let own: [SocketAddress]
    /// Requests that wait for the address of their peer, by the peer's index.
    private var undelivered: [Int: [UInt8]] = [:]
    /// Events that happened while requests were sent.
    private var events: [PeerQuery.Event] = []

    /// Starts to look up the names of the peers; without keys, nothing is signed.
    init(_ configuration: ClusterConfiguration, _ keys: KeyRing? = nil) throws(SystemError) {
        let own = try SocketAddress.ownAddresses()
        let peerAddresses = try PeerAddresses(
            configuration.peers, own: own, hostName: ThisProcess.hostName, at: .now)
        codec = DatagramCodec(cluster: configuration.cluster)
        ids = configuration.peers.map(\.id)
        requests = SignedRequests(configuration, keys)
        self.own = own
        self.peerAddresses = peerAddresses
    }

    /// Sends a request as soon as the address of its peer is known.
    package mutating func send(_ request: PeerQuery.Request) throws(SystemError) {
        let query = RaftWire.Datagram.query(request.query, sequence: request.sequence)
        guard let bytes = try? codec.encode(query, maximumBytes: request.bytes) else {
            preconditionFailure("every request fits a datagram")
        }
        try peerAddresses.refresh(request.peerIndex, at: .now)
        send(requests.sign(bytes, to: request.peerIndex), to: request.peerIndex)
    }

    private mutating func send(_ bytes: [UInt8], to index: Int) {
        let addresses = peerAddresses.addresses(of: index)
        if let failure = peerAddresses.failure(of: index) {
            events.append(.unreachable(failure, index))
        }
        if peerAddresses.isUnknown(index) { undelivered[index] = bytes }
        guard !addresses.isEmpty else { return }
        var isOnItsWay = false
        for address in addresses {
            switch socket(to: address)?.socket.send(bytes, to: address) {
            case .sent, .wouldBlock: isOnItsWay = true
            case .unreachable, .tooLong, .failed, nil: break
            }
        }
        if !isOnItsWay { events.append(.unreachable(.noRoute, index)) }
    }

    /// The socket for an address; `nil` if this machine does not support its protocol.
    ///
    /// A peer of this machine is always asked from a loopback address. Without keys it obeys only
    /// requests from there, because no datagram from outside can have such a source.
    private mutating func socket(to address: SocketAddress) -> UDPSocketOwner? {
        let local: SocketAddress =
            address.isLocal(among: own)
            ? .loopback(address.family, port: 0) : .wildcard(address.family, port: 0)
        if let socket = sockets.first(where: { $0.socket.localAddress.withPort(0) == local }) {
            return socket
        }
        guard let socket = try? UDPSocketOwner(boundTo: local) else { return nil }
        sockets.append(socket)
        return socket
    }
}

extension ClientTransport {
    /// The most datagrams to read from one socket before checking the time again.
    private static let datagramsPerTurn = 256

    var descriptors: [CInt] { sockets.map { $0.socket.descriptor } + peerAddresses.descriptors }

    /// Waits for events, and returns them in their order; empty at the deadline.
    package mutating func receive(
        until deadline: Instant?, or descriptors: [CInt] = [], hangUpOf output: CInt? = nil
    ) throws(SystemError) -> [PeerQuery.Event] {
        if events.isEmpty {
            _ = try Poll.wait(
                for: self.descriptors + descriptors, hangUpOf: output, until: deadline)
            deliverWhatCanBe()
            for owner in sockets { try empty(owner) }
        }
        defer { events = [] }
        return events
    }

    /// Sends the requests that have waited for an address, if the look-up is done.
    private mutating func deliverWhatCanBe() {
        for index in peerAddresses.finishLookups() {
            guard let bytes = undelivered.removeValue(forKey: index) else { continue }
            send(bytes, to: index)
        }
    }

    private mutating func empty(_ owner: UDPSocketOwner) throws(SystemError) {
        for _ in 0..<Self.datagramsPerTurn {
            guard let datagram = try owner.socket.receive(maximumBytes: Limits.datagramBytes)
            else { break }
            take(datagram)
        }
        while let failure = owner.socket.nextDeliveryFailure() { take(failure) }
    }

    /// Accepts a reply from the address of a peer, and drops everything else.
    private mutating func take(_ datagram: RaftPOSIX.Datagram) {
        guard !datagram.isTruncated, let index = peerAddresses.index(of: datagram.source) else {
            return
        }
        switch requests.receive(datagram.bytes, from: index) {
        case .taken: take(datagram.bytes, from: index)
        case .challenged(let bytes): send(bytes, to: index)
        case .unsigned: events.append(.unsigned(index))
        case .dropped: break
        }
    }

    private mutating func take(_ bytes: [UInt8], from index: Int) {
        guard case .reply(let reply, let id, let sequence)? = try? codec.decode(bytes)
        else { return }
        peerAddresses.noteContact(index, at: .now)
        guard id == ids[index], reply.claimedSender ?? id == id else {
            events.append(.unreachable(.otherPeer(id), index))
            return
        }
        events.append(.reply(reply, from: index, sequence: sequence))
    }

    private mutating func take(_ failure: DeliveryFailure) {
        switch failure {
        case .refused(let address): note(.refused, at: address)
        case .unreachable(let address): note(.noRoute, at: address)
        case .tooLong, .other: break
        }
    }

    private mutating func note(_ reason: UnreachableReason, at address: SocketAddress) {
        guard let index = peerAddresses.noteRefusal(of: address) else { return }
        events.append(.unreachable(reason, index))
    }
}
