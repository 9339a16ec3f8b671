internal import Raft
internal import RaftWire

/// What a peer has read from the file `history`, by which it measures a power cut of all peers.
struct RestoredHistory: Hashable, Sendable {
    let saved: SavedHistory

    /// A wall clock that shows a longer power cut is probably wrong.
    private static let longestPowerCut = Duration.seconds(365 * 86_400)

    /// Returns the time since the save, or `nil` if the wall clock is implausible.
    func timeSinceSave(on date: Duration) -> Duration? {
        let elapsed = date - saved.lastUpdate.date
        let isPlausible =
            elapsed >= .zero && elapsed < Self.longestPowerCut
            && saved.lastUpdate.date >= WallClockReading.startOf2026
        return isPlausible ? elapsed : nil
    }

    /// Lengthens the record of the power cut before this start, if the clock has missed some of it.
    ///
    /// Suppose that the power is off from 01:00 to 09:00. A machine without a hardware clock goes on
    /// from 01:00, and the new leader records 40 s. When the time is set, the end of that record
    /// moves to 09:00, whereas the file still says that the outage began at 01:00.
    func correctingPowerCut(_ record: OutageRecord) -> OutageRecord {
        guard record.outage.wereAllPeersDown, record.outage.bound == .atMost,
            let start = startDate(of: record.outage),
            (OutageRecord.smallestCorrection..<Self.longestPowerCut) ~= record.startDate - start
        else { return record }
        var corrected = record
        corrected.startDate = .milliseconds(start.milliseconds)
        corrected.outage.length = record.endDate - corrected.startDate
        return corrected
    }

    /// Returns when an outage began according to the file, or `nil` if the file is from another time.
    private func startDate(of outage: Outage) -> Duration? {
        let last = saved.lastUpdate.availability
        let savedID = last.outage?.id ?? last.time
        // Another peer may have saved its file a little later, and so have named the outage.
        let delay = outage.id - savedID
        guard savedID.term == outage.id.term,
            (.zero...HistorySaveSchedule.stampInterval * 2) ~= delay
        else { return nil }
        return saved.lastUpdate.date - last.age - (last.outage?.length ?? .zero) + delay
    }
}
