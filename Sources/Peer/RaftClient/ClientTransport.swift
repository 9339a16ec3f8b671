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
    private let configuration: ClusterConfiguration
    var peerAddresses: PeerAddresses
    private var requests: SignedRequests
    private var sockets: [UDPSocketOwner] = []
    private let own: [SocketAddress]
    /// Requests that wait for the address of their peer, by the peer's index.
    private var undelivered: [Int: [UInt8]] = [:]
    /// The last request that changes a peer, by the peer's index.
    private var orders: [Int: Order] = [:]
    /// Events that happened while requests were sent.
    private var events: [PeerQuery.Event] = []

    /// The earliest time to read this machine's signposts again.
    private var nextSearch = Instant.zero

    /// How long a request must have had no answer before the peer may be elsewhere.
    private static let silence = Duration.milliseconds(20)

    /// A request that changes the peer that gets it.
    ///
    /// No request names its receiver, and without keys any peer obeys. So each attempt first asks
    /// for the state, and the request follows only to the address from which the right id answers.
    private struct Order {
        let sequence: UInt64
        /// The request, while it waits for that answer.
        var bytes: [UInt8]?
        /// Where it has gone, because a repetition must not reach a second machine with this id.
        var receiver: SocketAddress?
    }

    /// Starts to look up the names of the peers; without keys, nothing is signed.
    init(_ configuration: ClusterConfiguration, _ keys: KeyRing? = nil) throws(SystemError) {
        let own = try SocketAddress.ownAddresses()
        let peerAddresses = try PeerAddresses(
            configuration.peers, own: own, hostName: ThisProcess.hostName, at: .now)
        codec = DatagramCodec(cluster: configuration.cluster)
        self.configuration = configuration
        requests = SignedRequests(configuration, keys)
        self.own = own
        self.peerAddresses = peerAddresses
    }

    /// Sends a request as soon as the address of its peer is known.
    package mutating func send(_ request: PeerQuery.Request) throws(SystemError) {
        let index = request.peerIndex
        let sequence = request.sequence
        var bytes = encode(request.query, sequence, in: request.bytes)
        if request.query.changesReceiver {
            let receiver = orders[index]?.sequence == sequence ? orders[index]?.receiver : nil
            orders[index] = Order(sequence: sequence, bytes: bytes, receiver: receiver)
            bytes = encode(.state, sequence, in: Query.state.datagramBytes)
        }
        try peerAddresses.refresh(index, at: .now)
        if peerAddresses.noteRequest(to: index, at: .now) >= Self.silence { readSignposts() }
        let signed = requests.sign(bytes, to: index)
        send(signed, to: index)
        if let receiver = formerReceiver(of: index), orders[index]?.sequence == sequence {
            _ = send(signed, at: receiver)
        }
    }

    /// The address that got a peer's order, if a look-up has replaced it since.
    ///
    /// The order must not go to a second address, so its reply can only come from there.
    private func formerReceiver(of index: Int) -> SocketAddress? {
        orders[index]?.receiver.flatMap {
            peerAddresses.addresses(of: index).contains($0) ? nil : $0
        }
    }

    private func encode(_ query: Query, _ sequence: UInt64, in length: Int) -> [UInt8] {
        let datagram = RaftWire.Datagram.query(query, sequence: sequence)
        guard let bytes = try? codec.encode(datagram, maximumBytes: length) else {
            preconditionFailure("every request fits a datagram")
        }
        return bytes
    }

    private mutating func send(_ bytes: [UInt8], to index: Int) {
        if peerAddresses.failure(of: index) != nil { readSignposts() }
        let addresses = peerAddresses.addresses(of: index)
        if let failure = peerAddresses.failure(of: index) {
            events.append(.unreachable(failure, index))
        }
        if peerAddresses.isUnknown(index) { undelivered[index] = bytes }
        guard !addresses.isEmpty else { return }
        var isOnItsWay = false
        for address in addresses where send(bytes, at: address) { isOnItsWay = true }
        if !isOnItsWay { events.append(.unreachable(.noRoute, index)) }
    }

    /// Sends a datagram; false if the address cannot be reached.
    private mutating func send(_ bytes: [UInt8], at address: SocketAddress) -> Bool {
        switch socket(to: address)?.socket.send(bytes, to: address) {
        case .sent, .wouldBlock: true
        case .unreachable, .tooLong, .failed, nil: false
        }
    }

    /// Learns where this machine's peers still listen, at most once a second.
    private mutating func readSignposts() {
        guard .now >= nextSearch else { return }
        nextSearch = .now + .seconds(1)
        for signpost in Signpost.all(for: configuration) {
            guard let index = configuration.peers.firstIndex(where: { $0.id == signpost.id })
            else { continue }
            _ = peerAddresses.note(index, elsewhere: signpost.address, at: .now)
        }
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
        guard !datagram.isTruncated else { return }
        let source = datagram.source
        let former = orders.keys.filter { formerReceiver(of: $0) == source }.sorted()
        for index in peerAddresses.indices(of: source) + former {
            switch requests.receive(datagram.bytes, from: index) {
            case .taken: take(datagram.bytes, from: index, at: source)
            case .challenged(let bytes): _ = send(bytes, at: source)
            case .unsigned: events.append(.unsigned(index))
            case .dropped: break
            }
        }
    }

    private mutating func take(_ bytes: [UInt8], from index: Int, at source: SocketAddress) {
        guard case .reply(let reply, let id, let sequence)? = try? codec.decode(bytes)
        else { return }
        guard id == configuration.peers[index].id, reply.claimedSender ?? id == id else {
            return note(.otherPeer(id), of: index, at: source)
        }
        peerAddresses.noteContact(index, from: source, at: .now)
        events.append(.reply(reply, from: index, sequence: sequence))
        if case .state = reply { sendOrder(sequence, to: index, at: source) }
    }

    /// Sends the order that has waited for this answer, if there is one.
    private mutating func sendOrder(_ sequence: UInt64, to index: Int, at source: SocketAddress) {
        guard let order = orders[index], order.sequence == sequence, let bytes = order.bytes,
            order.receiver ?? source == source
        else { return }
        orders[index] = Order(sequence: sequence, bytes: nil, receiver: source)
        _ = send(requests.sign(bytes, to: index), at: source)
    }

    private mutating func take(_ failure: DeliveryFailure) {
        switch failure {
        case .refused(let address): note(.refused, at: address)
        case .unreachable(let address): note(.noRoute, at: address)
        case .tooLong, .other: break
        }
    }

    private mutating func note(_ reason: UnreachableReason, at address: SocketAddress) {
        for index in peerAddresses.indices(of: address) { note(reason, of: index, at: address) }
    }

    private mutating func note(
        _ reason: UnreachableReason, of index: Int, at address: SocketAddress
    ) {
        readSignposts()
        guard let reason = peerAddresses.noteMiss(of: index, at: address, reason) else { return }
        events.append(.unreachable(reason, index))
    }
}
