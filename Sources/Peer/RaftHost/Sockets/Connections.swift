internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftWire

/// The connected UDP sockets of this peer, one for each other peer that it sends to.
///
/// If this peer listens only on a wildcard address, the kernel chooses each socket's source
/// address. That address can become outdated, and the socket then receives nothing. So such a
/// socket is closed if it receives nothing for a second, or if it cannot send. An unconnected
/// listener socket takes over for a second, and then a new socket is connected.
struct Connections {
    /// A UDP socket that is connected to one other peer.
    final class Connection {
        let peer: NodeID
        let address: SocketAddress
        /// The local address that datagrams are sent from, or `nil` if the kernel chooses it.
        let sourceAddress: SocketAddress?
        let socket: UDPSocket
        /// Whether the other peer is known to accept datagrams from this socket's source address.
        var isSourceConfirmed: Bool
        var hasHeardFromPeer = false
        var lastHeard = Instant.now

        /// Whether batches of datagrams may be sent with UDP segmentation offload.
        ///
        /// This requires kernel support, and a network path that does not drop such packets.
        var usesSegmentation: Bool
        var lossDetector = SegmentLossDetector()

        /// The datagrams that were read from the socket in one batch, and have not been passed to
        /// the server yet.
        var bufferedDatagrams: ArraySlice<RaftPOSIX.Datagram> = []

        var descriptor: CInt { socket.descriptor }

        init(
            _ peer: NodeID, at address: SocketAddress, from sourceAddress: SocketAddress?,
            isSourceConfirmed: Bool,
            _ socket: consuming UDPSocket
        ) {
            self.peer = peer
            self.address = address
            self.sourceAddress = sourceAddress
            self.isSourceConfirmed = isSourceConfirmed
            usesSegmentation = socket.prepareForBatches()
            self.socket = socket
        }
    }

    private(set) var all: [Connection] = []
    private var sourceSelector: SourceAddressSelector
    /// When the connection to each peer last failed, so that reconnecting can be delayed.
    private var lastFailureTimes: [NodeID: Instant] = [:]
    private let buffer = ReceiveBuffer()

    /// When a datagram last arrived from any other peer.
    ///
    /// Initially, this is the time at which the sockets were created.
    private(set) var lastHeard = Instant.now

    /// How long to wait before reconnecting after a failure.
    ///
    /// It is also how long a connection with an unconfirmed source address may stay silent before
    /// it is replaced.
    private static let retryInterval = Duration.seconds(1)

    init(from addresses: [SocketAddress]) { sourceSelector = SourceAddressSelector(addresses) }

    var descriptors: [CInt] { all.map(\.descriptor) }

    subscript(address: SocketAddress) -> Connection? { all.first { $0.address == address } }

    /// Switches to a new set of source addresses, and closes the existing connections.
    ///
    /// If `keepingConfirmed` is `true`, connections on which the peer has responded stay open and
    /// keep their source address.
    mutating func setSourceAddresses(_ addresses: [SocketAddress], keepingConfirmed: Bool) {
        sourceSelector = SourceAddressSelector(addresses)
        all.removeAll { !keepingConfirmed || !$0.hasHeardFromPeer }
        for connection in all {
            if let sourceAddress = connection.sourceAddress {
                sourceSelector.confirm(sourceAddress, for: connection.address)
            }
        }
        lastFailureTimes = [:]
    }

    mutating func close(_ connection: Connection) {
        all.removeAll { $0 === connection }
        lastFailureTimes[connection.peer] = .now
    }

    /// Returns the connected socket for a peer, creating or replacing it if necessary.
    ///
    /// The result is `nil` if there is no usable connection, in which case the caller sends through
    /// a listener socket.
    mutating func findOrOpenConnection(
        to peer: NodeID, at address: SocketAddress, sharingPortWith listeners: Listeners
    ) -> Connection? {
        if let known = all.first(where: { $0.peer == peer }) {
            if known.address == address {
                let isSilent =
                    !known.isSourceConfirmed && .now >= known.lastHeard + Self.retryInterval
                guard isSilent else { return known }
                // A silent socket probably has the wrong source address, so try the next one. If
                // the kernel chose the address, let a listener send for a while instead.
                guard
                    known.sourceAddress == nil || sourceSelector.tryNextAddress(for: known.address)
                else {
                    return known
                }
            }
            all.removeAll { $0 === known }
            if known.address == address, known.sourceAddress == nil {
                lastFailureTimes[peer] = .now
            }
        }
        if let failureTime = lastFailureTimes[peer], .now < failureTime + Self.retryInterval {
            return nil
        }
        return openConnection(to: peer, at: address, sharingPortWith: listeners)
    }

    private mutating func openConnection(
        to peer: NodeID, at address: SocketAddress, sharingPortWith listeners: Listeners
    ) -> Connection? {
        let origin = sourceSelector.sourceAddress(for: address)
        guard let listener = listeners.all.last(where: { $0.socket.canSend(to: address.family) }),
            origin != nil || listener.address.isWildcard
        else { return nil }
        do throws(SystemError) {
            let socket = try UDPSocket(
                sharingPortWith: listener.socket,
                listeners.descriptors.filter { $0 != listener.descriptor } + descriptors,
                at: origin, connectedTo: address)
            let connection = Connection(
                peer, at: address, from: origin,
                isSourceConfirmed: sourceSelector.isConfirmed(for: address),
                socket)
            all.append(connection)
            return connection
        } catch {
            lastFailureTimes[peer] = .now
            return nil
        }
    }

    /// Learns the right source address for a peer from a datagram that the peer has sent.
    ///
    /// The datagram was sent to `host`, so that is the address by which the peer knows this
    /// machine. A connection that was still trying a different source address is closed, and the
    /// next one uses `host`.
    mutating func learnSourceAddress(
        fromPeer source: SocketAddress, sentTo host: SocketAddress.Host
    ) {
        guard let connection = self[source] else { return }
        lastHeard = .now
        guard !connection.isSourceConfirmed, let sourceAddress = connection.sourceAddress,
            sourceAddress.host != host
        else {
            return
        }
        sourceSelector.confirm(SocketAddress(host, port: sourceAddress.port), for: source)
        all.removeAll { $0 === connection }
    }

    /// Returns the next datagram or delivery failure on a connection, or `nil` if there is none.
    ///
    /// If the socket is broken, it is closed, and a listener socket takes over.
    mutating func nextInput(
        from connection: Connection, across cut: NetworkCut?, _ ready: inout PollList
    ) -> ServerInput? {
        if connection.bufferedDatagrams.isEmpty, ready.isReady(connection.descriptor) {
            if let failure = connection.socket.nextFailure(&ready) { return failure }
            guard
                let (datagrams, hasMore) = try? connection.socket.receiveBatch(
                    through: buffer, maximumBytes: Limits.datagramBytes)
            else {
                close(connection)
                return nil
            }
            ready.resetReadiness(of: connection.descriptor, isReadable: hasMore)
            connection.bufferedDatagrams = datagrams[...]
            // Before it bootstraps a cluster, a peer queries the other peers like a client. They
            // reply to any source address, so such a reply does not confirm the address.
            if !datagrams.allSatisfy({ DatagramCodec.isForClient($0.bytes) }),
                cut?.separates(from: connection.address) != true
            {
                recordPeerResponse(on: connection)
            }
        }
        return connection.bufferedDatagrams.popFirst().map {
            connection.socket.serverInput(for: $0)
        }
    }

    private mutating func recordPeerResponse(on connection: Connection) {
        lastHeard = .now
        connection.lastHeard = lastHeard
        connection.hasHeardFromPeer = true
        guard !connection.isSourceConfirmed, let sourceAddress = connection.sourceAddress else {
            return
        }
        connection.isSourceConfirmed = true
        sourceSelector.confirm(sourceAddress, for: connection.address)
    }
}
