/// The current term and the vote in that term, which a peer saves together atomically (Figure 2,
/// "Persistent state on all servers").
public struct DurableState: Hashable, Sendable {
    /// The "latest term server has seen" (Figure 2).
    public private(set) var term: Term

    /// The "candidateId that received vote in current term (or null if none)" (Figure 2).
    public private(set) var vote: NodeID?

    /// The terms and logs that this peer may vote for.
    ///
    /// It is `nil` until a peer with an empty disk has learned them from the other peers (see
    /// <doc:Safety>).
    public private(set) var votingRights: VotingRights?

    /// The state of a peer that has never run.
    public static let empty = DurableState(term: .zero, vote: nil, votingRights: nil)

    /// Creates a state from values that were read from the disk.
    public init(term: Term, vote: NodeID?, votingRights: VotingRights?) {
        self.term = term
        self.vote = vote
        self.votingRights = votingRights
    }

    /// Whether the peer remembers nothing, because it is new or its disk was replaced.
    public var isEmpty: Bool { self == .empty }

    /// Enters a later term (§5.1), in which this peer has not voted yet.
    mutating func advance(to later: Term) {
        precondition(later > term, "terms only move forward: \(term) -> \(later)")
        self = DurableState(term: later, vote: nil, votingRights: votingRights)
    }

    /// Records this peer's vote, and enforces that it votes "for at most one candidate in a given
    /// term" (§5.2).
    mutating func cast(voteFor candidate: NodeID) {
        precondition(vote == nil || vote == candidate, "one vote a term")
        vote = candidate
    }

    /// Sets the voting rights of a peer that has none yet.
    mutating func grantVotingRights(_ votingRights: VotingRights) {
        precondition(self.votingRights == nil, "what may be voted for is learned once")
        self.votingRights = votingRights
    }

    /// Replaces the voting rights with more restrictive ones.
    ///
    /// Passing `nil` removes the rights until the peer has learned new ones.
    mutating func narrowVotingRights(to votingRights: VotingRights?) {
        // A vote is meaningless in a term in which the peer may no longer vote.
        let keepsVote = votingRights.map { term > $0.floor } ?? false
        self = DurableState(term: term, vote: keepsVote ? vote : nil, votingRights: votingRights)
    }
}

/// The limits on what a peer may vote for after it has lost its disk, and may have forgotten
/// earlier votes.
///
/// Suppose that peer 2 votes for peer 1 in term 5, and then loses its disk. If it came back and
/// voted for peer 3 in the same term, term 5 could have two leaders.
///
/// Peer 2 therefore first asks *all* other peers for their terms and logs. It then votes only in
/// terms above the highest reported term. That rules out a second vote in term 5, because peer 1
/// reports term 5 or later. Peer 2 also votes only for logs that are at least as up to date as the
/// newest reported log. That protects the entries that it once acknowledged, because each of them
/// was in one of those logs.
public struct VotingRights: Hashable, Sendable {
    /// The peer votes only in terms later than this one.
    public let floor: Term

    /// The peer votes only for candidates whose log is at least as up to date as this position.
    public let log: LogPosition

    /// The rights of a peer that has never voted, and therefore may vote for any candidate.
    public static let unlimited = VotingRights(floor: .zero, log: .zero)

    /// Creates the right to vote in terms above `floor`, for logs that are at least as up to date
    /// as `log`.
    public init(floor: Term, log: LogPosition) {
        self.floor = floor
        self.log = log
    }
}
