package import Raft

/// Where the thread of a ``DetachedMachine`` is while it is busy.
package struct MachineActivity: Hashable, Sendable {
    /// The number of the present job or read.
    package var call = 0
    package var lastApplied = LogIndex.zero

    package init() {}
}

/// Judges a ``DetachedMachine`` by samples of its thread, so that no command has to read a clock.
struct StateMachineHealth: Hashable, Sendable {
    /// Whether one call has lasted for 10 s.
    private(set) var isBlocked = false

    /// Whether committed commands wait for a second or more.
    private(set) var isLagging = false

    private var call: Int?
    private var callSince = Instant.zero

    /// An earlier commit index that the state machine has yet to reach, and when it was noted.
    private var goal: LogIndex?
    private var goalSince = Instant.zero

    /// Takes a sample, which is `nil` if the thread is idle.
    mutating func note(_ activity: MachineActivity?, committed: LogIndex, _ turn: inout Turn) {
        if activity?.call != call {
            call = activity?.call
            callSince = turn.now
        }
        if isBlocked != (call != nil && turn.now >= callSince + .seconds(10)) {
            isBlocked.toggle()
            turn.note(isBlocked ? .stateMachineBlocked : .stateMachineResumed)
        }
        guard let applied = activity?.lastApplied, applied < committed else {
            return (goal, isLagging) = (nil, false)
        }
        let isLate = goal != nil && turn.now >= goalSince + .seconds(1)
        guard applied >= goal ?? applied else { return isLagging = isLagging || isLate }
        isLagging = isLate
        goal = committed
        goalSince = turn.now
    }
}
