/// Something that happened inside a peer, which the peer reports for use in logs, traces and tests.
public enum Observation: Hashable, Sendable, CustomStringConvertible {
    /// The peer started with an empty disk and has learned that the cluster is new, so it may vote.
    case bootstrapped
    /// The peer started with an empty disk and has learned that it may vote in terms above the
    /// given one.
    case votingRightsRecovered(above: Term)
    /// The leader's heartbeat is late, so the peer probes the leader.
    case heartbeatLate(leader: NodeID)
    /// The suspected leader has answered a probe or sent a heartbeat, so the peer trusts it again.
    case suspicionLifted(leader: NodeID)
    /// The peer suspects that its leader has failed, for the given reason.
    case leaderSuspected(NodeID, ElectionCause)
    /// The peer has begun to ask the other peers whether they would vote for it in the given term.
    case preVoteStarted(Term, ElectionCause)
    /// The peer has refused a candidate's request for a pre-vote.
    case preVoteRefused(NodeID, Term, VoteRefusal)
    /// The peer has become a candidate in the given term.
    case electionStarted(Term, ElectionCause)
    /// The peer has voted for another peer in the given term.
    case voteGranted(NodeID, Term)
    /// The peer has refused a candidate's request for a vote.
    case voteRefused(NodeID, Term, VoteRefusal)
    /// The peer has lost its election in the given term.
    case electionLost(Term)
    /// The peer has won its election and is now the leader.
    case leadershipWon(Term, votes: Int, of: Int, ElectionCause)
    /// The peer has stepped down as the leader of the given term.
    case leadershipLost(Term, StepDownReason)
    /// The peer has begun to follow a leader.
    ///
    /// The cause says why that leader was elected, and is `nil` if the leader did not say.
    case following(NodeID, Term, ElectionCause?)
    /// The peer has adopted a higher term from another peer's message.
    case termAdvanced(Term, by: NodeID)
    /// The leader has begun to transfer its leadership to the given follower.
    case transferStarted(to: NodeID, Term)
    /// The peer was asked to transfer the leadership, but cannot do so.
    case transferRefused(TransferRefusal)
    /// A majority repeatedly replies too late for the leader to renew its lease in time.
    ///
    /// `timeoutToConfigure` is an election timeout that would be long enough. It is `nil` if no
    /// allowed timeout is long enough.
    case leaseOutOfReach(roundTrip: Duration, timeoutToConfigure: ClosedRange<Duration>?)
    /// The peer cannot vote until every other peer has replied to it, and the given peers have not
    /// replied yet.
    case votingRightsAwaited([NodeID])
    /// The operator has guaranteed that this peer has not forgotten any vote or acknowledgement, so
    /// the peer may vote.
    case votingRightsVouched
    /// The entries up to the given index are now committed.
    case committed(LogIndex)
    /// Another peer claims to be a second leader of the term, or has sent entries that conflict
    /// with committed ones.
    case contradicted(by: NodeID, Term)
}

extension Observation {
    /// The kind of an observation, whose raw value names it in logs, recordings and JSON output.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case bootstrapped, votingRightsRecovered, votingRightsAwaited, votingRightsVouched
        case heartbeatLate, suspicionLifted, leaderSuspected
        case preVoteStarted, preVoteRefused
        case electionStarted, voteGranted, voteRefused, electionLost
        case leadershipWon, leadershipLost, following, termAdvanced
        case transferStarted, transferRefused
        case leaseOutOfReach, committed, contradicted
    }

    /// The parts of the log line that describes an observation.
    ///
    /// The message and the fields are computed only when they are needed.
    private struct LogLineParts {
        let kind: Kind
        let level: LogLevel
        let fields: () -> [LogField]
        let message: () -> String

        init(
            _ level: LogLevel, _ kind: Kind, _ message: @autoclosure @escaping () -> String,
            _ fields: @autoclosure @escaping () -> [LogField] = []
        ) {
            self.kind = kind
            self.level = level
            self.message = message
            self.fields = fields
        }
    }

    private var logDescription: LogLineParts {
        switch self {
        case .bootstrapped: LogLineParts(.info, .bootstrapped, "the cluster is new; may vote")
        case .votingRightsRecovered(let term):
            LogLineParts(
                .info, .votingRightsRecovered,
                "heard from every other peer; may now vote in terms above \(term)", [.term(term)])
        case .votingRightsAwaited(let peers):
            LogLineParts(
                .warning, .votingRightsAwaited,
                "cannot vote: waits for peer\(peers.count == 1 ? "" : "s") \(peers.commaSeparated)",
                [.text("others", peers.commaSeparated)])
        case .votingRightsVouched:
            LogLineParts(
                .info, .votingRightsVouched, "may vote, because the operator vouches for this peer")
        case .heartbeatLate(let leader):
            LogLineParts(
                .debug, .heartbeatLate, "no heartbeat from leader \(leader) in time; probes it",
                [.leader(leader)])
        case .suspicionLifted(let leader):
            LogLineParts(
                .info, .suspicionLifted, "leader \(leader) is heard again", [.leader(leader)])
        case .leaderSuspected(let leader, let cause):
            LogLineParts(
                .info, .leaderSuspected,
                "suspects leader \(leader): \(cause.description(naming: "the leader"))",
                [.leader(leader), .reason(cause.rawValue)])
        case .preVoteStarted(let term, let cause):
            LogLineParts(
                .debug, .preVoteStarted, "asks if it could win term \(term), because \(cause)",
                [.term(term), .reason(cause.rawValue)])
        case .preVoteRefused(let peer, let term, let refusal):
            LogLineParts(
                .debug, .preVoteRefused,
                "refuses peer \(peer) a pre-vote for term \(term): \(refusal)",
                [.term(term), .otherPeer(peer), .reason(refusal.kind.rawValue)])
        case .electionStarted(let term, let cause):
            LogLineParts(
                .info, .electionStarted, "starts an election in term \(term), because \(cause)",
                [.term(term), .reason(cause.rawValue)])
        case .voteGranted(let peer, let term):
            LogLineParts(
                .info, .voteGranted, "votes for peer \(peer) in term \(term)",
                [.term(term), .otherPeer(peer)])
        case .voteRefused(let peer, let term, let refusal):
            LogLineParts(
                .info, .voteRefused, "refuses peer \(peer) its vote in term \(term): \(refusal)",
                [.term(term), .otherPeer(peer), .reason(refusal.kind.rawValue)])
        case .electionLost(let term):
            LogLineParts(
                .info, .electionLost, "lost the election for term \(term)", [.term(term)])
        case .leadershipWon(let term, let votes, let peers, let cause):
            LogLineParts(
                .info, .leadershipWon,
                "leads term \(term) with \(votes) of \(peers) votes, because \(cause)",
                [.term(term), .number("votes", UInt64(votes)), .reason(cause.rawValue)])
        case .leadershipLost(let term, let reason):
            LogLineParts(
                .info, .leadershipLost, "no longer leads term \(term): \(reason)",
                [.term(term), .reason(reason.kind.rawValue)])
        case .following(let leader, let term, let cause):
            LogLineParts(
                .info, .following,
                "follows peer \(leader), the leader of term \(term)"
                    + (cause.map { ", elected because \($0)" } ?? ""),
                [.term(term), .leader(leader)] + (cause.map { [.reason($0.rawValue)] } ?? []))
        case .termAdvanced(let term, let peer):
            LogLineParts(
                .debug, .termAdvanced, "learns of term \(term) from peer \(peer)",
                [.term(term), .otherPeer(peer)])
        case .transferStarted(let peer, let term):
            LogLineParts(
                .info, .transferStarted, "hands term \(term) over to peer \(peer)",
                [.term(term), .otherPeer(peer)])
        case .transferRefused(let refusal):
            LogLineParts(
                .info, .transferRefused, "cannot hand over: \(refusal)",
                [.reason(refusal.kind.rawValue)])
        case .leaseOutOfReach(let roundTrip, let timeout):
            LogLineParts(
                .warning, .leaseOutOfReach,
                "cannot renew its lease in time: a majority takes "
                    + "\(roundTrip.milliseconds) ms to answer; \(Self.advice(timeout))",
                [.duration("roundTrip", roundTrip)]
                    + (timeout.map { [.duration("electionTimeout", $0.lowerBound)] } ?? []))
        case .committed(let index):
            LogLineParts(
                .debug, .committed, "entries up to \(index) are committed",
                [.number("index", index.number)])
        case .contradicted(let peer, let term):
            LogLineParts(
                .warning, .contradicted,
                "ignores peer \(peer), which contradicts what was decided in term \(term): "
                    + "a data directory was rolled back to a snapshot or a backup, two processes run "
                    + "under one id, or somebody forges datagrams",
                [.term(term), .otherPeer(peer)])
        }
    }

    /// The kind of this observation, without its associated values.
    public var kind: Kind { logDescription.kind }

    /// The name of this observation in logs, recordings and JSON output.
    public var name: String { kind.rawValue }

    /// The severity at which this observation is logged.
    public var level: LogLevel { logDescription.level }

    /// Whether this observation is logged only at the debug level.
    public var isDetail: Bool { level == .debug }

    /// Whether this observation reports that the peer has won or lost the leadership, or has found
    /// a new leader.
    public var isAboutLeadership: Bool {
        switch self {
        case .leadershipWon, .leadershipLost, .following: true
        default: false
        }
    }

    /// A stage of an election in which this peer is the candidate, as counted in the metrics.
    package enum ElectionStage: String, Hashable, Sendable, CaseIterable {
        case started, won, lost
    }

    /// The stage of this peer's own election that the observation reports, or `nil` if it reports
    /// something else.
    package var electionStage: ElectionStage? {
        switch self {
        case .electionStarted: .started
        case .leadershipWon: .won
        case .electionLost: .lost
        default: nil
        }
    }

    /// The machine-readable fields of this observation's log line.
    public var fields: [LogField] { logDescription.fields() }

    /// The human-readable message of this observation's log line.
    public var description: String { logDescription.message() }

    /// Returns advice for an operator whose network is too slow for the configured election
    /// timeout.
    ///
    /// `timeout` is the election timeout to recommend. Pass `nil` if no allowed timeout is long
    /// enough.
    public static func advice(_ timeout: ClosedRange<Duration>?) -> String {
        guard let timeout else {
            return "no election timeout is long enough for that: bring the peers closer together"
        }
        return "in cluster.json, set \"electionTimeoutMilliseconds\": "
            + "[\(timeout.lowerBound.milliseconds), \(timeout.upperBound.milliseconds)]"
    }
}
