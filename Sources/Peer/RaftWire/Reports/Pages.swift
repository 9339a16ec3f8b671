package import Raft

/// A change of leader that a peer remembers.
package struct LeaderChange: Hashable, Sendable {
    /// The number of the change; the first one since the peer's start is 1.
    package var number: UInt64

    /// The term of the change.
    package var term: Term

    /// The new leader; `nil` if there is none.
    package var leader: NodeID?

    /// The cause in one word; `nil` if the peer does not know it.
    package var cause: String?

    /// The change in words.
    package var text: String

    /// How long ago the change was, in whole milliseconds: the clocks of two hosts may disagree.
    package var age: Duration

    /// How long ago the leader first started its command in this leadership; only the leader knows.
    package var commandAge: Duration?

    /// The last gaps in the service under this leadership, oldest first; only the leader knows.
    package var gaps: [ServiceGap] = []

    /// Whether the leader already led when this peer started, so that the peer does not know when
    /// the leadership began.
    package var beganEarlier: Bool

    package init(
        number: UInt64, term: Term, leader: NodeID?, cause: String? = nil, text: String,
        age: Duration, commandAge: Duration? = nil, beganEarlier: Bool = false
    ) {
        self.number = number
        self.term = term
        self.leader = leader
        self.cause = cause
        self.text = text
        self.age = age
        self.commandAge = commandAge
        self.beganEarlier = beganEarlier
    }
}

/// A page of changes of leader, as many as fit into a datagram: the reply to History.
package struct LeaderChangePage: Hashable, Sendable {
    /// The changes, oldest first.
    package var changes: [LeaderChange]

    /// Whether there are later changes; to get them, ask with the number of the last change here.
    package var hasMore: Bool

    package init(changes: [LeaderChange], hasMore: Bool) {
        self.changes = changes
        self.hasMore = hasMore
    }
}

extension LeaderChange: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            number: try fields.number("number"), term: try fields.number("term"),
            leader: try fields.numberOrNull("leader"),
            cause: try fields.textIfPresent("cause"),
            text: try fields.text("text"),
            age: try fields.milliseconds("agoMilliseconds"),
            commandAge: try fields.millisecondsIfPresent("commandAgoMilliseconds"),
            beganEarlier: try fields.flagIfPresent("beganEarlier"))
        if fields.contains("gaps") { gaps = try fields.list("gaps") }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(number, "number")
        try fields.write(term, "term")
        try fields.writeOrNull(leader, "leader")
        fields.writeIfPresent(cause, "cause")
        fields.write(text, "text")
        try fields.write(age, "agoMilliseconds")
        try fields.writeIfPresent(commandAge, "commandAgoMilliseconds")
        fields.writeIfSet(beganEarlier, "beganEarlier")
        if !gaps.isEmpty { try fields.write(gaps, "gaps") }
    }
}

extension RPC {
    static let leaderChanges = RPC(
        "History", Reply.leaderChanges, changesSomething: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .leaderChanges(after: try fields.number("after")) }
}

extension LeaderChangePage: Report {
    var nextPage: Query? { hasMore ? changes.last.map { .leaderChanges(after: $0.number) } : nil }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(changes: try fields.list("changes"), hasMore: try fields.flag("more"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(changes, "changes")
        fields.write(hasMore, "more")
    }
}

/// A page of a peer's counters in the Prometheus text format, as many lines as fit into a datagram:
/// the reply to Metrics.
package struct MetricsPage: Hashable, Sendable {
    /// Whole lines, each with its line feed.
    package var text: String

    /// Where the next page begins; `nil` on the last one.
    package var next: UInt64?

    package init(text: String, next: UInt64?) {
        self.text = text
        self.next = next
    }
}

extension RPC {
    static let metrics = RPC(
        "Metrics", Reply.metrics, changesSomething: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .metrics(after: try fields.number("after")) }
}

extension MetricsPage: Report {
    var nextPage: Query? { next.map { .metrics(after: $0) } }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(text: try fields.text("text"), next: try fields.numberIfPresent("next"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(text, "text")
        try fields.writeIfPresent(next, "next")
    }
}
