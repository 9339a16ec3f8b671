package import Raft

/// An outage with its date, and with the leadership under which it has ended.
///
/// A date is a time since 1970 on the wall clock of the machine that has the record.
package struct OutageRecord: Hashable, Sendable {
    package var outage: Outage
    package var startDate: Duration
    package let term: Term
    package let leader: NodeID
    package var electionDate: Duration
    package var electionCause: ElectionCause?

    /// How many later outages were folded into this one, whose length is then the sum.
    package var repeats: UInt64 = 0
    /// How long the service was up between those outages.
    package var timeBetweenRepeats = Duration.zero

    /// The addresses that the `namedPeers` had, because another machine may get the same id.
    package var addresses: [NodeID: String] = [:]

    /// The limit for one address, with which any record still fits into a datagram.
    package static let maximumAddressBytes = 64

    package init(_ outage: Outage, endDate: Duration, term: Term, leader: NodeID) {
        self.outage = outage
        self.term = term
        self.leader = leader
        startDate = endDate - (outage.knownLength ?? .zero)
        electionDate = endDate
    }

    package var endDate: Duration { startDate + (outage.knownLength ?? .zero) + timeBetweenRepeats }

    package var namedPeers: [NodeID] {
        Set([leader, outage.reason.peer, outage.laterFailure?.peer].compactMap(\.self)).sorted()
    }

    package func host(of peer: NodeID) -> String? {
        guard let address = addresses[peer], let port = address.lastIndex(of: ":") else {
            return nil
        }
        return String(address[..<port].filter { $0 != "[" && $0 != "]" })
    }

    /// Returns whether this record says more than another one of the same outage.
    package func supersedes(_ other: Self) -> Bool {
        (term, repeats) > (other.term, other.repeats)
    }

    /// Converts the dates to a clock that is ahead by `offset`.
    ///
    /// A small offset is mostly the delay of a datagram, and must not change a date.
    package func redated(by offset: Duration) -> Self {
        guard abs(offset.milliseconds) > 1_000 else { return self }
        var record = self
        record.startDate += offset
        record.electionDate += offset
        return record
    }
}

extension OutageRecord: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        outage = try Outage(fields)
        startDate = try fields.boundedMilliseconds("began")
        term = try fields.number("endTerm")
        leader = try fields.number("leader")
        electionDate = try fields.boundedMilliseconds("elected")
        electionCause = try fields.textIfPresent("election").flatMap(ElectionCause.init)
        repeats = try fields.numberIfPresent("repeats") ?? 0
        timeBetweenRepeats = try fields.boundedMilliseconds("between")
        for peer in namedPeers {
            let address = try fields.textIfPresent("\(peer)") ?? ""
            if 1...Self.maximumAddressBytes ~= address.utf8.count { addresses[peer] = address }
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try outage.write(to: &fields)
        try fields.write(startDate, "began")
        try fields.write(term, "endTerm")
        try fields.write(leader, "leader")
        try fields.write(electionDate, "elected")
        fields.writeIfPresent(electionCause?.rawValue, "election")
        if repeats > 0 {
            try fields.write(repeats, "repeats")
            try fields.write(timeBetweenRepeats, "between")
        }
        for peer in namedPeers { fields.writeIfPresent(addresses[peer], "\(peer)") }
    }
}
