package import Raft

/// The effect of `raftctl vouch`, with which an operator assures a peer that it is safe to vote.
package enum OperatorVouchOutcome: Hashable, Sendable {
    /// The peer may vote, because the operator has ruled out the risk that kept it from voting.
    case allowsVoting
    /// The peer is able to vote and its cluster can elect a leader, so there is nothing to do.
    case changesNothing
    /// The peer recovers the cluster without the members that its cluster file omits.
    case startsRecovery
    /// The request is refused for the given reason.
    case refused(String)
}

extension MembersPolicy {
    /// Decides what to do when the operator runs `raftctl vouch` to assure this peer that voting is
    /// safe.
    ///
    /// If `isForFile` is true, the operator guarantees that the cluster file is current. Otherwise
    /// the operator guarantees that no process has ever run under this peer's id. A guarantee is
    /// refused if the peer has a different reason for not voting.
    package func outcomeOfOperatorVouch(
        isForFile: Bool, _ node: RaftNode, _ file: ClusterFile, at now: Instant
    )
        -> OperatorVouchOutcome
    {
        guard node.storage == .writable else { return .refused("it cannot write its files") }
        if node.hasRecord, isForFile, node.mayVote {
            guard isLeaderless, !canElectLeader(node, at: now) else { return .changesNothing }
            return file.mayBootstrap
                ? .startsRecovery : .refused("bootstrap is false; see raftctl recover")
        }
        guard file.mayBootstrap || PeerMembershipPhase(of: node) != .empty else {
            return .refused("it has heard no cluster, and may not create one")
        }
        guard bootstrapBlocker(node, file) == nil else {
            return .refused(
                "it has heard no cluster, and may not create one yet; see raftctl state")
        }
        guard node.isMember else { return .refused("it is not a member yet; see raftctl members") }
        guard !node.mayVote, node.mayHaveOutdatedMembers != isForFile else { return .allowsVoting }
        return .refused(
            isForFile ? "its disk was empty or rolled back" : "it has run; see --current-file")
    }
}
