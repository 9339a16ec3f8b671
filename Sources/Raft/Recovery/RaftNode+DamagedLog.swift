// How a peer continues when it has lost its log, but still knows its term and its vote (see
// <doc:Safety>).
extension RaftNode {
    /// Whether this peer has voting rights, and its disk has every entry that it may have
    /// acknowledged.
    ///
    /// The value is false while the peer is still fetching a log that it lost.
    package var hasWholeLog: Bool {
        guard let votingRights else { return false }
        let saved = log.term(at: persistedIndex).map {
            LogPosition(term: $0, index: persistedIndex)
        }
        let lastSaved = saved ?? .zero
        return lastSaved >= votingRights.log
    }

    /// Stops bootstrapping a new cluster if the probe shows that a cluster already exists.
    ///
    /// A peer with a damaged log sends probes, but does not reply to any. So only its own probe can
    /// show that it has entered a term, and that the cluster is not new.
    mutating func stopBootstrapIfPeerIsDamaged(_ probe: Probe, _ step: inout Step) {
        guard probe.isLogDamaged, probe.term > .zero, isBootstrapping, recovery != nil else {
            return
        }
        isBootstrapping = false
        abandonCampaign(&step)
    }

    /// Discards the damaged log if the replies of the other peers show that this is safe.
    ///
    /// The peer first restricts its voting rights, so that it votes only for logs that are at least
    /// as up to date as the newest log in the replies. The old log is dropped only after that
    /// restriction is saved. The node must have been started without entries, and must not have
    /// handled any message.
    ///
    /// - Returns: The change that must be saved before the peer sends any reply, and the last
    ///   position of the newest log. The result is `nil` if the peer has to keep waiting.
    package mutating func replaceDamagedLog(after repair: LogRepair, _ memory: ClusterMemory)
        -> (change: DurableChange, newest: LogPosition)?
    {
        precondition(log.last == .zero, "a peer that has lost its log has no entries")
        guard repair.waitReasons(for: self, memory).isEmpty else { return nil }
        let newest = repair.validReplies(for: self).map(\.value.message.lastLog).max() ?? .zero
        let narrowed = durable.votingRights.map {
            VotingRights(floor: $0.floor, log: max($0.log, newest))
        }
        durable.narrowVotingRights(to: narrowed)
        let emptied = LogChange(start: LogIndex(1), entries: [])
        return (beginSaving(DurableChange(state: durable, log: emptied)), newest)
    }
}
