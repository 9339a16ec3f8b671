package import Raft

/// One entry in a peer's history of leader changes, as shown by `raftctl history`.
package struct LeaderChange: Hashable, Sendable {
    /// Why a leader has handed over although its service had not failed.
    package enum HandOverReason: String, Sendable {
        case requested, drained, priority, network
    }

    /// The sequence number of the change, counting from 1 since the peer started.
    package var number: UInt64

    /// The term in which the change happened.
    package var term: Term

    /// The new leader.
    ///
    /// It is `nil` if the change left the cluster without a leader.
    package var leader: NodeID?

    /// A single word that names the cause of the change.
    ///
    /// It is `nil` if the peer does not know the cause.
    package var cause: String?

    /// Whether the reason behind `cause` is that a leader could not reach a majority in time.
    package var hasLeaderGivenWay = false

    /// A human-readable description of the change.
    package var text: String

    /// How long ago the change happened, in whole milliseconds.
    ///
    /// This is a duration rather than a timestamp, because the clocks of two hosts may disagree.
    package var age: Duration

    /// Why the new leader later handed over, which only that leader knows.
    package var handOverReason: HandOverReason?

    /// Whether the reporting peer moves only floating addresses.
    package var isAddressOnly = false

    /// Whether the leader was elected before the reporting peer started, or while it was frozen.
    ///
    /// If so, the time of the election is unknown.
    package var beganEarlier: Bool

    package init(
        number: UInt64, term: Term, leader: NodeID?, cause: String? = nil, text: String,
        age: Duration, beganEarlier: Bool = false
    ) {
        self.number = number
        self.term = term
        self.leader = leader
        self.cause = cause
        self.text = text
        self.age = age
        self.beganEarlier = beganEarlier
    }
}

/// One page of the reply to History, with as many leader changes as fit into a datagram.
package struct LeaderChangePage: Hashable, Sendable {
    /// The changes, oldest first.
    package var changes: [LeaderChange]

    /// Whether more changes follow this page.
    ///
    /// To fetch them, send another query with the number of the last change on this page.
    package var hasMore: Bool

    /// Whether the client wants the outages next, and the peer records them.
    package var offersOutages = false

    package init(changes: [LeaderChange], hasMore: Bool) {
        self.changes = changes
        self.hasMore = hasMore
    }
}

extension LeaderChange: Report {
    static let blank = LeaderChange(number: 0, term: .zero, leader: nil, text: "", age: .zero)

    static let fields: [ReportField<Self>] = [
        .init("number", \.number, .required),
        .init("term", \.term, .required),
        .init("leader", \.leader, .required),
        .init("cause", \.cause),
        .init("gaveWay", \.hasLeaderGivenWay),
        .init("text", \.text, .required),
        .init("agoMilliseconds", \.age, .required),
        .init("beganEarlier", \.beganEarlier),
        .init("handOver", \.handOverReason),
        .init("onlyIPs", \.isAddressOnly),
    ]
}

extension LeaderChange.HandOverReason: FieldValue {}

extension RPC {
    static let leaderChanges = RPC(
        "History", Reply.leaderChanges, isPrivileged: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in
        .leaderChanges(
            after: try fields.number("after"), thenOutages: try fields.flagIfPresent("outages"))
    }
}

extension LeaderChangePage: ReplyBody {
    var nextPage: Query? {
        guard hasMore else { return offersOutages ? .outages(after: 0) : nil }
        return changes.last.map { .leaderChanges(after: $0.number, thenOutages: offersOutages) }
    }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(changes: try fields.list("changes"), hasMore: try fields.flag("more"))
        offersOutages = try fields.flagIfPresent("outages")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(changes, "changes")
        fields.write(hasMore, "more")
        fields.writeIfSet(offersOutages, "outages")
    }
}

/// One page of the reply to Metrics, with as many lines of the Prometheus text format as fit into a
/// datagram.
package struct MetricsPage: Hashable, Sendable {
    /// The metrics on this page, as complete lines that each end with a line feed.
    package var text: String

    /// The number of lines to skip when requesting the next page.
    ///
    /// It is `nil` on the last page.
    package var next: UInt64?

    package init(text: String, next: UInt64?) {
        self.text = text
        self.next = next
    }
}

extension RPC {
    static let metrics = RPC(
        "Metrics", Reply.metrics, isPrivileged: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .metrics(after: try fields.number("after")) }
}

extension MetricsPage: ReplyBody {
    var nextPage: Query? { next.map { .metrics(after: $0) } }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(text: try fields.text("text"), next: try fields.numberIfPresent("next"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(text, "text")
        try fields.writeIfPresent(next, "next")
    }
}
