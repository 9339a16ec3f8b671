internal import RaftAuthentication
internal import Raft
internal import RaftWire

extension RaftServer {
    /// Checks the signature of a datagram, and returns what it proves about the sender.
    ///
    /// `peer` is the peer at the datagram's source address, or `nil` for a client. The result is
    /// `nil` if the datagram needs no further handling, because it was a challenge or an expected
    /// replay.
    mutating func authenticateDatagram(
        _ datagram: IncomingDatagram, from peer: NodeID?, _ step: inout ServerStep
    ) throws(DropReason) -> SenderProof? {
        guard authentication.hasKeys else {
            try rejectIfSenderRequiresKeys(datagram, from: peer, &step)
            return .notNeeded
        }
        guard let peer else { return try authenticateClient(datagram, at: step.now) }
        return try authenticatePeer(datagram, from: peer, &step)
    }

    /// Drops a datagram if its sender requires signatures and this peer has no keys.
    ///
    /// The sender rejects this peer's unsigned datagrams anyway. Dropping datagrams in both
    /// directions makes both peers notice the mismatch.
    private mutating func rejectIfSenderRequiresKeys(
        _ datagram: IncomingDatagram, from peer: NodeID?, _ step: inout ServerStep
    ) throws(DropReason) {
        guard let peer, UnverifiedSignature(endOf: datagram.bytes)?.refusesUnsigned == true else {
            return
        }
        step.log(authentication.reportProblem(.noKeysHere(peer), at: step.now))
        throw .unauthenticated
    }

    private mutating func authenticatePeer(
        _ datagram: IncomingDatagram, from peer: NodeID, _ step: inout ServerStep
    ) throws(DropReason) -> SenderProof? {
        guard
            let reception = authentication.authenticator?.receiveDatagram(
                datagram.bytes, from: peer.number, at: step.now - .zero, using: &step.secrets)
        else { return nil }
        // After a challenge, `replies` repeats the latest requests. A long one is left out, because
        // the peer has restarted, and may no longer join pieces.
        for reply in reception.replies where reply.count <= settings.datagramBytes {
            let endpoint = peers.endpoint(of: peer, answering: datagram.source, at: step.now)
            enqueueDatagram(reply, to: endpoint, &step)
        }
        switch reception.result {
        case .accepted:
            authentication.reusedCounters.resetStreak(of: peer)
            return .signed
        case .acceptedUnsigned: return .unsignedAccepted
        case .answeredChallenge: return nil
        case .challenged: throw .challenged
        case .dropped where reception.isExpectedReplay:
            checkForForeignPeer(datagram, .replayed, &step)
            countExpectedReplay()
            return nil
        case .dropped(let reason):
            guard let claimed = UnverifiedSignature(endOf: datagram.bytes) else {
                // The sender must be the peer itself, because a client on the same machine uses a
                // different port.
                step.log(authentication.reportProblem(.unsigned(peer), at: step.now))
                throw .unauthenticated
            }
            if authentication.authenticator?.hasKey(claimed.key) == false {
                step.log(authentication.reportProblem(.otherKey(peer, claimed.key), at: step.now))
            }
            if reason == .replayed { warnIfPeerReusesCounters(datagram, from: peer, &step) }
            throw DropReason(reason)
        }
    }

    /// Warns if a peer keeps reusing signature counters, which suggests that it was reverted to a
    /// VM snapshot.
    private mutating func warnIfPeerReusesCounters(
        _ datagram: IncomingDatagram, from peer: NodeID, _ step: inout ServerStep
    ) {
        guard peers.isSilent(peer, for: ReusedCounterDetector.minimumSilence, at: step.now),
            authentication.authenticator?.hasReusedCounter(datagram.bytes, from: peer.number)
                == true,
            authentication.reusedCounters.recordReusedCounter(from: peer, at: step.now)
        else { return }
        step.log(authentication.reportProblem(.reverted(peer), at: step.now))
    }

    private mutating func authenticateClient(
        _ datagram: IncomingDatagram, at now: Instant
    ) throws(DropReason) -> SenderProof {
        switch authentication.authenticator?.receive(query: datagram.bytes, at: now - .zero) {
        case .unsigned, nil: return .missing
        case .signed(let sender): return .client(sender)
        case .fresh(let sender): return .freshClient(sender)
        case .dropped(let reason): throw DropReason(reason)
        }
    }

    /// Checks that a client is sufficiently authenticated for its query, and returns where to send
    /// the reply.
    ///
    /// Returns `nil` if the client has to answer a challenge first.
    mutating func admitQuery(
        _ query: Query, _ sequence: UInt64, in datagram: IncomingDatagram, _ proof: SenderProof,
        _ step: inout ServerStep
    ) throws(DropReason) -> ReplyRecipient? {
        let signer: QuerySender?
        switch proof {
        case .missing where query.isPrivileged && !authentication.acceptsUnsigned:
            throw .unauthenticated
        case .notNeeded, .signed, .unsignedAccepted, .missing: signer = nil
        case .client(let client) where query.isPrivileged:
            guard
                let challenge = authentication.authenticator?.issueChallenge(
                    client, at: step.now - .zero, using: &step.secrets)
            else {
                guard
                    authentication.authenticator?.isInHandshake(client, at: step.now - .zero)
                        == true
                else { throw .replayed }
                countExpectedReplay()
                return nil
            }
            enqueueDatagram(challenge, to: datagram.source, &step)
            return nil
        case .client(let client), .freshClient(let client): signer = client
        }
        // The reply may not be longer than the query, and its signature counts towards that limit.
        let room = datagram.bytes.count - (signer == nil ? 0 : Authenticator.signatureBytes)
        return ReplyRecipient(
            endpoint: datagram.source, sequence: sequence, signer: signer, maximumReplyBytes: room,
            checkOutputAccess: checkOutputAccess(for: datagram, proof))
    }

    private func checkOutputAccess(for query: IncomingDatagram, _ proof: SenderProof)
        -> CheckOutputAccess
    {
        if mayUseStore(query, proof) { return .granted }
        // A peer that asks for the state signs its query too, but answers no challenge.
        guard case .client = proof, codec.wantsCheckOutput(query.bytes) else { return .denied }
        return .afterChallenge
    }

    private func mayUseStore(_ datagram: IncomingDatagram, _ proof: SenderProof) -> Bool {
        switch proof {
        case .freshClient: true
        case .client: false
        case .missing: authentication.acceptsUnsigned && isFromPeerMachine(datagram)
        case .notNeeded, .signed, .unsignedAccepted: isFromPeerMachine(datagram)
        }
    }

    /// Checks that a client may use the key-value store, and replies with a refusal if it may not.
    ///
    /// With keys, even a read needs a fresh signature. Otherwise an attacker could replay a
    /// recorded request and read the current data.
    mutating func admitStoreRequest(
        _ request: StoreDatagram, _ sequence: UInt64, in datagram: IncomingDatagram,
        _ proof: SenderProof,
        _ step: inout ServerStep
    ) throws(DropReason) -> ClientQuery? {
        guard let client = try admitQuery(.store(request), sequence, in: datagram, proof, &step)
        else {
            return nil
        }
        guard mayUseStore(datagram, proof) else {
            sendStoreReply(.forbidden, to: client, &step)
            return nil
        }
        unknownSenderLimiter.refundToken()
        return .store(request, client)
    }

    /// Returns whether a datagram comes from the machine of any peer.
    ///
    /// Such a sender is trusted without a signature, because a program on that machine could
    /// impersonate the peer anyway.
    private func isFromPeerMachine(_ datagram: IncomingDatagram) -> Bool {
        let host = datagram.source.host
        return datagram.isLocal || peers.hasPeerOnHost(host)
            || settings.peers.contains { $0.endpoint?.host == host }
    }
}
