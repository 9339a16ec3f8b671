package import Raft
package import RaftWire

/// A deadline that is extended while the leader's service is stopping or starting.
///
/// Suppose that `raftctl transfer` has a timeout of 500 ms, and that the service on peer 1 needs 10
/// s to stop. With a fixed deadline, the command would report a failure although the transfer is
/// going well. Instead, the deadline stays about 2 s ahead for as long as peer 1 reports that its
/// service is stopping.
///
/// A failing service restarts over and over, which must not extend the deadline forever. So only
/// the longest stop and the longest start are added to the timeout. With a timeout of 60 s and a
/// service that always fails 4 s into its start, the wait ends after about 66 s at the latest.
package struct ServiceDeadline: Sendable {
    /// The time at which the wait ends, including all extensions so far.
    package private(set) var end: Instant

    private let start: Instant
    private let timeout: Duration
    private let extendingStates: [CommandReport.State]

    /// The longest time that the service has been seen to spend in each of the extending states.
    private var longestDurations: [CommandReport.State: Duration] = [:]

    /// The extra time beyond the duration of the service's stop or start.
    ///
    /// Without it, a very short timeout could expire before the next report shows that the service
    /// is still stopping or starting.
    static let margin = Duration.seconds(2)

    /// Creates a deadline, which is fixed if `states` is empty.
    package init(
        _ timeout: Duration, from start: Instant, extendedWhile states: [CommandReport.State]
    ) {
        self.start = start
        self.timeout = timeout
        extendingStates = states
        end = start + timeout
    }

    /// Extends the deadline if the leader's report calls for it, and its service is not stuck.
    package mutating func extendIfNeeded(for command: CommandReport, at now: Instant) {
        guard extendingStates.contains(command.state), command.health.blocker != .stuck else {
            return
        }
        // If the stop or start began before this wait, that earlier part has used none of the
        // timeout and does not count.
        let duration = min(command.timeInState, now - start)
        guard duration > longestDurations[command.state, default: .zero] else { return }
        longestDurations[command.state] = duration
        let latest = start + timeout + longestDurations.values.reduce(Self.margin, +)
        end = max(end, min(latest, now + max(timeout, Self.margin)))
    }
}
