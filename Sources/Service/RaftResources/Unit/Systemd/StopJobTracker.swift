internal import RaftGuard

/// Finds out from systemd's signals whether somebody has stopped a unit.
///
/// A quick stop is over before the guard can ask, and then looks like a clean exit. The stop of a
/// unit that has crashed changes no state at all. But every stop is a job, and systemd signals each
/// job, although not its type. A job was a stop if it has succeeded, has left the unit inactive, and
/// has not tried to start it.
///
/// systemd also creates a stop job when a unit in `BindsTo=` ends by itself. That does not count.
/// Nor does the stop of a unit that had ended cleanly and was unloaded, because its signals are the
/// same as those of `systemctl try-restart`.
struct StopJobTracker {
    private let path: String
    private var boundPaths: [String] = []

    /// The unit's job, whose id is 0 if there is none, and `lastStartAttempt` before that job.
    private var job: (id: UInt64, lastStartAttempt: UInt64) = (0, 0)
    /// When systemd last tested the unit's conditions, as it does at every start.
    private var lastStartAttempt: UInt64 = 0
    private var isInactive = false
    private var hasLostBoundUnit = false
    private var hasUnreportedStop = false

    init(_ unit: UnitName) { path = unit.objectPath }

    /// Handles a signal from the object at `sender`, and decodes its body only if that is needed.
    mutating func handleSignal(_ member: String, from sender: String, body: () -> BusValue) {
        if member == "JobRemoved", isInactive, job.lastStartAttempt >= lastStartAttempt {
            let body = body()
            guard body[0].number == job.id, body[3].text == "done" else { return }
            if !hasLostBoundUnit { hasUnreportedStop = true }
        } else if member == "PropertiesChanged", sender == path || boundPaths.contains(sender) {
            let body = body()
            guard body[0].text == "org.freedesktop.systemd1.Unit" else { return }
            update(with: body[1], isBoundUnit: sender != path)
        }
    }

    private mutating func update(with properties: BusValue, isBoundUnit: Bool) {
        let state = SystemdUnitState(properties["ActiveState"].text, "").runState
        let id = properties["Job"][0].number
        guard !isBoundUnit else {
            if state != .active, id == 0, !isInactive { hasLostBoundUnit = true }
            return
        }
        let startAttempt = properties["ConditionTimestampMonotonic"].number
        if id != job.id {
            // If systemd had unloaded the unit, the first signal may follow the start attempt.
            job = (id, isInactive ? lastStartAttempt : startAttempt)
            // The loss outlasts the job, because a reply that still shows the job may be on its way.
            if isInactive && id != 0 || state == .active && id == 0 { hasLostBoundUnit = false }
        }
        // A start may follow before the guard has asked.
        if state == .active { hasUnreportedStop = false }
        isInactive = state == .inactive
        lastStartAttempt = startAttempt
    }

    /// Returns whether somebody is stopping the unit, or has stopped it since the previous call.
    mutating func takeStopRequest(hasStopJob: Bool, boundUnits: [String]) -> Bool {
        boundPaths = boundUnits.map(\.unitObjectPath)
        defer { hasUnreportedStop = false }
        return hasUnreportedStop || hasStopJob && !hasLostBoundUnit
    }
}
