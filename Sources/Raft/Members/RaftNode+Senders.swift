// Whose messages count. The numbered rules are those of <doc:Safety>.
extension RaftNode {
    /// Takes the step for a message, like ``handle(_:at:using:)``, and knows which disk has sent it.
    package mutating func receive(
        _ message: Message, from peer: NodeID, _ standing: Standing?, sequence: UInt64,
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Output {
        var step = Step(at: now, in: incarnation, timing, SplitMix64(seed: generator.next()))
        step.sequence = sequence
        let before = durable
        receive(message, from: peer, standing, &step)
        return finish(&step, since: before)
    }

    /// Handles a message, unless this peer ignores it: then there is no reply and no change of term.
    mutating func receive(
        _ message: Message, from peer: NodeID, _ standing: Standing?, _ step: inout Step
    ) {
        meet(peer, disk: standing?.disk, &step)
        guard admits(message, from: peer, standing), canAnswer(message) else { return }
        if let standing { noteSaved(standing, of: peer, in: message.term) }
        receive(message, from: peer, &step)
    }

    /// Whether a message belongs to this peer's history, and a request for a vote to its record.
    package func admits(_ message: Message, from peer: NodeID, _ standing: Standing?) -> Bool {
        guard disk != nil else { return true }
        guard let record else {
            // This peer's own leader may just have written the first record.
            return standing?.history == nil || leader == peer && message.term == durable.term
        }
        guard !awaitsRecordSave else { return false }
        guard let standing else {
            // An earlier version gets replies to its probes, so that it founds no second cluster.
            if case .probe = message { return message.term <= durable.term }
            return false
        }
        // "Peers exchange entries only within one" history.
        guard sharesHistory(with: peer, standing) else { return false }
        // Rule 1: "A vote counts only between equal versions."
        if case .requestVote = message { return standing.version == record.version }
        return true
    }

    /// Whether a peer whose file has other ids may be heard.
    ///
    /// If both take their files for the membership, their majorities may share no peer.
    package func admitsOtherIDs(from standing: Standing?) -> Bool {
        disk != nil && (hasRecord || standing?.history != nil)
    }

    /// Whether a peer is in this one's history, or is a founder that only lacks the first record.
    package func sharesHistory(with peer: NodeID, _ standing: Standing) -> Bool {
        guard let record, standing.history == nil else {
            return standing.history == record?.history
        }
        return record.ancestors.isEmpty && record.counts(peer, disk: standing.disk)
    }

    /// Whether this peer's disk lets it handle a message.
    ///
    /// A peer with a damaged log "answers no peer". A peer that cannot write ignores what may lead
    /// to a term or a vote, because all later replies would wait for that save. So it goes on in its
    /// term, and the store of such a leader can still be exported.
    package func canAnswer(_ message: Message) -> Bool {
        guard storage == .unwritable else { return storage == .writable }
        switch message {
        case .requestVote, .requestVoteReply, .timeoutNow: return false
        case .appendEntries, .appendEntriesReply, .probe, .probeReply, .timeoutNowReply:
            return message.term <= durable.term
        }
    }

    /// Notes which disk answers under an id.
    ///
    /// Rule 5: "A vote belongs to a disk", and so does a match index. Nothing that the previous disk
    /// has said counts any longer.
    mutating func meet(_ peer: NodeID, disk: UInt64?, _ step: inout Step) {
        guard self.disk != nil, case let known = roster?.sender(peer),
            known == nil || known?.disk != disk
        else { return }
        roster?.senders.removeAll { $0.id == peer }
        roster?.senders.append(.init(id: peer, disk: disk))
        if known != nil, record != nil {
            restartProgress { $0 == peer }
            recovery?.replies[peer] = nil
            if membership.contains(peer) { restartCampaign(&step) }
        }
        recount(&step)
    }

    /// Notes the record on a peer's disk, unless the peer has left that record's term.
    ///
    /// In a later term, it may have voted under the previous record before it saved this one.
    private mutating func noteSaved(_ standing: Standing, of peer: NodeID, in term: Term) {
        guard isLeader, let version = standing.version, !standing.isUnsaved, term <= version.term,
            standing.history == roster?.record?.history,
            let index = roster?.senders.firstIndex(where: { $0.id == peer }),
            roster?.senders[index].confirmed.map({ $0 < version }) ?? true
        else { return }
        roster?.senders[index].confirmed = version
    }
}
