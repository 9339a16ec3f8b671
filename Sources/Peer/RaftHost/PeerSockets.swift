package import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftWire

/// The sockets of this peer: a listener at each of its addresses, and a connected socket for each
/// other peer that it has sent something to.
///
/// So each peer's datagrams have a receive buffer of their own, and a flood from other sources
/// fills only the listeners' buffers. The sockets are read in turn: no source gets more than its
/// share.
///
/// If this peer has only a wildcard address, the system chooses the source address of the datagrams
/// to each peer, and may choose another one later. The connected socket then hears nothing. So a
/// socket that hears nothing for a second, or cannot send, is closed. A listener replaces it for a
/// second, and then the peer gets a new one.
package struct PeerSockets: ~Copyable {
    private let listeners: [Listener]
    private var origins: PeerOrigins
    private var connections: [Connection] = []
    private var refusedAt: [NodeID: Instant] = [:]

    private var turn = 0
    private let buffer = ReceiveBuffer()

    /// The last datagrams at the listeners, the newest last: as many as may wait for their replies.
    private var questions: [Question] = []
    private static let mostQuestions = 256

    /// When another peer was last heard; at first, when the sockets were made.
    private(set) var lastHeard = Instant.now

    /// How long to wait after a connection has failed, and how long a connection may hear nothing
    /// if its origin is not certain.
    private static let pause = Duration.seconds(1)

    /// A socket that receives from every source.
    private final class Listener {
        let socket: UDPSocket

        var descriptor: CInt { socket.descriptor }
        var address: SocketAddress { socket.localAddress }

        init(_ socket: consuming UDPSocket) { self.socket = socket }
    }

    /// A datagram at a listener: the reply must leave from the address that received it.
    private struct Question {
        let source: SocketAddress
        let listener: Int
        let destination: SocketAddress.Host?
    }

    /// A socket that is connected to one peer.
    private final class Connection {
        let peer: NodeID
        let address: SocketAddress
        /// The source address; `nil` if the system chooses it.
        let origin: SocketAddress?
        let socket: UDPSocket
        var isCertain: Bool
        var heard = Instant.now
        let hasSegments: Bool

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

    /// Listens at these addresses.
    ///
    /// - Parameters:
    ///   - first: The socket that was bound alone: at the wildcard address, if there is one.
    ///   - others: More addresses of this machine to listen at, with the same port. An address that
    ///     another process has is left out.
    package init(_ first: consuming UDPSocket, and others: [SocketAddress] = []) {
        let widest = Listener(first)
        var more: [Listener] = []
        for address in others {
            do throws(SystemError) {
                let socket = try UDPSocket(
                    beside: widest.socket, more.map(\.descriptor),
                    at: address.withPort(widest.address.port), connectedTo: nil)
                more.append(Listener(socket))
            } catch {
                continue
            }
        }
        listeners = widest.address.isWildcard ? more + [widest] : [widest] + more
        origins = PeerOrigins(listeners.map(\.address))
    }

    /// The addresses where it listens, in the order of a ``ListeningPlace``.
    var addresses: [SocketAddress] { listeners.map(\.address) }

    /// All descriptors, beginning with that of the first address.
    package var descriptors: [CInt] { listeners.map(\.descriptor) + connections.map(\.descriptor) }

    /// Adds the descriptors to wait on, without making an array in each turn.
    func add(to list: inout PollList) {
        for listener in listeners { list.add(listener.descriptor) }
        for connection in connections { list.add(connection.descriptor) }
    }

    /// Whether datagrams wait that no descriptor announces.
    var hasArrivals: Bool { connections.contains { !$0.arrived.isEmpty } }

    /// Sends datagrams in order, those to one peer together, and returns what went wrong.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [SendOutcome] {
        var (rest, failures) = (datagrams[...], [SendOutcome]())
        while let first = rest.first {
            let end = rest.indices.first { rest[$0].destination != first.destination }
            var batch = rest[..<(end ?? rest.endIndex)]
            rest = rest.dropFirst(batch.count)
            if batch.count > 1, let peer = first.envelope?.to,
                let connection = connection(to: peer, at: first.destination)
            {
                batch = batch.dropFirst(
                    connection.socket.send(
                        batch.map { $0.bytes }, to: first.destination,
                        hasSegments: connection.hasSegments))
            }
            for datagram in batch {
                let outcome = send(datagram)
                if outcome != .sent { failures.append(outcome) }
            }
        }
        return failures
    }

    mutating func send(_ datagram: OutgoingDatagram) -> SendOutcome {
        let destination = datagram.destination
        let known =
            datagram.envelope.flatMap { connection(to: $0.to, at: destination) }
            ?? connections.first { $0.address == destination }
        if let connection = known {
            let outcome = connection.socket.send(datagram.bytes, to: destination)
            switch outcome {
            case .sent, .wouldBlock, .tooLong: return outcome
            case .unreachable, .failed:
                guard connection.origin == nil else { return outcome }
                close(connection)
            }
        }
        return sendFromListener(datagram.bytes, at: destination)
    }

    private func sendFromListener(_ bytes: [UInt8], at destination: SocketAddress) -> SendOutcome {
        if let question = questions.last(where: { $0.source == destination }) {
            return listeners[question.listener].socket.send(
                bytes, to: destination, from: question.destination)
        }
        let listener = listeners.first { $0.socket.reaches(destination.family) } ?? listeners[0]
        return listener.socket.send(bytes, to: destination)
    }

    private mutating func close(_ connection: Connection) {
        connections.removeAll { $0 === connection }
        refusedAt[connection.peer] = .now
    }

    /// The connected socket for a peer at this address; `nil` if a listener has to send.
    private mutating func connection(to peer: NodeID, at address: SocketAddress) -> Connection? {
        if let known = connections.first(where: { $0.peer == peer }) {
            if known.address == address {
                let isDeaf = !known.isCertain && .now >= known.heard + Self.pause
                guard isDeaf else { return known }
                // A deaf socket has the wrong source address: try the next one. If the system
                // chooses the address, let a listener send for a while.
                guard known.origin == nil || origins.tryNext(for: known.address) else {
                    return known
                }
            }
            connections.removeAll { $0 === known }
            if known.address == address, known.origin == nil { refusedAt[peer] = .now }
        }
        guard refusedAt[peer].map({ .now >= $0 + Self.pause }) ?? true else { return nil }
        return connect(to: peer, at: address)
    }

    private mutating func connect(to peer: NodeID, at address: SocketAddress) -> Connection? {
        let origin = origins.origin(for: address)
        guard let listener = listeners.last(where: { $0.socket.reaches(address.family) }),
            origin != nil || listener.address.isWildcard
        else { return nil }
        do throws(SystemError) {
            let socket = try UDPSocket(
                beside: listener.socket, descriptors.filter { $0 != listener.descriptor },
                at: origin, connectedTo: address)
            let connection = Connection(
                peer, at: address, from: origin, isCertain: origins.isCertain(for: address),
                socket)
            connections.append(connection)
            return connection
        } catch {
            refusedAt[peer] = .now
            return nil
        }
    }

    /// The next input, from each ready socket in turn; `nil` if none is left.
    mutating func next(_ ready: inout PollList) throws(HostFailure) -> ServerInput? {
        let count = listeners.count + connections.count
        for _ in 0..<count {
            turn = (turn + 1) % count
            let input =
                turn < listeners.count
                ? try next(ofListener: turn, &ready)
                : next(of: connections[turn - listeners.count], &ready)
            if let input { return input }
        }
        return nil
    }

    private mutating func next(ofListener index: Int, _ ready: inout PollList) throws(HostFailure)
        -> ServerInput?
    {
        let listener = listeners[index]
        guard ready.isReady(listener.descriptor) else { return nil }
        if let failure = listener.socket.nextFailure(&ready) { return failure }
        let datagram = try HostFailure.calling { () throws(SystemError) in
            try listener.socket.receive(maximumBytes: Limits.datagramBytes)
        }
        guard let datagram else {
            ready.settle(listener.descriptor, isReadable: false)
            return nil
        }
        if questions.count == Self.mostQuestions { questions.removeFirst() }
        questions.append(
            Question(source: datagram.source, listener: index, destination: datagram.destination))
        noteSpeaker(datagram.source, toldOf: datagram.destination ?? listener.address.host)
        return listener.socket.input(datagram)
    }

    /// Learns which address a peer has for this one: the address that it sent a datagram to.
    private mutating func noteSpeaker(_ source: SocketAddress, toldOf host: SocketAddress.Host) {
        guard let connection = connections.first(where: { $0.address == source }) else { return }
        lastHeard = .now
        guard !connection.isCertain, let origin = connection.origin, origin.host != host else {
            return
        }
        origins.prove(SocketAddress(host, port: origin.port), for: source)
        connections.removeAll { $0 === connection }
    }

    /// The next input from a peer; a broken socket is closed, and a listener replaces it.
    private mutating func next(of connection: Connection, _ ready: inout PollList) -> ServerInput? {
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
        guard !connection.isCertain, let origin = connection.origin else { return }
        connection.isCertain = true
        origins.prove(origin, for: connection.address)
    }
}

extension UDPSocket {
    /// The next delivery failure; the system is asked only if `poll` has reported one.
    fileprivate borrowing func nextFailure(_ ready: inout PollList) -> ServerInput? {
        guard ready[descriptor].contains(.failed) else { return nil }
        if let failure = nextDeliveryFailure() { return ServerInput(failure) }
        ready.settle(descriptor, isReadable: true)
        return nil
    }

    fileprivate borrowing func input(_ datagram: RaftPOSIX.Datagram) -> ServerInput {
        .datagram(
            ArrivedDatagram(
                datagram.bytes, from: datagram.source, at: localAddress.family,
                isTruncated: datagram.isTruncated))
    }

    /// Whether it can send to this family: a socket at IPv6's wildcard address serves IPv4 too.
    fileprivate borrowing func reaches(_ family: SocketAddress.Family) -> Bool {
        localAddress.family == family || (localAddress.isWildcard && localAddress.family == .ipv6)
    }
}
