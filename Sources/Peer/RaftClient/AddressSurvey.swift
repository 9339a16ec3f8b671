package import Raft
package import RaftPOSIX
package import RaftWire

/// Finds out which peer, if any, answers at each of some addresses.
///
/// A ``ClusterClient`` looks for a peer wherever it may be, and accepts its first answer. A survey
/// keeps the addresses apart, so that it can tell a machine from a copy that has the same id.
///
/// Its requests are not signed, so a survey must only ever be a reason to refuse something.
package struct AddressSurvey {
    /// The state of the peer that has answered at an address.
    package var reports: [SocketAddress: StateReport] = [:]

    /// The addresses at which a machine has said that nothing listens on the port.
    package var closedPorts: Set<SocketAddress> = []

    private static let retryInterval = Duration.milliseconds(50)

    package init() {}

    package static func randomSequence() -> UInt64 { .random(in: 1..<1 << 52) }

    /// Asks at the addresses until each has reacted, or until the timeout has passed.
    ///
    /// A caller that has to recognize the requests chooses their `sequence` number.
    ///
    /// - Throws: `SystemError` if a socket fails.
    package init(
        of addresses: [SocketAddress], cluster: String, timeout: Duration,
        sequence: UInt64 = randomSequence()
    )
        throws(SystemError)
    {
        let codec = DatagramCodec(cluster: cluster)
        let deadline = Instant.now + timeout
        let request = codec.encodeQuery(.state, sequence, in: Query.state.datagramBytes)
        // A machine without IPv6 cannot open such a socket, and those addresses stay silent.
        var sockets: [SocketAddress: SharedUDPSocket] = [:]
        for address in addresses {
            sockets[address] = try? SharedUDPSocket(boundTo: .wildcard(address.family, port: 0))
        }
        while !sockets.isEmpty, .now < deadline {
            for (address, owner) in sockets { _ = owner.socket.send(request, to: address) }
            let pause = min(deadline, .now + Self.retryInterval)
            while !sockets.isEmpty, .now < pause {
                _ = try Poll.wait(for: sockets.values.map { $0.socket.descriptor }, until: pause)
                for (address, owner) in sockets {
                    try receive(from: address, on: owner, codec, sequence)
                    if hasMachine(at: address) { sockets[address] = nil }
                }
            }
        }
    }

    /// Returns whether a machine has reacted at an address, with or without a running peer.
    package func hasMachine(at address: SocketAddress) -> Bool {
        reports[address] != nil || closedPorts.contains(address)
    }

    /// Returns those of the addresses at which the given peer has answered.
    package func addresses(of id: NodeID, among addresses: [SocketAddress]) -> [SocketAddress] {
        addresses.filter { reports[$0]?.id == id }
    }

    private mutating func receive(
        from address: SocketAddress, on owner: SharedUDPSocket, _ codec: DatagramCodec,
        _ sequence: UInt64
    ) throws(SystemError) {
        while let failure = owner.socket.nextDeliveryFailure() {
            if case .refused = failure { closedPorts.insert(address) }
        }
        guard let datagram = try owner.socket.receive(maximumBytes: Limits.datagramBytes),
            case .reply(.state(let report), _, sequence)? = try? codec.decode(datagram.bytes)
        else { return }
        reports[address] = report
    }
}
