internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftWire

/// The connected sockets: one for each other peer that this one has sent something to.
///
/// If this peer has only a wildcard address, the system chooses the source address of the datagrams
/// to each peer, and may choose another one later. The connected socket then hears nothing. So a
/// socket that hears nothing for a second, or cannot send, is closed. A listener replaces it for a
/// second, and then the peer gets a new one.
struct Connections {
    /// A socket that is connected to one peer.
    final class Connection {
        let peer: NodeID
        let address: SocketAddress
        /// The source address; `nil` if the system chooses it.
        let origin: SocketAddress?
        let socket: UDPSocket
        var isCertain: Bool
        var isAnswered = false
        var heard = Instant.now

        /// Whether datagrams may leave joined: the system can do that, and the path lets them pass.
        var hasSegments: Bool
        var segments = SegmentWatch()

        /// The datagrams that were taken from the socket, and wait for their turn.
        var arrived: ArraySlice<RaftPOSIX.Datagram> = []

        var descriptor: CInt { socket.descriptor }

        init(
            _ peer: NodeID, at address: SocketAddress, from origin: SocketAddress?, isCertain: Bool,
            _ socket: consuming UDPSocket
        ) {
            self.peer = peer
            self.address = address
            self.origin = origin
            self.isCertain = isCertain
            hasSegments = socket.prepareForBatches()
            self.socket = socket
        }
    }

    private(set) var all: [Connection] = []
    private var origins: PeerOrigins
    private var refusedAt: [NodeID: Instant] = [:]
    private let buffer = ReceiveBuffer()

    /// When another peer was last heard; at first, when the sockets were made.
    private(set) var lastHeard = Instant.now

    /// How long to wait after a connection has failed, and how long a connection may hear nothing
    /// if its origin is not certain.
    private static let pause = Duration.seconds(1)

    init(from addresses: [SocketAddress]) { origins = PeerOrigins(addresses) }

    var descriptors: [CInt] { all.map(\.descriptor) }

    subscript(address: SocketAddress) -> Connection? { all.first { $0.address == address } }

    /// Sends from these addresses from now on.
    mutating func move(to addresses: [SocketAddress], keepingOrigins: Bool) {
        origins = PeerOrigins(addresses)
        all.removeAll { !keepingOrigins || !$0.isAnswered }
        for connection in all {
            if let origin = connection.origin { origins.prove(origin, for: connection.address) }
        }
        refusedAt = [:]
    }

    mutating func close(_ connection: Connection) {
        all.removeAll { $0 === connection }
        refusedAt[connection.peer] = .now
    }

    /// The connected socket for a peer at this address; `nil` if a listener has to send.
    mutating func connection(
        to peer: NodeID, at address: SocketAddress, beside listeners: Listeners
    ) -> Connection? {
        if let known = all.first(where: { $0.peer == peer }) {
            if known.address == address {
                let isDeaf = !known.isCertain && .now >= known.heard + Self.pause
                guard isDeaf else { return known }
                // A deaf socket has the wrong source address: try the next one. If the system
                // chooses the address, let a listener send for a while.
                guard known.origin == nil || origins.tryNext(for: known.address) else {
                    return known
                }
            }
            all.removeAll { $0 === known }
            if known.address == address, known.origin == nil { refusedAt[peer] = .now }
        }
        guard refusedAt[peer].map({ .now >= $0 + Self.pause }) ?? true else { return nil }
        return connect(to: peer, at: address, beside: listeners)
    }

    private mutating func connect(
        to peer: NodeID, at address: SocketAddress, beside listeners: Listeners
    ) -> Connection? {
        let origin = origins.origin(for: address)
        guard let listener = listeners.all.last(where: { $0.socket.reaches(address.family) }),
            origin != nil || listener.address.isWildcard
        else { return nil }
        do throws(SystemError) {
            let socket = try UDPSocket(
                beside: listener.socket,
                listeners.descriptors.filter { $0 != listener.descriptor } + descriptors,
                at: origin, connectedTo: address)
            let connection = Connection(
                peer, at: address, from: origin, isCertain: origins.isCertain(for: address),
                socket)
            all.append(connection)
            return connection
        } catch {
            refusedAt[peer] = .now
            return nil
        }
    }

    /// Learns which address a peer has for this one: the address that it sent a datagram to.
    mutating func noteSpeaker(_ source: SocketAddress, toldOf host: SocketAddress.Host) {
        guard let connection = self[source] else { return }
        lastHeard = .now
        guard !connection.isCertain, let origin = connection.origin, origin.host != host else {
            return
        }
        origins.prove(SocketAddress(host, port: origin.port), for: source)
        all.removeAll { $0 === connection }
    }

    /// The next input from a peer; a broken socket is closed, and a listener replaces it.
    mutating func next(of connection: Connection, _ ready: inout PollList) -> ServerInput? {
        if connection.arrived.isEmpty, ready.isReady(connection.descriptor) {
            if let failure = connection.socket.nextFailure(&ready) { return failure }
            guard
                let (datagrams, hasMore) = try? connection.socket.receive(
                    through: buffer, maximumBytes: Limits.datagramBytes)
            else {
                close(connection)
                return nil
            }
            ready.settle(connection.descriptor, isReadable: hasMore)
            connection.arrived = datagrams[...]
            // A peer answers the question of a founder at any address, so that proves no address.
            if !datagrams.allSatisfy({ DatagramCodec.isForClient($0.bytes) }) {
                noteHeard(connection)
            }
        }
        return connection.arrived.popFirst().map { connection.socket.input($0) }
    }

    private mutating func noteHeard(_ connection: Connection) {
        lastHeard = .now
        connection.heard = lastHeard
        connection.isAnswered = true
        guard !connection.isCertain, let origin = connection.origin else { return }
        connection.isCertain = true
        origins.prove(origin, for: connection.address)
    }
}
