package import Raft

/// A sample of what the thread of a ``DetachedStateMachine`` is doing while it is busy.
package struct StateMachineActivity: Hashable, Sendable {
    /// A number that identifies the job or read that the thread is running.
    ///
    /// If two samples have the same number, the thread has been in one call all the time.
    package var callNumber = 0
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

    private var currentCall: Int?
    private var callStartTime = Instant.zero

    /// A past commit index that is used to measure the lag of the state machine.
    ///
    /// The lag is the time that the state machine takes to reach this index. The value is `nil` if
    /// the state machine is up to date.
    private var targetIndex: LogIndex?
    private var targetSetTime = Instant.zero

    /// Updates the health with a new sample of the state machine's thread.
    ///
    /// `activity` is `nil` if the thread is idle.
    mutating func recordActivitySample(
        _ activity: StateMachineActivity?, committed: LogIndex, _ step: inout ServerStep
    ) {
        if activity?.callNumber != currentCall {
            currentCall = activity?.callNumber
            callStartTime = step.now
        }
        let isCallOverdue = currentCall != nil && step.now >= callStartTime + .seconds(10)
        if isBlocked != isCallOverdue {
            isBlocked.toggle()
            step.log(isBlocked ? .stateMachineBlocked : .stateMachineResumed)
        }
        guard let applied = activity?.lastApplied, applied < committed else {
            targetIndex = nil
            isLagging = false
            return
        }
        let isLate = targetIndex != nil && step.now >= targetSetTime + .seconds(1)
        if let target = targetIndex, applied < target {
            isLagging = isLagging || isLate
            return
        }
        isLagging = isLate
        targetIndex = committed
        targetSetTime = step.now
    }
}
