/// One attempt to collect votes or pre-votes, from the first request until it is won or lost.
struct Campaign: Hashable, Sendable {
    var requests: RequestSchedule
    let cause: ElectionCause

    /// The random election timeout that started this campaign, or `nil` if something else did.
    ///
    /// Only the log reads it.
    var expiredTimeout: Duration?

    /// A former leader that seems to have failed, so that no vote is expected from it.
    ///
    /// It is `nil` if no leader is suspected.
    var suspectedLeader: NodeID?

    /// The peers that have granted their vote, including the candidate itself.
    ///
    /// This is a set because UDP may deliver a reply twice.
    private(set) var granted: Set<NodeID> = []

    /// The peers that have refused their vote.
    private(set) var refused: Set<NodeID> = []

    /// The longest time that any voter has taken to reply so far.
    var slowestReply = Duration.zero

    /// The number of campaigns in a row, just before this one, that no peer answered.
    var unansweredCampaigns = 0

    /// The number of campaigns without any reply after which the peer assumes that it is cut off,
    /// and sends fewer requests.
    private static let maxUnansweredCampaigns = 8

    /// Whether this is a pre-vote that has been won, but gives the leader or a rival time to speak.
    var isDelayed = false

    init(at now: Instant, cause: ElectionCause, suspectedLeader: NodeID?, of candidate: NodeID) {
        requests = RequestSchedule(at: now)
        if cause == .firstStart { requests.backoff = RequestSchedule.startupBackoff }
        self.cause = cause
        self.suspectedLeader = suspectedLeader
        granted = [candidate]
    }

    /// Sends requests less often once several campaigns in a row have gone unanswered.
    ///
    /// This peer is then probably cut off, and one request per election `timeout` is enough. When
    /// another peer becomes reachable again, it either answers that request or starts an election
    /// itself. `previous` is the campaign before this one.
    mutating func backOffIfUnanswered(_ previous: Campaign?, timeout: Duration) {
        guard let previous, previous.granted.count == 1, previous.refused.isEmpty else { return }
        unansweredCampaigns = previous.unansweredCampaigns + 1
        if unansweredCampaigns >= Campaign.maxUnansweredCampaigns { requests.backoff = timeout }
    }

    /// The former leader that is suspected to have failed, or `nil` if there is none.
    ///
    /// It is also `nil` once that peer has replied in this campaign, because any reply shows that
    /// it is alive.
    var silentSuspectedLeader: NodeID? {
        guard let suspectedLeader, !granted.contains(suspectedLeader),
            !refused.contains(suspectedLeader)
        else { return nil }
        return suspectedLeader
    }

    enum VoteResult: Hashable, Sendable { case pending, won, lost }

    /// Records a voter's reply, which arrived `roundTrip` after the request was sent.
    ///
    /// A later grant replaces a refusal, but a later refusal does not replace a grant.
    mutating func recordVote(_ isGranted: Bool, from voter: NodeID, after roundTrip: Duration) {
        slowestReply = max(slowestReply, roundTrip)
        if isGranted {
            granted.insert(voter)
            refused.remove(voter)
        } else if !granted.contains(voter) {
            refused.insert(voter)
        }
    }

    /// Forgets a voter's grant, so that the voter's next reply counts even if it is a refusal.
    mutating func discardGrant(_ voter: NodeID) { granted.remove(voter) }
}
