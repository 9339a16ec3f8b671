internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Detects leader changes in successive views of the cluster, for `raftctl watch`.
///
/// Suppose that leadership moves from peer 1 to peer 2. For a few milliseconds, some of the replies
/// in a view still name peer 1, so there may be no majority for either. Reporting that at once
/// would print a false outage. So the loss of the leader is reported only if it lasts for
/// `leaderLossDelay`.
struct LeaderChangeDetector {
    /// How long the cluster must be without an agreed leader before the loss is reported.
    ///
    /// During a hand-over, the peers' replies date from different moments, so they disagree for a
    /// short time.
    private static let leaderLossDelay = Duration.milliseconds(50)

    /// The shortest time without a leader that is mentioned when a new leader is reported.
    ///
    /// A shorter gap may be an artefact of polling.
    private static let shortestReportedGap = Duration.milliseconds(10)

    /// How long to wait for the first agreed leader before reporting that there is none.
    private let initialTimeout: Duration

    /// The most recent leader that a majority agreed on, or `nil` if none has been seen yet.
    private var lastLeader: LeaderAndTerm?
    /// When the cluster lost its leader, and whether the loss has been reported.
    ///
    /// It is `nil` while the peers agree on a leader.
    private var leaderLoss: (at: Instant, isReported: Bool)?

    /// Creates a detector that gives the peers `initialTimeout` to name their first leader.
    init(from now: Instant, initialTimeout: Duration) {
        self.initialTimeout = initialTimeout
        leaderLoss = (now, false)
    }

    var hasLostLeader: Bool { leaderLoss != nil }

    /// Records a new view of the cluster, and returns the leader change that it shows, if any.
    mutating func detectChange(in view: ClusterView, at now: Instant) -> LeaderChangeNotice? {
        guard let agreedLeader = view.agreement.agreedLeader else {
            return handleLeaderlessView(view, at: now)
        }
        defer {
            lastLeader = agreedLeader
            leaderLoss = nil
        }
        guard agreedLeader != lastLeader || leaderLoss?.isReported == true else { return nil }
        var gap: Duration?
        if lastLeader != nil, let leaderLoss, now - leaderLoss.at >= Self.shortestReportedGap {
            gap = now - leaderLoss.at
        }
        let report = view.report(of: agreedLeader.leader)
        return LeaderChangeNotice(
            leadership: agreedLeader, address: view.address(of: agreedLeader.leader),
            cause: report?.cause, hasLeaderGivenWay: report?.hasLeaderGivenWay == true, gap: gap)
    }

    /// Records a view without an agreed leader, and returns a notice once that state has lasted
    /// long enough.
    private mutating func handleLeaderlessView(_ view: ClusterView, at now: Instant)
        -> LeaderChangeNotice?
    {
        let since = leaderLoss ?? (now, false)
        leaderLoss = since
        guard let deadline, now >= deadline else { return nil }
        leaderLoss = (since.at, true)
        return LeaderChangeNotice(lost: lastLeader, verdict: view.verdict.description)
    }

    /// The time at which to call `detectChange(in:at:)` again even if no reply arrives.
    ///
    /// It is `nil` unless the loss of the leader is waiting to be reported.
    var deadline: Instant? {
        guard let leaderLoss, !leaderLoss.isReported else { return nil }
        return leaderLoss.at + (lastLeader == nil ? initialTimeout : Self.leaderLossDelay)
    }
}

/// A leader change as `raftctl watch` prints it, which is either a new leader or the loss of the
/// leader.
struct LeaderChangeNotice: Equatable {
    /// The new leader, or `nil` if the cluster has lost its leader.
    let leader: NodeID?
    let address: PeerAddress?
    /// The term of the new leader, or of the leader that was lost.
    ///
    /// It is `nil` if no leader has been seen yet.
    let term: Term?
    /// The one-word code for why the new leader was elected, or `nil` if it is not known.
    let cause: String?
    /// The description of the change for people.
    let text: String

    /// Creates the notice for a new leader.
    ///
    /// `gap` is how long no leader was seen beforehand, or `nil` if that is not worth mentioning.
    init(
        leadership: LeaderAndTerm, address: PeerAddress?, cause: String?,
        hasLeaderGivenWay: Bool = false, gap: Duration?
    ) {
        leader = leadership.leader
        term = leadership.term
        self.address = address
        self.cause = cause
        let why = hasLeaderGivenWay ? LeaseRelease.explanation : cause?.leaderChangeCauseDescription
        let reason = why.map { ": \($0)" } ?? ""
        let wait = gap.map { "; no leader was seen for \($0.inWords)" } ?? ""
        text = "\(leadership)\(reason)\(wait)"
    }

    /// Creates the notice for the loss of the leader, with the cluster's health verdict as its
    /// text.
    init(lost leadership: LeaderAndTerm?, verdict: String) {
        leader = nil
        address = nil
        term = leadership?.term
        cause = nil
        text = verdict
    }

    /// Returns the change as a line of text that begins with the given timestamp.
    func line(at time: String) -> String { "\(time) \(text)" }

    /// Returns the change as a JSON object on one line, including the trailing line feed.
    func json(at time: String) -> String {
        JSONWriter.objectLine { json in
            json.write(time, "time")
            json.write(leader?.number, "leader")
            json.write(address?.description, "address")
            json.write(term?.number, "term")
            json.write(cause, "cause")
            json.write(text, "text")
        }
    }
}
