internal import Raft
internal import RaftClient
internal import RaftWire

/// A reason why waiting will not bring a leader, although a majority of the members answers.
///
/// Suppose that peer 1 is dead, and that peer 3 has a new disk. Two of three peers answer, but peer
/// 3 does not vote until it has heard from peer 1, so no election can succeed.
enum ElectionObstacle: Hashable, Sendable {
    /// The peers that may vote are no majority.
    case tooFewVoters(abstaining: [NodeID])
    /// Each peer that may vote is unwilling to lead, or has lost log entries.
    case noCandidate
    /// No candidate reaches a majority of peers that would vote for it.
    case cutPaths
}

extension ClusterView {
    /// What keeps the members that answer from electing a leader, or `nil` if nothing is known to.
    var electionObstacle: ElectionObstacle? {
        let answering = reports.filter { members.contains($0.id) }
        let voters = answering.filter { $0.canVote(forOneOf: answering) }
        guard voters.count >= quorum else {
            return .tooFewVoters(abstaining: answering.filter { !voters.contains($0) }.map(\.id))
        }
        let candidates = voters.candidates
        guard !candidates.isEmpty else { return .noCandidate }
        let canWin = candidates.contains { candidate in
            voters.count { $0.wouldVote(for: candidate) } >= quorum
        }
        return canWin ? nil : .cutPaths
    }
}

extension [StateReport] {
    /// Those of these voters that would stand for election.
    ///
    /// Even an unwilling peer does so if it is asked for its vote by a peer that lacks its entries.
    fileprivate var candidates: [StateReport] {
        let eligible = filter { $0.lostEntry == nil }
        let willing = eligible.filter(\.isWillingToLead)
        return eligible.filter { peer in
            peer.isWillingToLead
                || willing.contains { $0.lastLog < peer.lastLog && !$0.isCutOff(from: peer) }
        }
    }
}

extension StateReport {
    /// The last entry that a candidate must have to get this peer's vote.
    private var neededLog: LogPosition { lostEntry ?? lastLog }

    fileprivate func canVote(forOneOf peers: [StateReport]) -> Bool {
        mayVote && !isDiskHung && peers.contains { $0.lastLog >= neededLog }
    }

    fileprivate func wouldVote(for candidate: StateReport) -> Bool {
        !isCutOff(from: candidate) && candidate.lastLog >= neededLog
    }
}
