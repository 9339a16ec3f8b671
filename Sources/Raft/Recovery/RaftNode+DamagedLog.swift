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

    /// Gives up the damaged log, if the others' replies allow that.
    ///
    /// "It saves that it votes only for logs that are as up to date as the newest of theirs, and only
    /// then drops its own." The peer must have started without entries, and have handled no message.
    ///
    /// - Returns: The change to save before the peer sends any reply, and the end of the newest log;
    ///   `nil` if the peer has to wait.
    package mutating func replaceDamagedLog(after repair: LogRepair, _ memory: ClusterMemory)
        -> (change: DurableChange, newest: LogPosition)?
    {
        precondition(log.last == .zero, "a peer that has lost its log has no entries")
        guard repair.waits(of: self, memory).isEmpty else { return nil }
        let newest = repair.answers(to: self).map(\.value.message.lastLog).max() ?? .zero
        let narrowed = durable.votingRights.map {
            VotingRights(floor: $0.floor, log: max($0.log, newest))
        }
        durable.narrowVotingRights(to: narrowed)
        let emptied = LogChange(start: LogIndex(1), entries: [])
        return (beginSaving(DurableChange(state: durable, log: emptied)), newest)
    }
}
