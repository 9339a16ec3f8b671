package import RaftPOSIX
package import Raft
internal import RaftServer

/// All UDP sockets of a peer: a listener on each of its addresses, and a connected socket for each
/// peer that it sends to.
///
/// The connected sockets give each peer's datagrams their own receive buffer, so a flood from other
/// senders fills only the listeners' buffers. The sockets are read round-robin, so no sender gets
/// more than its share.
///
/// All sockets share one port. Datagrams for a peer are sent through its connected socket, in
/// batches where possible. Replies to clients go through a listener, as do datagrams for a peer
/// that currently has no working connection.
package struct PeerSockets: ~Copyable {
    private var listeners: Listeners
    private var connections: Connections
    private var pendingLogLines: [LogLine] = []
    private var roundRobinIndex = 0
    /// The partition that `run-cluster.sh` may order, or `nil` for any other peer.
    private var cut: NetworkCut?

    /// Takes over a bound socket, and opens additional listeners on the same port.
    ///
    /// - Parameters:
    ///   - first: The socket that has claimed the port by binding it exclusively. If the peer
    ///     listens on a wildcard address, this is the socket for that address.
    ///   - others: More addresses of this machine to listen on. An address that another process is
    ///     using is skipped.
    package init(_ first: consuming UDPSocket, and others: [SocketAddress] = []) {
        listeners = Listeners(first, and: others)
        connections = Connections(from: listeners.addresses)
    }

    /// Drops whatever crosses the partition that the file at `path` describes, while it exists.
    package mutating func obeyCutFile(at path: String, as id: NodeID) {
        cut = NetworkCut(describedAt: path, for: id)
    }

    /// Starts listening on the given addresses, and keeps listening on earlier ones that the
    /// machine still has.
    ///
    /// - Parameters:
    ///   - addresses: The new ``ListenAddresses``, with the same port and wildcard address as
    ///     before.
    ///   - machine: The addresses that this machine has.
    ///   - keepingSourceAddresses: Whether peers that have responded keep getting datagrams from
    ///     the same source address.
    /// - Throws: `SystemError` if the first address cannot be bound, in which case nothing has
    ///   changed.
    mutating func listen(
        at addresses: [SocketAddress], among machine: [SocketAddress], keepingSourceAddresses: Bool
    ) throws(SystemError) {
        let usable = try listeners.listen(
            at: addresses, among: machine, sharingPortWith: connections.descriptors)
        connections.setSourceAddresses(usable, keepingConfirmed: keepingSourceAddresses)
    }

    /// When a datagram last arrived from any other peer.
    ///
    /// Initially, this is the time at which the sockets were created.
    var lastHeard: Instant { connections.lastHeard }

    /// The addresses on which the peer listens, with the most likely one first and any wildcard
    /// address last.
    var addresses: [SocketAddress] { listeners.addresses }

    /// The descriptors of all sockets, starting with the listener for the first address.
    package var descriptors: [CInt] { listeners.descriptors + connections.descriptors }

    /// Adds the descriptors of all sockets to a poll list, without allocating an array in every
    /// iteration of the event loop.
    func add(to list: inout PollList) {
        for listener in listeners.all { list.add(listener.descriptor) }
        for connection in connections.all { list.add(connection.descriptor) }
    }

    /// Whether datagrams have been read from a socket but not yet passed to the server.
    ///
    /// `poll` does not report such datagrams, so the event loop must not block while there are any.
    var hasBufferedDatagrams: Bool { connections.all.contains { !$0.bufferedDatagrams.isEmpty } }

    /// Sends datagrams in order, and returns the outcomes of those that failed.
    ///
    /// Consecutive datagrams for the same peer are sent as one batch.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [SendOutcome] {
        var rest = datagrams[...]
        var failures: [SendOutcome] = []
        while let first = rest.first {
            let end = rest.indices.first { rest[$0].destination != first.destination }
            var batch = rest[..<(end ?? rest.endIndex)]
            rest = rest.dropFirst(batch.count)
            disableSegmentationIfLossy(for: batch, to: first.destination)
            if batch.count > 1, let peer = first.envelope?.to,
                let connection = connections.findOrOpenConnection(
                    to: peer, at: first.destination, sharingPortWith: listeners)
            {
                batch = batch.dropFirst(
                    connection.socket.sendBatch(
                        batch.map { $0.bytes }, to: first.destination,
                        usesSegmentation: connection.usesSegmentation))
            }
            for datagram in batch {
                let outcome = send(datagram)
                if outcome != .sent { failures.append(outcome) }
            }
        }
        return failures
    }

    /// Turns off UDP segmentation offload for a peer if the network path to that peer drops
    /// segmented packets.
    private mutating func disableSegmentationIfLossy(
        for batch: ArraySlice<OutgoingDatagram>, to destination: SocketAddress
    ) {
        guard let connection = connections[destination],
            connection.usesSegmentation
        else { return }
        connection.lossDetector.recordBatch(batch, lastHeard: connection.lastHeard, at: .now)
        guard connection.lossDetector.areSegmentsLost else { return }
        connection.usesSegmentation = false
        pendingLogLines.append(.segmentedPacketsDropped(to: connection.peer))
    }

    /// Removes and returns the log lines that the sockets have produced since the last call.
    mutating func drainLogLines() -> [LogLine] {
        defer { pendingLogLines = [] }
        return pendingLogLines
    }

    mutating func send(_ datagram: OutgoingDatagram) -> SendOutcome {
        let destination = datagram.destination
        let known =
            datagram.envelope.flatMap { [listeners] in
                connections.findOrOpenConnection(
                    to: $0.to, at: destination, sharingPortWith: listeners)
            }
            ?? connections[destination]
        if let connection = known {
            let outcome = connection.socket.send(datagram.bytes, to: destination)
            switch outcome {
            case .sent, .wouldBlock, .tooLong: return outcome
            case .unreachable, .failed:
                guard connection.sourceAddress == nil else { return outcome }
                connections.close(connection)
            }
        }
        return listeners.send(datagram.bytes, to: destination)
    }

    /// Returns the next datagram or delivery failure, reading the ready sockets round-robin.
    ///
    /// The result is `nil` if nothing is waiting.
    mutating func nextInput(_ ready: inout PollList) throws(HostFailure) -> ServerInput? {
        if let line = cut?.reload() { pendingLogLines.append(line) }
        let count = listeners.all.count + connections.all.count
        for _ in 0..<count {
            roundRobinIndex = (roundRobinIndex + 1) % count
            let input =
                roundRobinIndex < listeners.all.count
                ? try nextInput(from: listeners.all[roundRobinIndex], &ready)
                : connections.nextInput(
                    from: connections.all[roundRobinIndex - listeners.all.count], across: cut,
                    &ready)
            if let input, cut?.drops(input) != true { return input }
        }
        return nil
    }

    private mutating func nextInput(from listener: Listeners.Listener, _ ready: inout PollList)
        throws(HostFailure) -> ServerInput?
    {
        guard ready.isReady(listener.descriptor) else { return nil }
        if let failure = listener.socket.nextFailure(&ready) { return failure }
        guard let datagram = try listeners.receive(at: listener, &ready) else { return nil }
        connections.learnSourceAddress(
            fromPeer: datagram.source, sentTo: datagram.destination ?? listener.address.host)
        return listener.socket.serverInput(for: datagram)
    }
}
