internal import RaftPOSIX
package import Raft
internal import RaftClient
internal import RaftWire

/// A network between the peers that can be cut, can lose and delay datagrams, and records them.
///
/// For each ordered pair of peers, a socket stands in for the first peer. The second peer's
/// `cluster.json` has the address of that socket, so each datagram comes from where its receiver
/// expects it. The proxy works only while its ``Cluster`` waits for something.
package final class DatagramProxy {
    /// The datagrams so far, in the order in which they were read.
    package private(set) var captured: [CapturedDatagram] = []

    /// Whether to add datagrams to ``captured``.
    package var isRecording = true

    private let peers: [(id: NodeID, address: SocketAddress)]
    private let codec: DatagramCodec
    private var standIns: [StandIn] = []
    private var delayed: [(due: Instant, route: Route, bytes: [UInt8])] = []

    /// The socket that the sender on a route takes for its receiver.
    private final class StandIn {
        let route: Route
        let socket: UDPSocket
        var quality = LinkQuality.perfect

        init(on route: Route, at address: SocketAddress) throws {
            self.route = route
            socket = try UDPSocket(boundTo: address)
            socket.enlargeBuffers()
        }
    }

    init(_ layout: ClusterLayout) throws {
        let ids = layout.plan.ids
        peers = zip(ids, layout.addresses).map { ($0, $1) }
        codec = DatagramCodec(cluster: layout.name)
        for from in ids {
            for to in ids where to != from {
                let address = layout.address(at: ids.count + standIns.count)
                standIns.append(try StandIn(on: Route(from: from, to: to), at: address))
            }
        }
    }

    /// The addresses of all peers as one of them knows them: its own, and those of the stand-ins.
    func addresses(seenBy observer: NodeID) -> [SocketAddress] {
        peers.map { id, address in
            id == observer
                ? address : standIn(on: Route(from: observer, to: id)).socket.localAddress
        }
    }

    private func standIn(on route: Route) -> StandIn {
        guard let standIn = standIns.first(where: { $0.route == route }) else {
            preconditionFailure("there is no way from \(route.from) to \(route.to)")
        }
        return standIn
    }

    private func address(of id: NodeID) -> SocketAddress? { peers.first { $0.id == id }?.address }

    // MARK: The state of the network

    package subscript(route: Route) -> LinkQuality {
        get { standIn(on: route).quality }
        set { standIn(on: route).quality = newValue }
    }

    /// Sets the quality of all routes.
    package func setAll(_ quality: LinkQuality) {
        for standIn in standIns { standIn.quality = quality }
    }

    /// Cuts all links of these peers in both directions, and heals all other links.
    package func isolate(_ isolated: [NodeID]) {
        setAll(.perfect)
        for one in isolated {
            cutIncoming(of: one)
            cutOutgoing(of: one)
        }
    }

    /// Drops everything that is sent to a peer.
    package func cutIncoming(of id: NodeID) {
        for standIn in standIns where standIn.route.to == id { standIn.quality = .cut }
    }

    /// Drops everything that a peer sends.
    package func cutOutgoing(of id: NodeID) {
        for standIn in standIns where standIn.route.from == id { standIn.quality = .cut }
    }

    /// Returns the recorded datagrams, and forgets them.
    package func takeCaptured() -> [CapturedDatagram] {
        defer { captured = [] }
        return captured
    }
}

// MARK: - Forwarding

extension DatagramProxy {
    var descriptors: [CInt] { standIns.map { $0.socket.descriptor } }

    /// When the next delayed datagram is due.
    var nextDelivery: Instant? { delayed.map(\.due).min() }

    /// Takes the datagrams that have arrived, and sends those that are due.
    func serve(_ ready: [Readiness]) throws(SystemError) {
        for (standIn, state) in zip(standIns, ready) where !state.isEmpty {
            while standIn.socket.nextDeliveryFailure() != nil {}
            while let datagram = try standIn.socket.receive(maximumBytes: Limits.datagramBytes) {
                take(datagram, at: standIn)
            }
        }
        let now = Instant.now
        for (due, route, bytes) in delayed where due <= now { inject(bytes, on: route) }
        delayed.removeAll { $0.due <= now }
    }

    private func take(_ datagram: RaftPOSIX.Datagram, at standIn: StandIn) {
        let route = standIn.route
        let quality = standIn.quality
        guard datagram.source == address(of: route.from) else { return }
        let isForwarded = Double.random(in: 0..<1) >= quality.loss
        record(datagram.bytes, on: route, isForwarded)
        guard isForwarded else { return }
        let range = quality.delay.lowerBound.microseconds...quality.delay.upperBound.microseconds
        let delay = Duration.microseconds(Int64.random(in: range))
        delayed.append((.now + delay, route, datagram.bytes))
    }

    /// Sends bytes to a peer as if they came from another peer.
    package func inject(_ bytes: [UInt8], on route: Route) {
        let sender = standIn(on: Route(from: route.to, to: route.from))
        // If the network refuses a datagram, it is lost, as it would be without a proxy.
        if let receiver = address(of: route.to) { _ = sender.socket.send(bytes, to: receiver) }
    }

    private func record(_ bytes: [UInt8], on route: Route, _ isForwarded: Bool) {
        guard isRecording else { return }
        var content: (sequence: UInt64, message: Message)?
        if case .peer(_, _, let sequence, let message, _)? = try? codec.decode(bytes) {
            content = (sequence, message)
        }
        captured.append(
            CapturedDatagram(
                at: .now, route: route, bytes: bytes, sequence: content?.sequence,
                message: content?.message, isForwarded: isForwarded))
    }
}
