internal import Raft
internal import RaftWire

/// Decides when the file `history` is saved.
struct HistorySaveSchedule: Hashable, Sendable {
    /// When the oldest change happened that the file lacks.
    private var firstUnsavedChange: Instant?
    private var lastSaveTime = Instant.zero
    private var savedOutage: LeaderTime?

    /// How often the file learns that the service is still up, which bounds a total power cut.
    static let stampInterval = Duration.seconds(30)
    /// How long a change waits to be saved.
    ///
    /// A service that fails at once moves again right after its record is made. The votes for that
    /// move would wait for the disk if it were still flushing the record.
    private static let saveDelay = Duration.milliseconds(700)

    mutating func markChanged(at now: Instant) { firstUnsavedChange = firstUnsavedChange ?? now }

    /// Counts the end of a saved outage as a change, because not every outage leaves a record.
    ///
    /// Suppose that a slow cleanup is saved as an outage, and the command then turns out to have
    /// finished its work. A power cut 20 s later must not continue that outage.
    mutating func markEndOfSavedOutage(in last: Availability, at now: Instant) {
        if savedOutage != nil, last.outage == nil { markChanged(at: now) }
    }

    /// Returns whether to save now, given the peer's `last` statement.
    func isDue(_ last: Availability, on node: RaftNode, at now: Instant) -> Bool {
        let hasUnsavedChange = firstUnsavedChange != nil
        let dueTime = firstUnsavedChange.map { $0 + Self.saveDelay }
        guard now >= dueTime ?? lastSaveTime + Self.stampInterval else { return false }
        guard let outage = last.outage else {
            return hasUnsavedChange || node.hasRecentLeaderContact(at: now)
        }
        // A flush in the middle of a failover could delay that of a vote. The wait for the first
        // start is never saved, or a power cut soon after that start would count as a part of it.
        return outage.isDue && (hasUnsavedChange || outage.id != savedOutage)
            && outage.length + last.age > node.timing.majoritySilence
    }

    mutating func recordSave(of last: Availability, at now: Instant) {
        firstUnsavedChange = nil
        lastSaveTime = now
        savedOutage = last.outage?.id
    }
}
