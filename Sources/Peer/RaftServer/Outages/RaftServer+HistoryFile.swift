package import Raft
package import RaftWire

/// What a peer has read from the file `history`, and when it has last saved that file.
struct HistoryFileState: Hashable, Sendable {
    var owner: UInt64?
    let restored: SavedHistory?
    var hasUnsavedChange = true
    var lastSaveTime = Instant.zero
    var savedOutage: LeaderTime?

    /// How often the file learns that the service is still up, which bounds a total power cut.
    fileprivate static let stampInterval = Duration.seconds(30)
    fileprivate static let shortestSaveInterval = Duration.milliseconds(700)
    /// A wall clock that shows a longer power cut is probably wrong.
    fileprivate static let longestPowerCut = Duration.seconds(365 * 86_400)

    /// Lengthens the record of the power cut before this start, if the clock has missed some of it.
    ///
    /// Suppose that the power is off from 01:00 to 09:00. A machine without a hardware clock goes on
    /// from 01:00, and the new leader records 40 s. When the time is set, the end of that record
    /// moves to 09:00, whereas the file still says that the outage began at 01:00.
    func correctingPowerCut(_ record: OutageRecord) -> OutageRecord {
        guard let saved = restored?.lastUpdate, record.outage.wereAllPeersDown,
            record.outage.bound == .atMost
        else { return record }
        let last = saved.availability
        let savedID = last.outage?.id ?? last.time
        // Another peer may have saved its file a little later, and so have named the outage.
        let delay = record.outage.id - savedID
        guard savedID.term == record.outage.id.term, (.zero...Self.stampInterval * 2) ~= delay
        else { return record }

        let start = saved.date - last.age - (last.outage?.length ?? .zero) + delay
        let missed = record.startDate - start
        guard (OutageRecord.smallestCorrection..<Self.longestPowerCut) ~= missed else {
            return record
        }
        var corrected = record
        corrected.startDate = .milliseconds(start.milliseconds)
        corrected.outage.length = record.endDate - corrected.startDate
        return corrected
    }
}

extension RaftServer {
    mutating func setWallClock(to date: Duration, at now: Instant) {
        let jump = date - wallClock.date(at: now)
        let isFirstReading = wallClock.date == .zero
        wallClock = WallClockReading(date: date, readTime: now)
        guard isFirstReading || abs(jump.milliseconds) > 1_000 else { return }
        forgetOutagesOfOtherCluster(at: now)
        outages.log.redate(by: jump, except: outages.file.restored?.records ?? [])
        outages.file.hasUnsavedChange = true
        guard let saved = outages.file.restored?.lastUpdate else { return }
        let elapsed = date - saved.date
        let isPlausible =
            elapsed >= .zero && elapsed < HistoryFileState.longestPowerCut
            && saved.date >= WallClockReading.startOf2026
        outages.tracker.restore(saved.availability, after: isPlausible ? elapsed : nil, at: now)
    }

    mutating func forgetOutagesOfOtherCluster(at now: Instant) {
        let owner = node.record?.clusterID ?? node.disk ?? 0
        guard owner != outages.file.owner else { return }
        if let old = outages.file.owner, old != node.disk,
            node.record?.ancestors.contains(old) != true
        {
            outages = OutageHistory(of: node.id, restoring: nil, at: now)
        }
        outages.file.owner = owner
        outages.file.hasUnsavedChange = true
    }

    mutating func saveHistoryIfDue(_ step: inout ServerStep) {
        let elapsed = step.now - outages.file.lastSaveTime
        guard elapsed >= HistoryFileState.shortestSaveInterval,
            outages.file.hasUnsavedChange || elapsed >= HistoryFileState.stampInterval
        else { return }
        let last = outages.tracker.availability(at: step.now)
        if let outage = last.outage {
            // A flush in the middle of a failover could delay that of a vote.
            guard outages.file.hasUnsavedChange || outage.id != outages.file.savedOutage,
                outage.length + last.age > node.timing.majoritySilence
            else { return }
        } else {
            guard outages.file.hasUnsavedChange || node.hasRecentLeaderContact(at: step.now) else {
                return
            }
        }
        guard let history = historyToSave(at: step.now) else { return }
        step.output.actions.history = history
        outages.file.hasUnsavedChange = false
        outages.file.lastSaveTime = step.now
        outages.file.savedOutage = last.outage?.id
    }

    /// Returns what the file should contain, or `nil` if this process has learned nothing.
    package func historyToSave(at now: Instant) -> SavedHistory? {
        let last = outages.tracker.availability(at: now)
        guard tracksOutages, let owner = outages.file.owner, !last.wereAllPeersDown else {
            return nil
        }
        return SavedHistory(
            owner: owner, lastUpdate: AvailabilityUpdate(last, date: wallClock.date(at: now)),
            records: outages.records)
    }
}
