internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Finds the changes of leader in successive views of the cluster.
struct Watcher {
    /// How long there has to be no agreed leader before that is reported.
    ///
    /// While a leadership moves, the peers' answers are from different moments, and disagree for a
    /// short time.
    private static let patience = Duration.milliseconds(50)

    /// The shortest leaderless gap to report; a shorter one can be an artefact of polling.
    private static let blink = Duration.milliseconds(10)

    /// How long the peers may take to answer for the first time.
    private let firstPatience: Duration

    private var last: Leadership?
    /// When the agreed leader was lost, and whether that was reported; `nil` while there is one.
    private var lost: (at: Instant, isReported: Bool)?

    /// Starts to watch; the peers have this long to answer for the first time.
    init(from now: Instant, patience: Duration) {
        firstPatience = patience
        lost = (now, false)
    }

    var hasLostLeader: Bool { lost != nil }

    /// The change that this view shows, if it shows one.
    mutating func look(at view: ClusterView, _ now: Instant) -> LeaderChangeNotice? {
        guard let leadership = view.agreement.leadership else { return miss(view, now) }
        defer {
            last = leadership
            lost = nil
        }
        guard leadership != last || lost?.isReported == true else { return nil }
        let gap =
            last == nil ? nil : lost.map { now - $0.at }.flatMap { $0 < Self.blink ? nil : $0 }
        return LeaderChangeNotice(
            leadership: leadership, address: view.address(of: leadership.leader),
            cause: view.report(of: leadership.leader)?.cause, gap: gap)
    }

    private mutating func miss(_ view: ClusterView, _ now: Instant) -> LeaderChangeNotice? {
        let since = lost ?? (now, false)
        lost = since
        guard let deadline, now >= deadline else { return nil }
        lost = (since.at, true)
        return LeaderChangeNotice(lost: last, verdict: view.verdict.description)
    }

    /// When to look again even if nothing comes in; `nil` if there is nothing to wait for.
    var deadline: Instant? {
        guard let lost, !lost.isReported else { return nil }
        return lost.at + (last == nil ? firstPatience : Self.patience)
    }
}

/// A change of leader as it is reported.
struct LeaderChangeNotice: Equatable {
    /// The new leader; `nil` if there is none.
    let leader: NodeID?
    let address: PeerAddress?
    /// The term of the change; `nil` if there was no leader yet.
    let term: Term?
    /// The reason, in one word.
    let cause: String?
    /// The change in words.
    let text: String

    init(leadership: Leadership, address: PeerAddress?, cause: String?, gap: Duration?) {
        leader = leadership.leader
        term = leadership.term
        self.address = address
        self.cause = cause
        let reason = cause.map { ": \($0.causeInWords)" } ?? ""
        let wait = gap.map { "; no leader was seen for \($0.inWords)" } ?? ""
        text = "\(leadership)\(reason)\(wait)"
    }

    init(lost leadership: Leadership?, verdict: String) {
        leader = nil
        address = nil
        term = leadership?.term
        cause = nil
        text = verdict
    }

    /// One line for people.
    func line(at time: String) -> String { "\(time) \(text)" }

    /// One line for programs, with its line feed.
    func json(at time: String) -> String {
        JSONWriter.line { json in
            json.write(time, "time")
            json.write(leader?.number, "leader")
            json.write(address?.description, "address")
            json.write(term?.number, "term")
            json.write(cause, "cause")
            json.write(text, "text")
        }
    }
}
