internal import RaftAuthentication
package import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

/// A reference-counted wrapper around a UDP socket, which closes the socket when the last reference
/// is released.
final class SharedUDPSocket {
    let socket: UDPSocket

    init(boundTo address: SocketAddress) throws(SystemError) {
        socket = try UDPSocket(boundTo: address)
        // The pages of seven distant peers arrive together, and exceed the usual buffer.
        socket.enlargeBuffers()
    }
}

/// Sends a client's requests to the peers over UDP, and turns the datagrams that come back into
/// events.
///
/// ``PeerQuery`` decides what to send and when, and this type does the I/O. It encodes and signs
/// each request, sends it to every address at which the peer may be, and responds to the peer's
/// challenges. It accepts a reply only if the reply comes from such an address and carries the
/// right peer id. ICMP errors and failed name lookups become events too, so that a query does not
/// have to wait for a peer that cannot reply.
///
/// For each IP version, the transport uses one socket for remote peers and one for the peers on
/// this machine. It identifies a peer by its index in the configuration's list of peers.
package struct ClientTransport: ~Copyable {
    private let codec: DatagramCodec
    private let configuration: ClusterConfiguration
    var peerAddresses: PeerAddresses
    private var requests: RequestSigner
    private var sockets: [SharedUDPSocket] = []
    private let machineAddresses: [SocketAddress]
    /// The requests that are waiting for their peer's host name to be resolved, keyed by the peer's
    /// index.
    ///
    /// Only the first two are kept, because two queries can run together, and retries are shorter.
    private var undelivered: [Int: [[UInt8]]] = [:]
    /// The most recent control request (such as Drain) for each peer, keyed by the peer's index.
    private var controlRequests: [Int: ControlRequest] = [:]
    /// The events that the next call of `receiveEvents` returns.
    ///
    /// Some of them arise while requests are being sent.
    private var events: [PeerQuery.TransportEvent] = []

    /// The earliest time at which to check for `LocalRedirect`s again.
    ///
    /// With a redirect, a peer on this machine announces that it is not at the address in the
    /// cluster file.
    private var nextRedirectCheckTime = Instant.zero

    /// How long the client waits for a peer's reply before it looks for that peer at another
    /// address on this machine.
    private static let redirectCheckDelay = Duration.milliseconds(20)

    /// A request that changes the state of its receiver, such as Drain.
    ///
    /// Such a request must not reach the wrong peer. But requests do not name their receiver, so a
    /// peer without keys would obey one that was meant for another peer. Each attempt therefore
    /// begins with GetState. The real request follows only if the reply carries the expected peer
    /// id, and goes only to the address of that reply.
    ///
    /// Suppose that an operator drains peer 2, but the client's cluster file lists the address
    /// where peer 3 is listening. Sent directly, the request would drain peer 3. Instead, the reply
    /// to GetState carries id 3, and the client reports the mismatch without sending the request.
    private struct ControlRequest {
        let sequence: UInt64
        /// The encoded request, while it waits for the reply to GetState.
        ///
        /// It is `nil` once the request has been sent.
        var bytes: [UInt8]?
        /// The address to which the request was sent, or `nil` if it has not been sent yet.
        ///
        /// A retry goes only there, so that it cannot reach a second machine with the same peer id.
        var receiver: SocketAddress?
    }

    /// Creates a transport, and starts resolving the peers' host names.
    ///
    /// If `keys` is `nil`, requests are not signed.
    init(
        _ configuration: ClusterConfiguration, _ keys: KeyRing? = nil,
        _ book: AddressBook = AddressBook()
    ) throws(SystemError) {
        let own = try SocketAddress.ownAddresses()
        let peerAddresses = try PeerAddresses(
            configuration.peers, machineAddresses: own, hostName: ThisProcess.hostName, book: book,
            at: .now)
        codec = DatagramCodec(cluster: configuration.cluster)
        self.configuration = configuration
        requests = RequestSigner(configuration, keys)
        self.machineAddresses = own
        self.peerAddresses = peerAddresses
    }

    /// Sends a request to its peer.
    ///
    /// If the peer's host name is still being resolved, the request is sent once the address is
    /// known.
    package mutating func send(_ request: PeerQuery.Request, wantsCheckOutput: Bool = false)
        throws(SystemError)
    {
        let index = request.peerIndex
        let sequence = request.sequence
        let wantsCheckOutput = wantsCheckOutput && request.query.asksForState
        var bytes = codec.encodeQuery(
            request.query, sequence, in: request.bytes, wantsCheckOutput: wantsCheckOutput)
        if request.query.changesReceiver {
            let receiver =
                controlRequests[index]?.sequence == sequence
                ? controlRequests[index]?.receiver : nil
            controlRequests[index] = ControlRequest(
                sequence: sequence, bytes: bytes, receiver: receiver)
            bytes = codec.encodeQuery(.state, sequence, in: Query.state.datagramBytes)
        }
        try peerAddresses.refreshNameLookup(index, at: .now)
        if peerAddresses.recordRequest(to: index, at: .now) >= Self.redirectCheckDelay {
            applyLocalRedirects()
        }
        let signed = requests.sign(bytes, to: index)
        send(signed, to: index)
        if let receiver = oldAddressOfControlRequest(to: index),
            controlRequests[index]?.sequence == sequence
        {
            _ = send(signed, at: receiver)
        }
    }

    /// Returns the address to which a peer's control request went, if that is no longer one of the
    /// peer's addresses.
    ///
    /// A new name lookup can change a peer's address while a control request, such as Drain, is
    /// unanswered. The request is never sent to a second address. So the client must keep using the
    /// old address until the reply arrives.
    private func oldAddressOfControlRequest(to index: Int) -> SocketAddress? {
        controlRequests[index]?.receiver.flatMap {
            peerAddresses.addresses(of: index).contains($0) ? nil : $0
        }
    }

    private mutating func send(_ bytes: [UInt8], to index: Int) {
        if peerAddresses.lookupFailure(of: index) != nil { applyLocalRedirects() }
        let addresses = peerAddresses.addresses(of: index)
        if let failure = peerAddresses.lookupFailure(of: index) {
            events.append(.unreachable(failure, index))
        }
        if peerAddresses.isAwaitingLookup(index), undelivered[index, default: []].count < 2 {
            undelivered[index, default: []].append(bytes)
        }
        guard !addresses.isEmpty else { return }
        var wasSent = false
        for address in addresses where send(bytes, at: address) { wasSent = true }
        if !wasSent { events.append(.unreachable(.noRoute, index)) }
    }

    /// Sends a datagram to an address, and returns false if the address cannot be reached.
    private mutating func send(_ bytes: [UInt8], at address: SocketAddress) -> Bool {
        switch socket(to: address)?.socket.send(bytes, to: address) {
        case .sent, .wouldBlock: true
        case .unreachable, .tooLong, .failed, nil: false
        }
    }

    /// Learns the actual addresses of the peers on this machine.
    ///
    /// A peer that does not listen where the cluster file says announces its address with a
    /// `LocalRedirect`. This method reads those announcements at most once a second.
    private mutating func applyLocalRedirects() {
        guard .now >= nextRedirectCheckTime else { return }
        nextRedirectCheckTime = .now + .seconds(1)
        for redirect in LocalRedirect.all(for: configuration) {
            guard let index = configuration.peers.firstIndex(where: { $0.id == redirect.id })
            else { continue }
            _ = peerAddresses.setAlternateAddress(index, to: redirect.address, at: .now)
        }
    }

    /// Returns the socket to use for an address, or `nil` if this machine does not support the
    /// address's IP version.
    ///
    /// Requests to a peer on this machine are always sent from a loopback address. A peer without
    /// keys obeys control requests only from loopback, because other machines cannot send from
    /// there.
    private mutating func socket(to address: SocketAddress) -> SharedUDPSocket? {
        let local: SocketAddress =
            address.isLocal(among: machineAddresses)
            ? .loopback(address.family, port: 0) : .wildcard(address.family, port: 0)
        if let socket = sockets.first(where: { $0.socket.localAddress.withPort(0) == local }) {
            return socket
        }
        guard let socket = try? SharedUDPSocket(boundTo: local) else { return nil }
        sockets.append(socket)
        return socket
    }
}

extension ClientTransport {
    /// The maximum number of datagrams to read from one socket before checking the time again.
    private static let maximumDatagramsPerRead = 256

    var descriptors: [CInt] { sockets.map { $0.socket.descriptor } + peerAddresses.descriptors }

    /// Waits for replies and delivery errors, and returns them in the order in which they occurred.
    ///
    /// The result is empty if the wait ends without any, for example at the deadline.
    package mutating func receiveEvents(
        until deadline: Instant?, or descriptors: [CInt] = [], hangUpOf output: CInt? = nil
    ) throws(SystemError) -> [PeerQuery.TransportEvent] {
        if events.isEmpty {
            _ = try Poll.wait(
                for: self.descriptors + descriptors, hangUpOf: output, until: deadline)
            sendRequestsAwaitingLookup()
            for owner in sockets { try readDatagrams(from: owner) }
        }
        defer { events = [] }
        return events
    }

    /// Applies the finished name lookups, and sends the requests that were waiting for them.
    private mutating func sendRequestsAwaitingLookup() {
        for index in peerAddresses.applyFinishedLookups() {
            for bytes in undelivered.removeValue(forKey: index) ?? [] { send(bytes, to: index) }
        }
    }

    private mutating func readDatagrams(from owner: SharedUDPSocket) throws(SystemError) {
        for _ in 0..<Self.maximumDatagramsPerRead {
            guard let datagram = try owner.socket.receive(maximumBytes: Limits.datagramBytes)
            else { break }
            handleDatagram(datagram)
        }
        while let failure = owner.socket.nextDeliveryFailure() { handleDeliveryFailure(failure) }
    }

    /// Authenticates and handles a datagram from a peer's address.
    ///
    /// Datagrams from other addresses are dropped.
    private mutating func handleDatagram(_ datagram: RaftPOSIX.Datagram) {
        guard !datagram.isTruncated else { return }
        let source = datagram.source
        let former = controlRequests.keys.filter { oldAddressOfControlRequest(to: $0) == source }
            .sorted()
        for index in peerAddresses.indices(of: source) + former {
            switch requests.receive(datagram.bytes, from: index) {
            case .accepted: handleReply(datagram.bytes, from: index, at: source)
            case .challenged(let bytes):
                _ = send(bytes, at: source)
                events.append(.challenged(index))
            case .unsigned: events.append(.unsigned(index))
            case .dropped: break
            }
        }
    }

    private mutating func handleReply(_ bytes: [UInt8], from index: Int, at source: SocketAddress) {
        guard case .reply(let reply, let id, let sequence)? = try? codec.decode(bytes)
        else { return }
        let claimedSender = reply.claimedSender ?? id
        guard id == configuration.peers[index].id, claimedSender == id else {
            return recordUnreachable(.otherPeer(id), of: index, at: source)
        }
        peerAddresses.recordReply(index, from: source, at: .now)
        events.append(.reply(reply, from: index, sequence: sequence))
        if case .state = reply { sendControlRequest(sequence, to: index, at: source) }
    }

    /// Sends the control request, such as Drain, that is waiting for a peer to confirm its id.
    ///
    /// The caller has just received that confirmation from `source`. Nothing is sent if no request
    /// is waiting, or if an earlier attempt went to another address.
    private mutating func sendControlRequest(
        _ sequence: UInt64, to index: Int, at source: SocketAddress
    ) {
        guard let request = controlRequests[index], request.sequence == sequence,
            let bytes = request.bytes
        else { return }
        if let receiver = request.receiver, receiver != source { return }
        controlRequests[index] = ControlRequest(sequence: sequence, bytes: nil, receiver: source)
        _ = send(requests.sign(bytes, to: index), at: source)
    }

    private mutating func handleDeliveryFailure(_ failure: DeliveryFailure) {
        switch failure {
        case .refused(let address): recordUnreachable(.refused, at: address)
        case .unreachable(let address): recordUnreachable(.noRoute, at: address)
        case .tooLong, .other: break
        }
    }

    private mutating func recordUnreachable(_ reason: UnreachableReason, at address: SocketAddress)
    {
        for index in peerAddresses.indices(of: address) {
            recordUnreachable(reason, of: index, at: address)
        }
    }

    private mutating func recordUnreachable(
        _ reason: UnreachableReason, of index: Int, at address: SocketAddress
    ) {
        applyLocalRedirects()
        guard let reason = peerAddresses.recordUnreachableAddress(of: index, at: address, reason)
        else {
            return
        }
        events.append(.unreachable(reason, index))
    }
}

extension DatagramCodec {
    /// Encodes a client's query, and pads it to `length` bytes.
    func encodeQuery(
        _ query: Query, _ sequence: UInt64, in length: Int, wantsCheckOutput: Bool = false
    ) -> [UInt8] {
        let datagram = RaftWire.Datagram.query(query, sequence: sequence)
        let bytes = try? encode(datagram, maximumBytes: length, wantsCheckOutput: wantsCheckOutput)
        guard let bytes else { preconditionFailure("every request fits a datagram") }
        return bytes
    }
}
