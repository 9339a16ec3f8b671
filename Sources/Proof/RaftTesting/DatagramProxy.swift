internal import RaftPOSIX
package import Raft
internal import RaftWire

/// A simulated network between real peers, which can cut links, drop and delay datagrams, and
/// record the traffic.
///
/// The proxy has one socket for each ordered pair of peers. Each peer gets a cluster file of its
/// own, which lists these sockets in place of the other peers' real addresses.
///
/// Suppose that peer 1 sends a datagram to peer 2. The datagram arrives at the proxy socket that
/// peer 1's file lists as peer 2. The proxy forwards it from another socket, which peer 2's file
/// lists as peer 1. To peer 2, the datagram therefore seems to come straight from peer 1.
///
/// The proxy has no thread of its own, and forwards datagrams only while its ``Cluster`` is waiting
/// for something.
package final class DatagramProxy {
    /// A datagram as it has reached the proxy.
    package typealias Arrival = (time: Instant, route: Route, bytes: [UInt8], isForwarded: Bool)

    /// The datagrams that have been recorded so far, in the order in which the proxy read them.
    package private(set) var arrivals: [Arrival] = []

    /// The ``arrivals`` with their Raft messages.
    ///
    /// They are decoded only on demand, because all traffic waits while the proxy works.
    package var captured: [CapturedDatagram] {
        decoded += arrivals[decoded.count...].map(decode)
        return decoded
    }

    /// Whether the proxy adds each datagram that it reads to ``arrivals``.
    package var isRecording = true

    /// The descriptors of all sockets, for a caller that waits for datagrams.
    private(set) var descriptors: [CInt] = []

    private let ids: [NodeID]
    private let realAddresses: [NodeID: SocketAddress]
    private let codec: DatagramCodec
    private var standIns: [ProxySocket] = []
    private var standInsByRoute: [Route: ProxySocket] = [:]
    private var delayed: [(due: Instant, route: Route, bytes: [UInt8])] = []
    private var decoded: [CapturedDatagram] = []

    /// A socket of the proxy that stands in for the receiver on one route.
    ///
    /// For example, on the route from peer 1 to peer 2, peer 1 sends to this socket and believes it
    /// to be peer 2.
    private final class ProxySocket {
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
        ids = layout.plan.ids
        realAddresses = Dictionary(uniqueKeysWithValues: zip(ids, layout.addresses))
        codec = DatagramCodec(cluster: layout.clusterName)
        for from in ids {
            for to in ids where to != from {
                let address = layout.address(at: ids.count + standIns.count)
                let standIn = try ProxySocket(on: Route(from: from, to: to), at: address)
                standIns.append(standIn)
                standInsByRoute[standIn.route] = standIn
                descriptors.append(standIn.socket.descriptor)
            }
        }
    }

    /// Returns the peer addresses to write into `observer`'s cluster file.
    ///
    /// The observer's own address is real. Every other peer's address is that of a proxy socket.
    func addresses(seenBy observer: NodeID) -> [SocketAddress] {
        ids.compactMap { id in
            id == observer
                ? realAddresses[id]
                : proxySocket(on: Route(from: observer, to: id)).socket.localAddress
        }
    }

    private func proxySocket(on route: Route) -> ProxySocket {
        guard let standIn = standInsByRoute[route] else {
            preconditionFailure("there is no way from \(route.from) to \(route.to)")
        }
        return standIn
    }

    // MARK: The state of the network

    /// Accesses the packet loss and delay of the route from one peer to another.
    package subscript(route: Route) -> LinkQuality {
        get { proxySocket(on: route).quality }
        set { proxySocket(on: route).quality = newValue }
    }

    /// Applies the same packet loss and delay to every route.
    package func setQualityOfAllLinks(_ quality: LinkQuality) {
        for standIn in standIns { standIn.quality = quality }
    }

    /// Cuts all links of the given peers in both directions, and heals all other links.
    package func isolate(_ isolated: [NodeID]) {
        setQualityOfAllLinks(.perfect)
        for id in isolated {
            cutIncomingLinks(of: id)
            cutOutgoingLinks(of: id)
        }
    }

    /// The peers whose links are all cut in both directions.
    var isolatedPeers: [NodeID] {
        ids.filter { id in
            let links = standIns.filter { $0.route.from == id || $0.route.to == id }
            return links.allSatisfy { $0.quality == .cut }
        }
    }

    /// Makes the proxy drop every datagram that is sent to the given peer.
    package func cutIncomingLinks(of id: NodeID) {
        for standIn in standIns where standIn.route.to == id { standIn.quality = .cut }
    }

    /// Makes the proxy drop every datagram that the given peer sends.
    package func cutOutgoingLinks(of id: NodeID) {
        for standIn in standIns where standIn.route.from == id { standIn.quality = .cut }
    }

    /// Returns the datagrams that have been recorded so far, and clears the recording.
    package func takeCapturedDatagrams() -> [CapturedDatagram] {
        defer { (arrivals, decoded) = ([], []) }
        return captured
    }
}

// MARK: - Forwarding

extension DatagramProxy {
    /// The time at which the next delayed datagram is due, or `nil` if no datagram is waiting.
    var nextDeliveryTime: Instant? { delayed.map(\.due).min() }

    /// Reads the datagrams that have arrived, and forwards those whose delay has passed.
    ///
    /// `ready` holds the result of polling each of the `descriptors`.
    func forwardDatagrams(_ ready: [Readiness]) throws(SystemError) {
        for (standIn, state) in zip(standIns, ready) where !state.isEmpty {
            while state.contains(.failed), standIn.socket.nextDeliveryFailure() != nil {}
            while let datagram = try standIn.socket.receive(maximumBytes: Limits.datagramBytes) {
                handle(datagram, at: standIn)
            }
        }
        let now = Instant.now
        for (due, route, bytes) in delayed where due <= now { inject(bytes, on: route) }
        delayed.removeAll { $0.due <= now }
    }

    /// Records a datagram that has arrived, and then drops, delays or forwards it, according to the
    /// route's quality.
    private func handle(_ datagram: RaftPOSIX.Datagram, at standIn: ProxySocket) {
        let route = standIn.route
        let quality = standIn.quality
        guard datagram.source == realAddresses[route.from] else { return }
        let isForwarded = quality.loss == 0 || Double.random(in: 0..<1) >= quality.loss
        if isRecording { arrivals.append((.now, route, datagram.bytes, isForwarded)) }
        guard isForwarded else { return }
        guard quality.delay.upperBound > .zero else { return inject(datagram.bytes, on: route) }
        let range = quality.delay.lowerBound.microseconds...quality.delay.upperBound.microseconds
        let delay = Duration.microseconds(Int64.random(in: range))
        delayed.append((.now + delay, route, datagram.bytes))
    }

    /// Sends a datagram to the route's receiver, as if it came from the route's sender.
    package func inject(_ bytes: [UInt8], on route: Route) {
        let sender = proxySocket(on: Route(from: route.to, to: route.from))
        // If the system refuses to send the datagram, the datagram is lost, as it would be without
        // a proxy.
        if let receiver = realAddresses[route.to] { _ = sender.socket.send(bytes, to: receiver) }
    }

    private func decode(_ arrival: Arrival) -> CapturedDatagram {
        var content: (sequence: UInt64, message: Message)?
        if case .peer(_, _, let sequence, let message, _)? = try? codec.decode(arrival.bytes) {
            content = (sequence, message)
        }
        return CapturedDatagram(
            arrivalTime: arrival.time, route: arrival.route, bytes: arrival.bytes,
            sequence: content?.sequence, message: content?.message, isForwarded: arrival.isForwarded
        )
    }
}
