internal import RaftAuthentication
package import Raft
internal import RaftWire

// Turns the algorithm's messages into signed datagrams.
extension RaftServer {
    /// The size limit of a message to a peer before it is signed, in bytes.
    var messageBytes: Int {
        settings.datagramBytes - (trust.hasKeys ? Authenticator.signatureBytes : 0)
    }

    /// Sends the requests of a step; those of a burst take the frame of the first one.
    mutating func send(_ requests: [Envelope], _ turn: inout Turn) {
        guard !requests.isEmpty else { return }
        turn.output.requests.reserveCapacity(turn.output.requests.count + requests.count)
        var next = 0
        while next < requests.count {
            let first = requests[next]
            let sent = send(first, &turn)
            next += 1
            guard next < requests.count, first.burstRequest(in: requests[next]) != nil, let sent,
                let frame = BurstFrame(of: sent.bytes)
            else { continue }
            while next < requests.count, case let envelope = requests[next],
                let request = first.burstRequest(in: envelope),
                let bytes = frame.datagram(
                    with: request.entries, after: request.previous, limit: messageBytes)
            {
                counters.noteSent(envelope.message)
                let signed = trust.sign(bytes, to: first.to, at: turn.now)
                post(signed, to: sent.endpoint, carrying: envelope, &turn)
                next += 1
            }
        }
    }

    /// Sends a message, and returns its bytes without a signature and where they go.
    @discardableResult
    mutating func send(_ envelope: Envelope, to endpoint: SocketAddress? = nil, _ turn: inout Turn)
        -> (bytes: [UInt8], endpoint: SocketAddress)?
    {
        let envelope = Envelope(
            to: envelope.to, sequence: envelope.sequence,
            message: complete(envelope.message, to: envelope.to, at: turn.now))
        guard let endpoint = endpoint ?? peers.endpoint(of: envelope.to, at: turn.now) else {
            counters.unsent[.unknownAddress, default: 0] += 1
            return nil
        }
        do throws(WireError) {
            let bytes = try codec.encode(
                envelope, from: node.id, introduction, maximumBytes: messageBytes)
            counters.noteSent(envelope.message)
            let signed = trust.sign(bytes, to: envelope.to, at: turn.now)
            post(signed, to: endpoint, carrying: envelope, &turn)
            return (bytes, endpoint)
        } catch {
            counters.unsent[.unencodable, default: 0] += 1
            turn.note(.unencodable(envelope.to, "\(error)"))
            return nil
        }
    }

    /// Adds to a message what the algorithm does not know.
    mutating func complete(
        _ message: Message, to peer: NodeID, at now: Instant
    ) -> Message {
        switch memory.complete(message, to: peer, at: now) {
        case .probe(var probe):
            probe.hasCommand = settings.hasCommand == true
            return .probe(probe)
        case .probeReply(var reply):
            members.complete(&reply, of: node, at: now)
            reply.hasCommand = settings.hasCommand == true
            return .probeReply(reply)
        case .appendEntriesReply(var reply) where disk.isFull:
            // Otherwise, a leader might stop a working service for a machine that cannot save the
            // service's last changes.
            reply.hasFailedLately = true
            return .appendEntriesReply(reply)
        default: return message
        }
    }

    /// Where to send a datagram for a peer; `nil` if its name has no address yet.
    package func endpoint(of peer: NodeID, at now: Instant) -> SocketAddress? {
        peers.endpoint(of: peer, at: now)
    }

    /// The key and the session of ``order(to:lease:at:)``; after a change, old orders are void.
    package func signingBasis(with peer: NodeID) -> SigningBasis? { trust.basis(with: peer) }

    /// An order to take over that another process can send after this peer's death; `nil` if the
    /// successor would not accept it.
    package mutating func order(
        to successor: NodeID, lease: Duration?, at now: Instant
    ) -> [UInt8]? {
        let order = TimeoutNow(
            term: node.durable.term, leader: node.id, lease: lease, isLeaderDead: true)
        let datagram = Datagram.peer(
            from: node.id, to: successor, sequence: now.microseconds, .timeoutNow(order),
            configuration: introduction)
        return (try? codec.encode(datagram, maximumBytes: messageBytes))
            .flatMap { trust.signAhead($0, to: successor) }
    }

    /// Queues a datagram: a request to a peer leaves at once, everything else after the save.
    ///
    /// The grant of a pre-vote promises nothing, and leaves at once as well. Grants that a slow disk
    /// held back would reach several candidates together, which then split the votes.
    mutating func post(
        _ bytes: [UInt8], to endpoint: SocketAddress, carrying envelope: Envelope? = nil,
        _ turn: inout Turn
    ) {
        let datagram = OutgoingDatagram(bytes: bytes, destination: endpoint, envelope: envelope)
        counters.datagramsSent += 1
        if let envelope, !envelope.message.isReply || envelope.message.grantsPreVote {
            turn.output.requests.append(datagram)
        } else {
            turn.output.actions.datagrams.append(datagram)
        }
    }

    /// Queues a datagram that promises nothing, and so does not wait for a save.
    mutating func postAtOnce(_ bytes: [UInt8], to endpoint: SocketAddress, _ turn: inout Turn) {
        counters.datagramsSent += 1
        turn.output.requests.append(
            OutgoingDatagram(bytes: bytes, destination: endpoint, envelope: nil))
    }
}

extension Envelope {
    /// The request in another envelope, if it differs from this one's only in its entries.
    fileprivate func burstRequest(in other: Envelope) -> AppendEntries? {
        guard to == other.to, sequence == other.sequence, case .appendEntries(let own) = message,
            case .appendEntries(let request) = other.message, own.term == request.term,
            own.commit == request.commit, own.roundTrip == request.roundTrip,
            own.cause == request.cause, own.snapshot == nil, request.snapshot == nil
        else { return nil }
        return request
    }
}
