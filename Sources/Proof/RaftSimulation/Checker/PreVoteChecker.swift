internal import Raft
internal import RaftServer

/// Checks that an election starts only with a majority of pre-votes for its term (dissertation
/// §9.6).
struct PreVoteChecker: Sendable {
    private let quorum: Int

    /// The highest term for which a pre-vote was granted, keyed by candidate and then by voter.
    private var granted: [NodeID: [NodeID: Term]] = [:]

    /// The last pre-vote request that each peer received.
    private var lastRequests: [NodeID: (candidate: NodeID, term: Term)] = [:]

    /// Whether the members can change during the run, so that the quorum must be taken from the
    /// candidate's own membership.
    var hasChangingMembers = false

    init(peers: Int) { quorum = peers / 2 + 1 }

    /// Checks one step of a node, which may receive a pre-vote request or start an election.
    mutating func checkStep(_ cause: NodeStep.Cause, from old: RaftNode, to new: RaftNode)
        -> [String]
    {
        guard cause != .reconfiguration else { return [] }
        let event = cause.event
        if case .received(.requestVote(let request), let peer, _) = event, request.isPreVote {
            lastRequests[new.id] = (peer, request.term)
            return []
        }
        if case .received(.timeoutNow, _, _) = event { return [] }
        guard new.durable.vote == new.id, new.durable.term > old.durable.term else { return [] }
        return checkPreVoteQuorum(of: new.id, in: new.durable.term, new.membership)
    }

    /// Records that `voter` has granted the most recent pre-vote request that it received.
    mutating func recordGrant(of voter: NodeID, to candidate: NodeID) {
        guard let lastRequests = lastRequests[voter], lastRequests.candidate == candidate else {
            return
        }
        recordGrant(of: voter, to: candidate, in: lastRequests.term)
    }

    /// Records that a voter grants a candidate a pre-vote for this term.
    mutating func recordGrant(of voter: NodeID, to candidate: NodeID, in term: Term) {
        let before = granted[candidate]?[voter] ?? term
        granted[candidate, default: [:]][voter] = max(term, before)
    }

    /// Checks that a candidate won a quorum of pre-votes before it started an election.
    ///
    /// Do not call this method for an election that is part of a leadership transfer.
    func checkPreVoteQuorum(of candidate: NodeID, in term: Term, _ membership: Membership)
        -> [String]
    {
        func hasGrantedPreVote(_ voter: NodeID) -> Bool {
            if voter == candidate { return true }
            guard let grantedTerm = granted[candidate]?[voter] else { return false }
            return grantedTerm >= term
        }
        let voters = membership.members.count(where: hasGrantedPreVote)
        let hasQuorum =
            hasChangingMembers ? membership.isQuorum(where: hasGrantedPreVote) : voters >= quorum
        guard !hasQuorum else { return [] }
        return ["its election in term \(term) begins with \(voters) pre-votes, its own included"]
    }
}
