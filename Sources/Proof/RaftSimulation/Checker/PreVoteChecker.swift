internal import Raft

/// Checks that an election starts only with a majority of pre-votes for its term (dissertation
/// §9.6).
struct PreVoteChecker: Sendable {
    private let quorum: Int

    /// By candidate and voter, the highest term for which a pre-vote was granted.
    private var granted: [NodeID: [NodeID: Term]] = [:]

    /// The last pre-vote request that each peer received.
    private var asked: [NodeID: (candidate: NodeID, term: Term)] = [:]

    /// Whether some peers are no members at first, so that only a peer knows its majority.
    var hasNewcomers = false

    init(peers: Int) { quorum = peers / 2 + 1 }

    /// Records a pre-vote request, or checks that an election is allowed to start.
    mutating func note(_ event: Event, from old: RaftNode, to new: RaftNode) -> [String] {
        if case .received(.requestVote(let request), let peer, _) = event, request.isPreVote {
            asked[new.id] = (peer, request.term)
            return []
        }
        if case .received(.timeoutNow, _, _) = event { return [] }
        guard new.durable.vote == new.id, new.durable.term > old.durable.term else { return [] }
        return noteElection(of: new.id, in: new.durable.term, new.membership)
    }

    /// Records that a voter grants the last pre-vote request that it received.
    mutating func noteGrant(of voter: NodeID, to candidate: NodeID) {
        guard let asked = asked[voter], asked.candidate == candidate else { return }
        note(voter, grants: candidate, in: asked.term)
    }

    /// Notes that a voter grants a pre-vote for a term.
    mutating func note(_ voter: NodeID, grants candidate: NodeID, in term: Term) {
        let before = granted[candidate]?[voter] ?? term
        granted[candidate, default: [:]][voter] = max(term, before)
    }

    /// Checks an election that no leader asked for, and returns any violations.
    func noteElection(of candidate: NodeID, in term: Term, _ membership: Membership) -> [String] {
        func grants(_ voter: NodeID) -> Bool {
            voter == candidate || (granted[candidate]?[voter]).map { $0 >= term } ?? false
        }
        let voters = membership.members.count(where: grants)
        guard hasNewcomers ? !membership.isQuorum(where: grants) : voters < quorum else {
            return []
        }
        return ["its election in term \(term) begins with \(voters) pre-votes, its own included"]
    }
}
