internal import RaftWire

/// The records of the most recent outages, in the order in which they have ended.
struct OutageLog: Hashable, Sendable {
    static let capacity = 256

    /// After this many similar failures within an hour, the last record absorbs their
    /// repeats, so that a crash loop does not push out the night's other records.
    private static let failuresBeforeFolding = 8
    private static let longestTimeBetweenRepeats = Duration.seconds(300)

    /// Outages up to this length count as alike, because a crash loop's backoff grows to 10 s.
    private static let longestShortOutage = RunHistory.backoffRange.upperBound + .seconds(5)

    private(set) var records: [OutageRecord] = []

    /// Adds a record, which replaces any other of the same outage.
    mutating func append(_ record: OutageRecord) {
        records.removeAll { $0.outage.id == record.outage.id }
        records.append(record)
        if records.count > Self.capacity { records.removeFirst() }
        assert(records.count <= Self.capacity, "one record makes room for one")
    }

    /// Returns the record that a leader keeps for an outage that it has just ended.
    ///
    /// Only leaders fold, so that all peers have the same records.
    func folding(_ new: OutageRecord) -> OutageRecord {
        assert(new.repeats == 0, "a leader ends one outage at a time")
        let outage = new.outage
        let similar = records.filter { Self.isRepeat(outage, of: $0) }
        let recent = similar.count { new.startDate - $0.endDate < .seconds(3_600) }
        guard var last = similar.last, last.repeats > 0 || recent >= Self.failuresBeforeFolding,
            (.zero..<Self.longestTimeBetweenRepeats).contains(new.endDate - last.endDate),
            outage.mayBeFolded, last.outage.mayBeFolded
        else { return new }
        last.timeBetweenRepeats += max(.zero, new.startDate - last.endDate)
        last.repeats += 1
        last.outage.length += outage.length
        if let bound = outage.bound { last.outage.markLength(as: bound) }
        if last.outage.reason != outage.reason { last.outage.reason.peer = nil }
        return last
    }

    /// Returns whether an outage has the cause of a record, and is about as long as its outages.
    private static func isRepeat(_ outage: Outage, of record: OutageRecord) -> Bool {
        let average = record.outage.length / (Double(record.repeats) + 1)
        let shorter = min(average, outage.length)
        let longer = max(average, outage.length)
        let isAlike =
            shorter > longestShortOutage ? longer <= shorter * 2 : longer <= longestShortOutage
        // The sum of an upper and a lower bound would be unknown.
        let bounds = Set([outage.bound, record.outage.bound])
        return isAlike && bounds != [.atMost, .atLeast]
            && outage.reason.cause == record.outage.reason.cause
    }

    /// Keeps the ages of the records when the wall clock is set, except for those from the file.
    mutating func redate(by offset: Duration, except restored: [OutageRecord]) {
        let restored = Set(restored)
        records = records.map { restored.contains($0) ? $0 : $0.redated(by: offset) }
    }
}

extension Outage {
    fileprivate var mayBeFolded: Bool {
        !reason.cause.isByOperator && bound != .unknown && !lackedMajority && !wereAllPeersDown
    }
}
