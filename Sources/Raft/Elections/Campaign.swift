/// One attempt to collect votes or pre-votes, from the first request to the outcome.
struct Campaign: Hashable, Sendable {
    var requests: RequestSchedule
    let cause: ElectionCause

    /// A leader that seems to be dead, so no vote is expected from it.
    var suspectedLeader: NodeID?

    /// The peers that granted their vote: a set, because UDP may deliver a vote twice.
    private(set) var granted: Set<NodeID> = []

    private(set) var refused: Set<NodeID> = []

    /// The slowest round trip of a request and its reply so far.
    var slowestReply = Duration.zero

    /// How many campaigns in a row, right before this one, got no reply.
    var unanswered = 0

    /// After this many campaigns without a reply, no other peer seems to be reachable.
    private static let patience = 8

    init(at now: Instant, cause: ElectionCause, suspectedLeader: NodeID?, of candidate: NodeID) {
        requests = RequestSchedule(at: now)
        if cause == .firstStart { requests.pause = RequestSchedule.startPause }
        self.cause = cause
        self.suspectedLeader = suspectedLeader
        granted = [candidate]
    }

    /// Continues a former campaign that had no outcome, and slows down after several without a
    /// reply.
    ///
    /// One request per election timeout is enough: a peer that comes back answers it, or stands for
    /// election itself.
    mutating func follow(_ former: Campaign?, timeout: Duration) {
        guard let former, former.granted.count == 1, former.refused.isEmpty else { return }
        unanswered = former.unanswered + 1
        if unanswered >= Campaign.patience { requests.pause = timeout }
    }

    /// The suspected leader, unless it has voted: a peer that grants or refuses a vote is not dead.
    var silentSuspect: NodeID? {
        guard let suspectedLeader, !granted.contains(suspectedLeader),
            !refused.contains(suspectedLeader)
        else { return nil }
        return suspectedLeader
    }

    enum VoteResult: Hashable, Sendable { case pending, won, lost }

    /// Counts a vote that arrived `span` after the request; a voter may change a refusal into a
    /// grant, but not a grant into a refusal.
    mutating func count(_ isGranted: Bool, from voter: NodeID, after span: Duration) {
        slowestReply = max(slowestReply, span)
        if isGranted {
            granted.insert(voter)
            refused.remove(voter)
        } else if !granted.contains(voter) {
            refused.insert(voter)
        }
    }

    /// Forgets a voter's grant, so that its next reply counts, whatever it is.
    mutating func reopen(_ voter: NodeID) { granted.remove(voter) }

    /// "A candidate wins an election if it receives votes from a majority of the servers in the
    /// full cluster" (§5.2); it has lost as soon as a majority is out of reach.
    func result(in membership: Membership) -> VoteResult {
        if membership.isQuorum(where: granted.contains) { return .won }
        let suspect = silentSuspect
        return membership.isQuorum { !refused.contains($0) && $0 != suspect } ? .pending : .lost
    }
}
