package import Raft

/// A sample of what the thread of a ``DetachedStateMachine`` is doing while it is busy.
package struct StateMachineActivity: Hashable, Sendable {
    /// A number that identifies the job or read that the thread is running.
    ///
    /// If two samples have the same number, the thread has been in one call all the time.
    package var call = 0
    package var lastApplied = LogIndex.zero

    package init() {}
}

/// Detects a ``DetachedStateMachine`` that is blocked or lagging.
///
/// It works from periodic samples of the thread, so that applying a command does not have to read a
/// clock.
struct StateMachineHealth: Hashable, Sendable {
    /// Whether a single call into the state machine has lasted for 10 s or more.
    private(set) var isBlocked = false

    /// Whether committed commands have to wait a second or more before they are applied.
    private(set) var isLagging = false

    private var call: Int?
    private var callSince = Instant.zero

    /// A commit index from an earlier sample, which is used to measure how long the state machine
    /// takes to reach it.
    ///
    /// The value is `nil` if the state machine is up to date.
    private var goal: LogIndex?
    private var goalSince = Instant.zero

    /// Updates the health with a new sample of the state machine's thread.
    ///
    /// `activity` is `nil` if the thread is idle.
    mutating func recordSample(
        _ activity: StateMachineActivity?, committed: LogIndex, _ turn: inout ServerStep
    ) {
        if activity?.call != call {
            call = activity?.call
            callSince = turn.now
        }
        let isCallOverdue = call != nil && turn.now >= callSince + .seconds(10)
        if isBlocked != isCallOverdue {
            isBlocked.toggle()
            turn.log(isBlocked ? .stateMachineBlocked : .stateMachineResumed)
        }
        guard let applied = activity?.lastApplied, applied < committed else {
            goal = nil
            isLagging = false
            return
        }
        let isLate = goal != nil && turn.now >= goalSince + .seconds(1)
        if let target = goal, applied < target {
            isLagging = isLagging || isLate
            return
        }
        isLagging = isLate
        goal = committed
        goalSince = turn.now
    }
}
