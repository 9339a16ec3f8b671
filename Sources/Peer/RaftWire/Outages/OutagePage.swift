/// One page of the reply to Outages.
package struct OutagePage: Hashable, Sendable {
    /// The finished outages, newest first, so that a client in a hurry misses only old ones.
    package var records: [OutageRecord] = []
    /// How many records to skip for the next page, or `nil` on the last page.
    package var next: UInt64?
    package var clusterID: UInt64?
    /// Whether the peer is part of another program than `raftd`.
    package var isLibrary = false
    /// The peer's wall clock.
    package let date: Duration

    /// The outage that lasts now, as far as the peer knows.
    ///
    /// Only the first page has it.
    package var current: OutageRecord?
    /// Whether the service has started, so that its first check may still end `current` in the past.
    package var awaitsFirstCheck = false
    /// The last time at which the peer has heard of any leader.
    package let time: LeaderTime

    package init(date: Duration, time: LeaderTime) {
        self.date = date
        self.time = time
    }
}

extension RPC {
    static let outages = RPC(
        "Outages", Reply.outages, isPrivileged: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .outages(after: try fields.number("after")) }
}

extension OutagePage: ReplyBody {
    var nextPage: Query? { next.map { .outages(after: $0) } }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(date: try fields.boundedMilliseconds("now"), time: try LeaderTime(fields))
        records = try fields.list("outages")
        next = try fields.numberIfPresent("next")
        clusterID = try fields.numberIfPresent("history")
        isLibrary = try fields.flagIfPresent("library")
        current = try fields.objectIfPresent("current")
        awaitsFirstCheck = try fields.flagIfPresent("unchecked")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(date, "now")
        try time.write(to: &fields)
        try fields.writeIfPresent(clusterID, "history")
        fields.writeIfSet(isLibrary, "library")
        if let current { try fields.write(current, "current") }
        fields.writeIfSet(awaitsFirstCheck, "unchecked")
        try fields.write(records, "outages")
        try fields.writeIfPresent(next, "next")
    }
}
