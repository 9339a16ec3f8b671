/// An event inside a peer, in the words of logs, traces, tests and documentation.
public enum Observation: Hashable, Sendable, CustomStringConvertible {
    /// An empty peer learned that the cluster is new, so it may vote.
    case bootstrapped
    /// A peer with an empty disk learned above which term it may vote.
    case votingRightsRecovered(above: Term)
    /// The leader's heartbeat is late, so the peer probes the leader.
    case heartbeatLate(leader: NodeID)
    /// The leader answered, or its heartbeat came after all.
    case suspicionLifted(leader: NodeID)
    /// The leader seems to be gone.
    case leaderSuspected(NodeID, ElectionCause)
    /// The peer asks the others whether they would vote for it in this term.
    case preVoteStarted(Term, ElectionCause)
    case preVoteRefused(NodeID, Term, VoteRefusal)
    /// The peer stands for election.
    case electionStarted(Term, ElectionCause)
    /// The peer voted for another one.
    case voteGranted(NodeID, Term)
    case voteRefused(NodeID, Term, VoteRefusal)
    /// The peer lost its election.
    case electionLost(Term)
    /// The peer leads.
    case leadershipWon(Term, votes: Int, of: Int, ElectionCause)
    /// The peer no longer leads.
    case leadershipLost(Term, StepDownReason)
    /// The peer follows a leader, which was elected for this reason.
    case following(NodeID, Term, ElectionCause?)
    /// The peer saw a higher term.
    case termAdvanced(Term, by: NodeID)
    /// The leader told a follower to take over.
    case transferStarted(to: NodeID, Term)
    /// The peer was asked to hand over, and cannot.
    case transferRefused(TransferRefusal)
    /// A majority always answers too late to renew the lease, unless this timeout is configured.
    case leaseOutOfReach(roundTrip: Duration, timeoutToConfigure: ClosedRange<Duration>?)
    /// The peer cannot vote yet. It needs an answer from all others, and these have not answered.
    case votingRightsAwaited([NodeID])
    /// The operator vouched that this peer has forgotten no promise, so it may vote.
    case votingRightsVouched
    /// Entries up to this index are committed.
    case committed(LogIndex)
    /// A peer claims to be a second leader of the term, or contradicts committed entries.
    case contradicted(by: NodeID, Term)
}

extension Observation {
    /// The kinds of observations, by their names in logs, recordings and programs.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case bootstrapped, votingRightsRecovered, votingRightsAwaited, votingRightsVouched
        case heartbeatLate, suspicionLifted, leaderSuspected
        case preVoteStarted, preVoteRefused
        case electionStarted, voteGranted, voteRefused, electionLost
        case leadershipWon, leadershipLost, following, termAdvanced
        case transferStarted, transferRefused
        case leaseOutOfReach, committed, contradicted
    }

    /// The log line about an observation.
    private struct Account {
        let kind: Kind
        let level: LogLevel
        let fields: () -> [LogField]
        let words: () -> String

        init(
            _ level: LogLevel, _ kind: Kind, _ words: @autoclosure @escaping () -> String,
            _ fields: @autoclosure @escaping () -> [LogField] = []
        ) {
            self.kind = kind
            self.level = level
            self.words = words
            self.fields = fields
        }
    }

    private var account: Account {
        switch self {
        case .bootstrapped: Account(.info, .bootstrapped, "the cluster is new; may vote")
        case .votingRightsRecovered(let term):
            Account(
                .info, .votingRightsRecovered,
                "heard from every other peer; may now vote in terms above \(term)", [.term(term)])
        case .votingRightsAwaited(let peers):
            Account(
                .warning, .votingRightsAwaited,
                "cannot vote: waits for peer\(peers.count == 1 ? "" : "s") \(peers.listed)",
                [.text("others", peers.listed)])
        case .votingRightsVouched:
            Account(
                .info, .votingRightsVouched, "may vote, because the operator vouches for this peer")
        case .heartbeatLate(let leader):
            Account(
                .debug, .heartbeatLate, "no heartbeat from leader \(leader) in time; probes it",
                [.leader(leader)])
        case .suspicionLifted(let leader):
            Account(.info, .suspicionLifted, "leader \(leader) is heard again", [.leader(leader)])
        case .leaderSuspected(let leader, let cause):
            Account(
                .info, .leaderSuspected, "suspects leader \(leader): \(cause)",
                [.leader(leader), .reason(cause.rawValue)])
        case .preVoteStarted(let term, let cause):
            Account(
                .debug, .preVoteStarted, "asks if it could win term \(term), because \(cause)",
                [.term(term), .reason(cause.rawValue)])
        case .preVoteRefused(let peer, let term, let refusal):
            Account(
                .debug, .preVoteRefused,
                "refuses peer \(peer) a pre-vote for term \(term): \(refusal)",
                [.term(term), .other(peer), .reason(refusal.kind.rawValue)])
        case .electionStarted(let term, let cause):
            Account(
                .info, .electionStarted, "stands for election in term \(term), because \(cause)",
                [.term(term), .reason(cause.rawValue)])
        case .voteGranted(let peer, let term):
            Account(
                .info, .voteGranted, "votes for peer \(peer) in term \(term)",
                [.term(term), .other(peer)])
        case .voteRefused(let peer, let term, let refusal):
            Account(
                .info, .voteRefused, "refuses peer \(peer) its vote in term \(term): \(refusal)",
                [.term(term), .other(peer), .reason(refusal.kind.rawValue)])
        case .electionLost(let term):
            Account(.info, .electionLost, "lost the election for term \(term)", [.term(term)])
        case .leadershipWon(let term, let votes, let peers, let cause):
            Account(
                .info, .leadershipWon,
                "leads term \(term) with \(votes) of \(peers) votes, because \(cause)",
                [.term(term), .number("votes", UInt64(votes)), .reason(cause.rawValue)])
        case .leadershipLost(let term, let reason):
            Account(
                .info, .leadershipLost, "no longer leads term \(term): \(reason)",
                [.term(term), .reason(reason.kind.rawValue)])
        case .following(let leader, let term, let cause):
            Account(
                .info, .following,
                "follows peer \(leader), the leader of term \(term)"
                    + (cause.map { ", elected because \($0)" } ?? ""),
                [.term(term), .leader(leader)] + (cause.map { [.reason($0.rawValue)] } ?? []))
        case .termAdvanced(let term, let peer):
            Account(
                .debug, .termAdvanced, "learns of term \(term) from peer \(peer)",
                [.term(term), .other(peer)])
        case .transferStarted(let peer, let term):
            Account(
                .info, .transferStarted, "hands term \(term) over to peer \(peer)",
                [.term(term), .other(peer)])
        case .transferRefused(let refusal):
            Account(
                .info, .transferRefused, "cannot hand over: \(refusal)",
                [.reason(refusal.kind.rawValue)])
        case .leaseOutOfReach(let roundTrip, let timeout):
            Account(
                .warning, .leaseOutOfReach,
                "cannot renew its lease in time: a majority takes "
                    + "\(roundTrip.milliseconds) ms to answer; \(Self.advice(timeout))",
                [.span("roundTrip", roundTrip)]
                    + (timeout.map { [.span("electionTimeout", $0.lowerBound)] } ?? []))
        case .committed(let index):
            Account(
                .debug, .committed, "entries up to \(index) are committed",
                [.number("index", index.number)])
        case .contradicted(let peer, let term):
            Account(
                .warning, .contradicted,
                "ignores peer \(peer), which contradicts what was decided in term \(term): "
                    + "a data directory was rolled back to a snapshot or a backup, two processes run "
                    + "under one id, or somebody forges datagrams",
                [.term(term), .other(peer)])
        }
    }

    /// The kind of observation.
    public var kind: Kind { account.kind }

    /// Its name in logs, recordings and programs.
    public var name: String { kind.rawValue }

    /// The severity.
    public var level: LogLevel { account.level }

    /// Whether it appears only in a debug log.
    public var isDetail: Bool { level == .debug }

    /// Whether the leader changed, as far as this peer knows.
    public var isAboutLeadership: Bool {
        switch self {
        case .leadershipWon, .leadershipLost, .following: true
        default: false
        }
    }

    /// The stages of this peer's own elections, for counters.
    package enum ElectionOutcome: String, Hashable, Sendable, CaseIterable {
        case started, won, lost
    }

    /// The stage of this peer's own election, if the observation is about one.
    package var election: ElectionOutcome? {
        switch self {
        case .electionStarted: .started
        case .leadershipWon: .won
        case .electionLost: .lost
        default: nil
        }
    }

    /// The fields of its log line, for programs.
    public var fields: [LogField] { account.fields() }

    /// The text of its log line.
    public var description: String { account.words() }

    /// Advice for a timing that the round trips do not fit.
    public static func advice(_ timeout: ClosedRange<Duration>?) -> String {
        guard let timeout else { return "no timing fits that: bring the peers nearer together" }
        return "in cluster.json, set \"electionTimeoutMilliseconds\": "
            + "[\(timeout.lowerBound.milliseconds), \(timeout.upperBound.milliseconds)]"
    }
}
