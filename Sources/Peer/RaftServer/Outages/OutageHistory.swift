internal import Raft
internal import RaftWire

/// What a peer knows about the outages of the service, for `raftctl history`.
///
/// The `tracker` measures the current outage, and the `exchange` passes it between the peers. A
/// finished outage becomes a record in the `log`, which is saved in the file `history`.
///
/// No election, hand-over or start reads any of this.
struct OutageHistory: Hashable, Sendable {
    private var tracker: OutageTracker
    private var exchange = AvailabilityExchange()
    private var log = OutageLog()
    private var saves = HistorySaveSchedule()
    private var restored: RestoredHistory?
    /// The cluster id, or the disk id while the cluster has none.
    private var owner: UInt64?

    private var electionTime = Instant.zero
    private var awaitsFirstCheck = false
    /// Whether the last run of this term that counted as up may in fact have served nobody.
    private var wasAssumedUp = false
    /// The outages that this leader has ended in the current step.
    private var unannounced: [OutageRecord] = []

    init(of id: NodeID, restoring saved: SavedHistory?, at now: Instant) {
        tracker = OutageTracker(of: id, at: now)
        restored = saved.map { RestoredHistory($0, at: now) }
        owner = saved?.owner
        saves.markChanged(at: now)
        for record in saved?.records ?? [] { log.append(record) }
    }

    var hasRecords: Bool { !log.records.isEmpty }

    /// The finished outages, as this peer reports and saves them.
    var records: [OutageRecord] { log.records.map(correctingPowerCut) }

    private func correctingPowerCut(_ record: OutageRecord) -> OutageRecord {
        restored?.correctingPowerCut(record) ?? record
    }

    /// Returns all records, and the outage that lasts now as far as this peer knows.
    func page(of node: RaftNode, date: Duration, at now: Instant) -> OutagePage {
        let last = tracker.availability(at: now)
        var page = OutagePage(date: date, time: last.time)
        page.records = records.reversed()
        page.clusterID = node.record?.clusterID
        page.awaitsFirstCheck = node.isLeader && awaitsFirstCheck
        var current = last.outage
        if !node.hasRecentLeaderContact(at: now) {
            current = tracker.outageWithoutLeader(endedBy: nil, node.timing, at: now)
        } else if !node.isLeader, exchange.confirmedTerm != last.time.term {
            current = nil
        }
        if let current, current.isDue {
            page.current = correctingPowerCut(
                OutageRecord(current, endDate: date, term: last.time.term, leader: last.leader))
        }
        return page
    }
}

// What the peer sees for itself.
extension OutageHistory {
    mutating func advanceAsLeader(_ node: RaftNode, at now: Instant) {
        if tracker.time.term != node.durable.term {
            electionTime = now
            wasAssumedUp = false
        }
        tracker.lead(node, at: now)
    }

    mutating func markWithoutMajority(at now: Instant) { tracker.markWithoutMajority(at: now) }

    func isTracking(_ term: Term) -> Bool { tracker.time.term == term }

    /// Takes in what the run of `term` gives its clients, and returns the outage that this ends.
    mutating func recordRun(
        _ availability: RunAvailability, in term: Term, on node: RaftNode,
        _ clock: WallClockReading, at now: Instant
    ) -> OutageRecord? {
        defer { awaitsFirstCheck = availability == .unchecked }
        guard isTracking(term) else { return nil }
        switch availability {
        case .unchecked, .doubtful: break
        case .resting: tracker.markResting()
        case .down(let cause, let start, let isFromFailedCheck, let isCleanExit):
            if awaitsFirstCheck, cause.isPlanned { tracker.markPossiblyUp() }
            tracker.markDown(
                cause, since: start, isFromFailedCheck: isFromFailedCheck, isCleanExit: isCleanExit,
                on: node, at: now)
            if wasAssumedUp, cause == .failed { tracker.markPossiblyNeverUp() }
        case .up(let end, let isAssumed):
            wasAssumedUp = isAssumed
            guard node.isLeader, let outage = tracker.markUp(since: end) else { break }
            var record = OutageRecord(
                outage, endDate: clock.date(at: end), term: term, leader: node.id)
            record.electionDate = clock.date(at: electionTime)
            record.electionCause = node.cause
            return record
        }
        return nil
    }

    /// Keeps the record of an outage that this leader has ended, and begins to spread it.
    mutating func addOwn(_ record: OutageRecord, at now: Instant) {
        assert(tracker.isUp && record.outage.isDue, "only the end of a real outage is recorded")
        keep(log.folding(record), at: now)
        unannounced.append(record)
        exchange.startRepeating(at: now)
    }

    /// Adds a record, unless this peer's copy says as much.
    mutating func keep(_ record: OutageRecord, at now: Instant) {
        let known = log.records.last { $0.outage.id == record.outage.id }
        if let known, !record.supersedes(known) { return }
        log.append(record)
        saves.markChanged(at: now)
    }

    mutating func takeUnannouncedRecords() -> [OutageRecord] {
        defer { unannounced = [] }
        return unannounced
    }
}

// What the peers tell each other.
extension OutageHistory {
    /// Returns the update that goes with a message, if any.
    mutating func update(
        for envelope: Envelope, from node: RaftNode, _ clock: WallClockReading,
        at now: Instant
    ) -> AvailabilityUpdate? {
        let own = tracker.availability(at: now)
        guard exchange.isUpdateDue(with: envelope.message, own, on: node, at: now) else {
            return nil
        }
        exchange.recordSend(to: envelope.to, at: now)
        var update = AvailabilityUpdate(own, date: clock.date(at: now))
        if node.isLeader, exchange.isRepeating(at: now) {
            update.latestRecord = log.records.last
            update.latestRecord?.addresses = [:]
        }
        return update
    }

    func followersMissingUpdate(of node: RaftNode, at now: Instant) -> [NodeID] {
        exchange.busyFollowers(tracker.availability(at: now), on: node, at: now)
    }

    mutating func markDead(_ leader: NodeID, in term: Term) { tracker.markDead(leader, in: term) }

    /// Learns whether the service is up, from what a message has `stated` or else implies.
    mutating func receive(
        _ stated: Availability?, with message: Message, from peer: NodeID, sequence: UInt64,
        on node: RaftNode, at now: Instant
    ) {
        let term = node.durable.term
        if let stated { exchange.recordReceipt(of: stated, from: peer, in: term, at: now) }
        let heard =
            stated
            ?? exchange.availability(
                impliedBy: message, from: peer, sequence: sequence, wasUp: tracker.isUp)
        guard let heard, !node.isLeader || heard.time.term > term else { return }
        if case .appendEntries(let request) = message, request.term >= term,
            request.term < tracker.time.term
        {
            // The terms have gone back, because the disks were restored from a copy.
            return tracker.replace(with: heard, at: now)
        }
        tracker.merge(heard, at: now)
    }
}

// The file, and the wall clock that dates it.
extension OutageHistory {
    /// Follows the first reading of the wall clock, or a later `jump` to `date`.
    mutating func setWallClock(to date: Duration, by jump: Duration, at now: Instant) {
        log.redate(by: jump, except: restored?.saved.records ?? [])
        saves.markChanged(at: now)
        restored?.setWallClock(to: date, by: jump, at: now)
        guard let restored else { return }
        let last = restored.saved.lastUpdate.availability
        tracker.restore(last, after: restored.timeSinceSave(at: now), at: now)
    }

    /// Follows a change of the cluster id, and forgets everything if this is another cluster now.
    mutating func updateOwner(from node: RaftNode, at now: Instant) {
        let new = node.record?.clusterID ?? node.disk ?? 0
        guard new != owner else { return }
        if let old = owner, old != node.disk, node.record?.ancestors.contains(old) != true {
            self = OutageHistory(of: node.id, restoring: nil, at: now)
        }
        owner = new
        saves.markChanged(at: now)
    }

    /// Returns what the file should contain, or `nil` if this process has learned nothing.
    func fileContents(_ clock: WallClockReading, at now: Instant) -> SavedHistory? {
        let last = tracker.availability(at: now)
        guard let owner, !last.wereAllPeersDown else { return nil }
        let update = AvailabilityUpdate(last, date: clock.date(at: now))
        return SavedHistory(owner: owner, lastUpdate: update, records: records)
    }

    /// Returns the `fileContents` if it is time to save them.
    mutating func takeDueSave(
        on node: RaftNode, _ clock: WallClockReading, at now: Instant
    ) -> SavedHistory? {
        assert(unannounced.isEmpty, "each step announces its records")
        let last = tracker.availability(at: now)
        saves.markEndOfSavedOutage(in: last, at: now)
        guard saves.isDue(last, on: node, at: now), let contents = fileContents(clock, at: now)
        else { return nil }
        saves.recordSave(of: last, at: now)
        return contents
    }
}
