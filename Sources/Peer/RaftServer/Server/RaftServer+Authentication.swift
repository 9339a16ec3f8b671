internal import RaftAuthentication
internal import Raft
internal import RaftWire

extension RaftServer {
    /// The evidence for a datagram; `nil` if it was a challenge or an expected replay.
    mutating func prove(
        _ datagram: ArrivedDatagram, from speaker: NodeID?, _ turn: inout Turn
    ) throws(DropReason) -> Proof? {
        let claimed = ClaimedSignature(endOf: datagram.bytes)
        guard trust.hasKeys else {
            try proveNothing(claimed, from: speaker, &turn)
            return .notNeeded
        }
        guard let speaker else { return try proveClient(datagram, at: turn.now) }
        guard let claimed else {
            guard !trust.acceptsUnsigned else { return .unsignedAccepted }
            // Only the peer itself sends from this address, because a client has a port of its own.
            turn.note(trust.complain(.unsigned(speaker), at: turn.now))
            throw .unauthenticated
        }
        return try provePeer(datagram, claimed, from: speaker, &turn)
    }

    /// Without keys, rejects a peer that accepts only signed datagrams, so that both sides notice.
    private mutating func proveNothing(
        _ claimed: ClaimedSignature?, from speaker: NodeID?, _ turn: inout Turn
    ) throws(DropReason) {
        guard let speaker, claimed?.refusesUnsigned == true else { return }
        turn.note(trust.complain(.noKeysHere(speaker), at: turn.now))
        throw .unauthenticated
    }

    private mutating func provePeer(
        _ datagram: ArrivedDatagram, _ claimed: ClaimedSignature, from speaker: NodeID,
        _ turn: inout Turn
    ) throws(DropReason) -> Proof? {
        guard
            let reception = trust.authenticator?.receive(
                datagram.bytes, from: speaker.number, at: turn.now - .zero, using: &turn.secrets)
        else { return nil }
        for reply in reception.replies {
            let endpoint = peers.endpoint(of: speaker, answering: datagram.source, at: turn.now)
            post(reply, to: endpoint, &turn)
        }
        switch reception.verdict {
        case .accepted:
            trust.repeats.reset(speaker)
            return .signed
        case .acceptedUnsigned: return .unsignedAccepted
        case .answeredChallenge: return nil
        case .challenged: throw .challenged
        case .dropped where reception.isExpectedReplay:
            overhear(datagram, .replayed, &turn)
            countExpectedReplay()
            return nil
        case .dropped(let reason):
            if trust.authenticator?.knows(claimed.key) == false {
                turn.note(trust.complain(.otherKey(speaker, claimed.key), at: turn.now))
            }
            if reason == .replayed { checkForRevert(datagram, from: speaker, &turn) }
            throw DropReason(reason)
        }
    }

    /// Counts a replay that suggests a reverted machine, and warns if there are several.
    private mutating func checkForRevert(
        _ datagram: ArrivedDatagram, from speaker: NodeID, _ turn: inout Turn
    ) {
        guard peers.isSilent(speaker, for: RepeatedCounters.silence, at: turn.now),
            trust.authenticator?.repeatsCounter(datagram.bytes, from: speaker.number) == true,
            trust.repeats.count(speaker, at: turn.now)
        else { return }
        turn.note(trust.complain(.reverted(speaker), at: turn.now))
    }

    private mutating func proveClient(
        _ datagram: ArrivedDatagram, at now: Instant
    ) throws(DropReason) -> Proof {
        switch trust.authenticator?.receive(query: datagram.bytes, at: now - .zero) {
        case .unsigned, nil: return .missing
        case .signed(let asker): return .client(asker)
        case .fresh(let asker): return .freshClient(asker)
        case .dropped(let reason): throw DropReason(reason)
        }
    }

    /// The client that sent a query; `nil` if it has to answer a challenge first.
    mutating func admit(
        _ query: Query, _ sequence: UInt64, in datagram: ArrivedDatagram, _ proof: Proof,
        _ turn: inout Turn
    ) throws(DropReason) -> Correspondent? {
        let asker: Asker?
        switch proof {
        case .missing where query.changesSomething && !trust.acceptsUnsigned: throw .unauthenticated
        case .notNeeded, .signed, .unsignedAccepted, .missing: asker = nil
        case .client(let client) where query.changesSomething:
            guard
                let challenge = trust.authenticator?.challenge(
                    client, at: turn.now - .zero, using: &turn.secrets)
            else {
                guard trust.authenticator?.isInHandshake(client, at: turn.now - .zero) == true
                else { throw .replayed }
                countExpectedReplay()
                return nil
            }
            post(challenge, to: datagram.source, &turn)
            return nil
        case .client(let client), .freshClient(let client): asker = client
        }
        // A signature leaves less room for the reply.
        let room = datagram.bytes.count - (asker == nil ? 0 : Authenticator.signatureBytes)
        return Correspondent(
            endpoint: datagram.source, sequence: sequence, asker: asker, room: room)
    }

    /// Admits a datagram for the store, or replies that its sender may not use the store.
    ///
    /// With keys, even reading needs a fresh signature. Otherwise, an attacker could send a recorded
    /// question again, and read the present data.
    mutating func admit(
        _ inquiry: StoreDatagram, _ sequence: UInt64, in datagram: ArrivedDatagram, _ proof: Proof,
        _ turn: inout Turn
    ) throws(DropReason) -> ClientQuery? {
        guard let client = try admit(.store(inquiry), sequence, in: datagram, proof, &turn) else {
            return nil
        }
        guard client.asker != nil || isFromPeersMachine(datagram) else {
            reply(.forbidden, to: client, &turn)
            return nil
        }
        strangerBudget.giveBack()
        return .store(inquiry, client)
    }

    /// Whether a datagram comes from a peer's host, where a program can speak for the peer.
    private func isFromPeersMachine(_ datagram: ArrivedDatagram) -> Bool {
        let host = datagram.source.host
        return datagram.isLocal || peers.hasHost(host)
            || settings.peers.contains { $0.endpoint?.host == host }
    }
}
