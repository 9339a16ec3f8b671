package import Raft

/// What follows from `raftctl vouch`.
package enum Vouching: Hashable, Sendable {
    case settlesDoubt, changesNothing
    /// The peer goes on without the members that its file lacks.
    case recovers
    case refused(String)
}

extension MembersPolicy {
    /// Judges the operator's word that no process has ever run under this id, or that the file is the
    /// current one; each settles one doubt.
    package func vouching(isForFile: Bool, _ node: RaftNode, _ file: ClusterFile, at now: Instant)
        -> Vouching
    {
        guard node.storage == .writable else { return .refused("it cannot write its files") }
        if node.hasRecord, isForFile, node.mayVote {
            guard isLeaderless, !canElect(node, at: now) else { return .changesNothing }
            return file.mayBootstrap
                ? .recovers : .refused("bootstrap is false; see raftctl recover")
        }
        guard file.mayBootstrap || Phase(of: node) != .founding else {
            return .refused("it has heard no cluster, and may found none")
        }
        guard node.isMember else { return .refused("it is no member yet; see raftctl members") }
        guard !node.mayVote, node.isDoubtingMembers != isForFile else { return .settlesDoubt }
        return .refused(
            isForFile ? "its disk was empty or rolled back" : "it has run; see --current-file")
    }
}
