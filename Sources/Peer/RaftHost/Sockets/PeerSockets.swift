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
package struct PeerSockets: ~Copyable {
    private var listeners: Listeners
    private var connections: Connections
    private var lines: [LogLine] = []
    private var turn = 0

    /// Listens at these addresses.
    ///
    /// - Parameters:
    ///   - first: The socket that was bound alone: at the wildcard address, if there is one.
    ///   - others: More addresses of this machine to listen at, with the same port. An address that
    ///     another process has is left out.
    package init(_ first: consuming UDPSocket, and others: [SocketAddress] = []) {
        listeners = Listeners(first, and: others)
        connections = Connections(from: listeners.addresses)
    }

    /// Listens at these addresses from now on, and at the earlier ones that the machine still has.
    ///
    /// - Parameters:
    ///   - addresses: Those of a ``ListeningPlace`` with the same port and wildcard as before.
    ///   - keepingOrigins: Whether the peers that have answered go on to hear the same address.
    /// - Throws: if the system refuses the first address; then nothing has changed.
    mutating func listen(at addresses: [SocketAddress], keepingOrigins: Bool) throws(SystemError) {
        let usable = try listeners.listen(at: addresses, beside: connections.descriptors)
        connections.move(to: usable, keepingOrigins: keepingOrigins)
    }

    /// When another peer was last heard; at first, when the sockets were made.
    var lastHeard: Instant { connections.lastHeard }

    /// The addresses where it listens, in the order of a ``ListeningPlace``.
    var addresses: [SocketAddress] { listeners.addresses }

    /// All descriptors, beginning with that of the first address.
    package var descriptors: [CInt] { listeners.descriptors + connections.descriptors }

    /// Adds the descriptors to wait on, without making an array in each turn.
    func add(to list: inout PollList) {
        for listener in listeners.all { list.add(listener.descriptor) }
        for connection in connections.all { list.add(connection.descriptor) }
    }

    /// Whether datagrams wait that no descriptor announces.
    var hasArrivals: Bool { connections.all.contains { !$0.arrived.isEmpty } }

    /// Sends datagrams in order, those to one peer together, and returns what went wrong.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [SendOutcome] {
        var rest = datagrams[...]
        var failures: [SendOutcome] = []
        while let first = rest.first {
            let end = rest.indices.first { rest[$0].destination != first.destination }
            var batch = rest[..<(end ?? rest.endIndex)]
            rest = rest.dropFirst(batch.count)
            watchSegments(of: batch, to: first.destination)
            if batch.count > 1, let peer = first.envelope?.to,
                let connection = connections.connection(
                    to: peer, at: first.destination, beside: listeners)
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

    /// Stops joining the datagrams for a peer if its path drops them.
    private mutating func watchSegments(
        of batch: ArraySlice<OutgoingDatagram>, to destination: SocketAddress
    ) {
        guard let connection = connections[destination],
            connection.hasSegments
        else { return }
        connection.segments.note(batch, heard: connection.heard, at: .now)
        guard connection.segments.areSegmentsLost else { return }
        connection.hasSegments = false
        lines.append(.segmentsDropped(to: connection.peer))
    }

    /// Takes what the sockets have to say in the log.
    mutating func takeLines() -> [LogLine] {
        defer { lines = [] }
        return lines
    }

    mutating func send(_ datagram: OutgoingDatagram) -> SendOutcome {
        let destination = datagram.destination
        let known =
            datagram.envelope.flatMap { [listeners] in
                connections.connection(to: $0.to, at: destination, beside: listeners)
            }
            ?? connections[destination]
        if let connection = known {
            let outcome = connection.socket.send(datagram.bytes, to: destination)
            switch outcome {
            case .sent, .wouldBlock, .tooLong: return outcome
            case .unreachable, .failed:
                guard connection.origin == nil else { return outcome }
                connections.close(connection)
            }
        }
        return listeners.send(datagram.bytes, to: destination)
    }

    /// The next input, from each ready socket in turn; `nil` if none is left.
    mutating func next(_ ready: inout PollList) throws(HostFailure) -> ServerInput? {
        let count = listeners.all.count + connections.all.count
        for _ in 0..<count {
            turn = (turn + 1) % count
            let input =
                turn < listeners.all.count
                ? try next(of: listeners.all[turn], &ready)
                : connections.next(of: connections.all[turn - listeners.all.count], &ready)
            if let input { return input }
        }
        return nil
    }

    private mutating func next(of listener: Listeners.Listener, _ ready: inout PollList)
        throws(HostFailure) -> ServerInput?
    {
        guard ready.isReady(listener.descriptor) else { return nil }
        if let failure = listener.socket.nextFailure(&ready) { return failure }
        guard let datagram = try listeners.receive(at: listener, &ready) else { return nil }
        connections.noteSpeaker(
            datagram.source, toldOf: datagram.destination ?? listener.address.host)
        return listener.socket.input(datagram)
    }
}
