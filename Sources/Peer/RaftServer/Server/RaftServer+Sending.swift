internal import RaftAuthentication
package import Raft
internal import RaftWire

// Turns the Raft node's messages into signed datagrams.
extension RaftServer {
    /// The maximum size in bytes of a message to a peer, before its signature is added.
    var maximumMessageBytes: Int {
        settings.datagramBytes - (authentication.hasKeys ? Authenticator.signatureBytes : 0)
    }

    /// Encodes, signs and queues a message for a peer.
    mutating func sendMessage(
        _ envelope: Envelope, to endpoint: SocketAddress? = nil, _ step: inout ServerStep
    ) {
        let envelope = Envelope(
            to: envelope.to, sequence: envelope.sequence,
            message: fillInNonRaftFields(envelope.message, to: envelope.to, at: step.now))
        let update = availabilityUpdate(for: envelope, at: step.now)
        guard let endpoint = endpoint ?? peers.endpoint(of: envelope.to, at: step.now) else {
            counters.unsent[.unknownAddress, default: 0] += 1
            return
        }
        do throws(WireError) {
            let bytes = try codec.encodeRaftMessage(
                envelope, from: node.id, advertisedConfiguration, update: update,
                maximumBytes: maximumMessageBytes)
            counters.countSentMessage(envelope.message)
            let signed = authentication.sign(bytes, to: envelope.to, at: step.now)
            guard signed.count > settings.datagramBytes else {
                return enqueueDatagram(signed, to: endpoint, carrying: envelope, &step)
            }
            for piece in codec.split(signed, id: step.generator.next()) {
                enqueueDatagram(piece, to: endpoint, carrying: envelope, &step)
            }
        } catch {
            counters.unsent[.unencodable, default: 0] += 1
            step.log(.messageUnencodable(envelope.to, "\(error)"))
        }
    }

    /// Fills in the fields of an outgoing message that the Raft node does not know, such as whether
    /// this peer has a service.
    mutating func fillInNonRaftFields(
        _ message: Message, to peer: NodeID, at now: Instant
    ) -> Message {
        switch memoryTracker.attachRememberedTerm(to: message, for: peer, at: now) {
        case .probe(var probe):
            probe.hasCommand = settings.hasCommand == true
            if node.isLeader, isStopping { probe.recentRuns = recentRunsToSend }
            return .probe(probe)
        case .probeReply(var reply):
            membersPolicy.annotateProbeReply(&reply, of: node, at: now)
            reply.hasCommand = settings.hasCommand == true
            if node.host.recentRuns?.failedPeers.contains(peer) == true {
                reply.recentRuns = node.host.recentRuns
            }
            return .probeReply(reply)
        case .appendEntries(var request):
            if request.isEmpty { request.recentRuns = recentRunsToSend }
            request.isStoppedByOperator = operatorStopToSend
            return .appendEntries(request)
        case .timeoutNow(var request) where !request.isLeaderDead:
            request.recentRuns = recentRunsToSend
            return .timeoutNow(request)
        case .appendEntriesReply(var reply):
            if reply.fitness.failure == nil, mayHaveExitedAfterFailure {
                reply.fitness.failure = .init(.run, in: reply.term)
            }
            // Without entries there is nothing to join, so the reply omits the flag. A peer with
            // larger datagrams, as in the lab, does not need pieces.
            let hasEntries = reply.match ?? .zero > .zero
            reply.joinsPieces = hasEntries && settings.datagramBytes == Limits.datagramBytes
            return .appendEntriesReply(reply)
        default: return message
        }
    }

    /// Returns where to send datagrams for a peer, or `nil` if its host name has not been resolved
    /// yet.
    package func endpoint(of peer: NodeID, at now: Instant) -> SocketAddress? {
        peers.endpoint(of: peer, at: now)
    }

    /// Returns the key and the session that ``makeTimeoutNowDatagram(to:lease:at:)`` would sign
    /// with, or `nil` if there are no keys.
    ///
    /// When the result changes, earlier orders for that peer are no longer valid.
    package func signingKeyAndSession(with peer: NodeID) -> SigningKeyAndSession? {
        authentication.signingKeyAndSession(with: peer)
    }

    /// Returns a signed TimeoutNow datagram that another process can send after this peer has died,
    /// to make `successor` take over.
    ///
    /// Returns `nil` if the successor would not accept the datagram.
    package mutating func makeTimeoutNowDatagram(
        to successor: NodeID, lease: Duration?, at now: Instant
    ) -> [UInt8]? {
        let order = TimeoutNow(
            term: node.durable.term, leader: node.id, lease: lease, isLeaderDead: true)
        let datagram = Datagram.peer(
            from: node.id, to: successor, sequence: now.microseconds, .timeoutNow(order),
            configuration: advertisedConfiguration)
        return (try? codec.encode(datagram, maximumBytes: maximumMessageBytes))
            .flatMap { authentication.signInAdvance($0, to: successor) }
    }

    /// Queues a datagram for sending.
    ///
    /// A request to a peer leaves at once, and any other datagram waits until pending changes to
    /// the term or vote have been saved.
    ///
    /// A granted pre-vote promises nothing, so it also leaves at once. If a slow disk held such
    /// grants back, they would reach several candidates at the same time, and those candidates
    /// would split the vote.
    mutating func enqueueDatagram(
        _ bytes: [UInt8], to endpoint: SocketAddress, carrying envelope: Envelope? = nil,
        _ step: inout ServerStep
    ) {
        let datagram = OutgoingDatagram(bytes: bytes, destination: endpoint, envelope: envelope)
        counters.datagramsSent += 1
        if let envelope, !envelope.message.isReply || envelope.message.grantsPreVote {
            step.output.immediateDatagrams.append(datagram)
        } else {
            step.output.actions.datagrams.append(datagram)
        }
    }

    /// Queues a datagram that makes no promise, and therefore leaves without waiting for the disk.
    mutating func enqueueImmediateDatagram(
        _ bytes: [UInt8], to endpoint: SocketAddress, _ step: inout ServerStep
    ) {
        counters.datagramsSent += 1
        step.output.immediateDatagrams.append(
            OutgoingDatagram(bytes: bytes, destination: endpoint, envelope: nil))
    }
}
