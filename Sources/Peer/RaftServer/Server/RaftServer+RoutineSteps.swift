internal import Raft

/// Decides when a peer that is busy with writes must look after everything else.
///
/// A full step *supervises*: it checks the members, the placement, the outages and the leader's
/// work. That is a large part of a step's cost, and one write takes four steps on the leader. So a
/// step that only replicates entries is *routine*, and leaves the supervision to a later step, at
/// most 10 ms after the previous one. Any other input, any timer, and any result other than a
/// commit leads to a full step. A peer without writes takes only full steps.
///
/// Suppose that the leader supervises at 0 ms, and handles a single write from 2 to 3 ms. Those
/// steps are routine, and a tick at 10 ms catches up. A query at 5 ms would catch up earlier.
struct SupervisionSchedule: Hashable, Sendable {
    private var nextTime = Instant.zero
    private var isPostponed = false

    private static let interval = Duration.milliseconds(10)

    /// When to catch up on the supervision that routine steps have left out, if there were any.
    var deadline: Instant? { isPostponed ? nextTime : nil }

    func mayPostpone(at now: Instant) -> Bool { now < nextTime }

    mutating func postpone(until time: Instant?) {
        isPostponed = true
        nextTime = nextTime.orEarlier(time)
    }

    mutating func recordSupervision(at now: Instant) {
        isPostponed = false
        nextTime = now + Self.interval
    }
}

extension ServerStep {
    /// Moves on to the next input, and returns whether the last one was routine.
    @discardableResult
    package mutating func finishInput() -> Bool {
        defer { isInputRoutine = false }
        inputIndex += 1
        if !isInputRoutine { requireSupervision() }
        return isInputRoutine
    }

    mutating func requireSupervision() {
        isInputRoutine = false
        needsSupervision = true
    }

    fileprivate var isRoutine: Bool { !needsSupervision && output.log.isEmpty }
}

extension RaftServer {
    /// Whether the last step was routine, so that it has left the supervision to a later one.
    package var isSupervisionPostponed: Bool { supervision.deadline != nil }

    /// Finishes the step without supervision if that can wait, and returns whether it did.
    ///
    /// Call this after the last input. If the result is `false`, continue with ``planStep(_:)``.
    package mutating func finishStepIfRoutine(_ step: inout ServerStep) -> Bool {
        guard step.isRoutine, supervision.mayPostpone(at: step.now), lifecycle == .running,
            repair == nil
        else { return false }
        proposeCommands(&step)
        serveClients(&step)
        checkIfStateMachineCaughtUp()
        // If the calls above have had another result, such as a log line, supervise right away.
        supervision.postpone(until: step.isRoutine ? nil : step.now)
        return true
    }
}
