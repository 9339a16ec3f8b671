internal import Raft
internal import RaftClient
internal import RaftWire

// The messages for a cluster in which `raftctl update` has changed the service, but not every peer
// has restarted yet.
extension ClusterView {
    /// The next step for a peer whose files have new options for the service.
    ///
    /// A plain restart is the wrong advice. Suppose that the operator runs `update` on db3 with a
    /// wrong health check, which the leader's `join` then refuses. db3 has the new files already,
    /// so a restart would start it with the wrong check.
    static let adviceToFinishUpdate =
        "leave the restart to the commands that raftctl update has printed; if they have stopped, "
        + "correct or repeat that update where you ran it"

    func isServiceOutdated(onAnyOf ids: [NodeID]) -> Bool {
        ids.contains { report(of: $0)?.isServiceOutdated == true }
    }

    /// The peers whose floating addresses differ only because they have not restarted yet.
    ///
    /// The list is empty if the peers that need no restart disagree among themselves.
    var peersWithOutdatedAddresses: [NodeID] {
        let candidates = reports.filter { mayLead($0) && $0.command != nil }
        let current = candidates.filter { !$0.isServiceOutdated }.map(\.command?.addresses).distinct
        guard current.count == 1 else { return [] }
        return candidates.filter { $0.command?.addresses != current[0] }.map(\.id)
    }

    /// Returns the message for floating addresses that differ in the middle of an update.
    func addressUpdateSentence(detail: String) -> Verdict.Sentence {
        let ids = peersWithOutdatedAddresses
        let keep =
            ids.count == 1
            ? "keeps the old floating address until it restarts"
            : "keep the old floating address until they restart"
        return (
            "an update is under way, and \(machines.namesJoinedByAnd(ids)) \(keep) (\(detail))",
            "finish the update"
        )
    }
}
