internal import Raft
internal import RaftWire

/// What a peer has read from the file `history`, by which it measures a power cut of all peers.
///
/// Suppose that the power is off from 01:00 to 09:00. A machine without a hardware clock boots with
/// the time that it last saved, such as 00:17, so the new leader records an unknown length. When the
/// time is set, the end of that record moves to 09:00, whereas the file still says that the outage
/// began at 01:00. Each peer corrects its own copy in this way, and `raftctl` shows the median.
struct RestoredHistory: Hashable, Sendable {
    let saved: SavedHistory
    private let startTime: Instant
    /// The time from the save to this start, by the wall clock as it was set soon afterwards.
    private var downtime: Duration?
    private var wasClockStepped = false
    /// The sum of the clock's later steps, as after a suspension, which say nothing of the downtime.
    private var laterSteps = Duration.zero

    /// A wall clock that shows a longer power cut is probably wrong.
    private static let longestPowerCut = Duration.seconds(365 * 86_400)
    /// How long a machine may take to reach a time server after its boot.
    private static let clockSettingPeriod = Duration.seconds(600)
    /// A hardware clock counts whole seconds, so smaller differences between peers are normal.
    private static let smallestCorrection = Duration.seconds(3)

    init(_ saved: SavedHistory, at now: Instant) {
        self.saved = saved
        startTime = now
    }

    /// Follows the first reading of the wall clock, or a later `jump` to `date`.
    mutating func setWallClock(to date: Duration, by jump: Duration, at now: Instant) {
        let isFirstReading = downtime == nil
        if now - startTime < Self.clockSettingPeriod || plausibleDowntime == nil {
            downtime = date - saved.lastUpdate.date - (now - startTime)
            wasClockStepped = !isFirstReading
        } else {
            laterSteps += jump
        }
    }

    private var plausibleDowntime: Duration? {
        guard let downtime, (.zero..<Self.longestPowerCut) ~= downtime,
            saved.lastUpdate.date >= WallClockReading.startOf2026
        else { return nil }
        return downtime
    }

    /// Returns the time since the save, or `nil` if the wall clock is implausible.
    func timeSinceSave(at now: Instant) -> Duration? {
        plausibleDowntime.map { $0 + (now - startTime) }
    }

    /// Returns the record of the power cut before this start with the length by this peer's clock.
    func correctingPowerCut(_ record: OutageRecord) -> OutageRecord {
        let outage = record.outage
        guard outage.wereAllPeersDown, outage.bound == .atMost || outage.bound == .unknown,
            plausibleDowntime != nil, let start = startDate(of: outage), start <= record.endDate
        else { return record }
        let length = record.endDate - start
        // A clock that has not been set may be behind, so it can only prove a longer cut. An
        // unknown length counts as longer than any other.
        let isLonger = outage.knownLength.map { length >= $0 + Self.smallestCorrection } ?? false
        let isShorter = outage.knownLength.map { length <= $0 - Self.smallestCorrection } ?? true
        guard isLonger || (isShorter && wasClockStepped) else { return record }
        var corrected = record
        corrected.startDate = .milliseconds(start.milliseconds)
        corrected.outage.length = record.endDate - corrected.startDate
        corrected.outage.bound = .atMost
        return corrected
    }

    /// Returns when an outage began according to the file, or `nil` if the file does not know.
    private func startDate(of outage: Outage) -> Duration? {
        var last = saved.lastUpdate.availability
        last.outage?.markAsUpperBound()
        let savedID = last.outage?.id ?? last.time
        // Another peer may have saved its file a little earlier or later, and so have named the outage.
        let delay = outage.id - savedID
        let longestDelay = HistorySaveSchedule.stampInterval * 2
        let isBeginningKnown = last.outage?.bound != .unknown
        guard isBeginningKnown, savedID.term == outage.id.term,
            abs(delay.milliseconds) <= longestDelay.milliseconds
        else { return nil }
        let saveDate = saved.lastUpdate.date + laterSteps
        return saveDate - last.age - (last.outage?.length ?? .zero) + delay
    }
}
