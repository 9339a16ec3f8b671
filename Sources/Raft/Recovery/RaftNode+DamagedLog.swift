// A peer that has lost its log, but remembers its term and its vote (see <doc:Safety>).
extension RaftNode {
    /// Whether this peer may vote, and is not getting a lost log back.
    package var hasWholeLog: Bool {
        guard let votingRights else { return false }
        let saved = log.term(at: persisted).map { LogPosition(term: $0, index: persisted) }
        return saved ?? .zero >= votingRights.log
    }

    /// Ends a bootstrap, because a damaged peer has been in a term: the cluster is not new.
    ///
    /// That peer answers no probe, so only its own probe can say so.
    mutating func noteDamagedPeer(_ probe: Probe, _ step: inout Step) {
        guard probe.isLogDamaged, probe.term > .zero, isBootstrapping, recovery != nil else {
            return
        }
        isBootstrapping = false
        abandonCampaign(&step)
    }

    /// Votes only for logs that reach this position, because this peer has lost its own log.
    ///
    /// Call this before the peer handles any message.
    ///
    /// - Returns: The change to save before the peer sends any reply; it replaces the whole log.
    package mutating func replaceLostLog(reaching position: LogPosition) -> DurableChange {
        precondition(log.last == .zero, "a peer that has lost its log has no entries")
        let narrowed = durable.votingRights.map {
            VotingRights(floor: $0.floor, log: max($0.log, position))
        }
        durable.narrowVotingRights(to: narrowed)
        return beginSaving(
            DurableChange(state: durable, log: LogChange(start: LogIndex(1), entries: [])))
    }
}
