package import Raft

/// A moment in one leader's term, which orders what leaders have said without comparing two clocks.
package struct LeaderTime: Hashable, Comparable, Sendable {
    package let term: Term
    /// The sequence number of the leader's requests, which counts microseconds and wraps at 2⁵³.
    private let sequence: UInt64

    package init(_ term: Term, sequence: UInt64) {
        self.term = term
        self.sequence = sequence
    }

    /// Returns the time between two moments of one term.
    package static func - (later: Self, earlier: Self) -> Duration {
        .microseconds(Int64(bitPattern: (later.sequence &- earlier.sequence) << 11) >> 11)
    }

    package static func < (one: Self, other: Self) -> Bool {
        one.term == other.term ? one - other < .zero : one.term < other.term
    }
}

/// The latest that a peer has heard from any leader about whether the service is up.
package struct Availability: Hashable, Sendable {
    package var leader: NodeID
    /// When the leader said so, and how long ago that was.
    package var time: LeaderTime
    package var age = Duration.zero
    /// The outage with its length at that time, or `nil` if the service was up.
    package var outage: Outage?
    /// Whether no peer is known to have kept running since then.
    package var wereAllPeersDown = false

    package init(_ outage: Outage?, from leader: NodeID, at time: LeaderTime) {
        self.outage = outage
        self.leader = leader
        self.time = time
    }
}

/// The field `service`, which travels beside a Raft message, and which the Raft node never sees.
package struct AvailabilityUpdate: Hashable, Sendable {
    package var availability: Availability
    package var latestRecord: OutageRecord?
    /// The sender's wall clock.
    package let date: Duration

    package init(_ availability: Availability, date: Duration) {
        self.availability = availability
        self.date = date
    }
}

extension LeaderTime: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(try fields.number("term"), sequence: try fields.number("at"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(term, "term")
        try fields.write(sequence, "at")
    }
}

extension AvailabilityUpdate: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        availability = Availability(
            try fields.objectIfPresent("down"), from: try fields.number("leader"),
            at: try LeaderTime(fields))
        availability.age = try fields.boundedMilliseconds("ago")
        availability.wereAllPeersDown = try fields.flagIfPresent("allDown")
        latestRecord = try fields.objectIfPresent("latest")
        date = try fields.boundedMilliseconds("now")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(availability.leader, "leader")
        try availability.time.write(to: &fields)
        try fields.write(availability.age, "ago")
        try fields.write(date, "now")
        fields.writeIfSet(availability.wereAllPeersDown, "allDown")
        if let outage = availability.outage { try fields.write(outage, "down") }
        if let latestRecord { try fields.write(latestRecord, "latest") }
    }
}
