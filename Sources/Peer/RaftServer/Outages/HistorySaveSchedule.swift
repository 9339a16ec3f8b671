internal import Raft
internal import RaftWire

/// Decides when the file `history` is saved.
struct HistorySaveSchedule: Hashable, Sendable {
    private var hasUnsavedChange = true
    private var lastSaveTime = Instant.zero
    private var savedOutage: LeaderTime?

    /// How often the file learns that the service is still up, which bounds a total power cut.
    static let stampInterval = Duration.seconds(30)
    private static let shortestSaveInterval = Duration.milliseconds(700)

    mutating func markChanged() { hasUnsavedChange = true }

    /// Returns whether to save now, given the peer's `last` statement.
    func isDue(_ last: Availability, on node: RaftNode, at now: Instant) -> Bool {
        let elapsed = now - lastSaveTime
        guard elapsed >= Self.shortestSaveInterval,
            hasUnsavedChange || elapsed >= Self.stampInterval
        else { return false }
        guard let outage = last.outage else {
            return hasUnsavedChange || node.hasRecentLeaderContact(at: now)
        }
        // A flush in the middle of a failover could delay that of a vote.
        return (hasUnsavedChange || outage.id != savedOutage)
            && outage.length + last.age > node.timing.majoritySilence
    }

    mutating func recordSave(of last: Availability, at now: Instant) {
        hasUnsavedChange = false
        lastSaveTime = now
        savedOutage = last.outage?.id
    }
}
