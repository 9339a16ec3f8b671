package import Raft
package import RaftWire

/// The state of the leader's work, which is whatever runs under the peer's lease, such as the
/// user's service.
package enum WorkState: Hashable, Sendable {
    /// No work is running.
    case ended
    /// The work is running or still stopping.
    ///
    /// A hand-over waits until it has ended.
    case running
    /// The work cannot be stopped.
    ///
    /// A hand-over does not wait for it, and the next leader waits for the lease to expire, as if
    /// this peer had died.
    case stuck
}

/// A fact about the leader's work, which the caller of a `RaftServer` passes to `report(_:)`.
///
/// A report sends and saves nothing. It only influences later decisions.
package enum WorkReport: Sendable {
    /// Whether the work is running, which the caller reports after each input.
    case state(WorkState)
    /// What `raftctl pause` means for the work.
    case pause(WorkPause)
    /// Whether the work may have left something running, because its clean-up has failed.
    ///
    /// A clean-up that the end of the lease has cut off does not count.
    case cleanup(hasFailed: Bool)
    /// No hand-over, release or last will may end the lease before this time.
    case leaseInUse(until: Instant)
    /// The work has been told to stop, because the lease of this term was not renewed in time.
    ///
    /// The caller reports this before the inputs of a step, one of which may be the work's end.
    case interrupted(in: Term)
    /// What the runs on this peer have done since the last report, and what they have shown so far.
    ///
    /// A caller with work reports this in every full step, before the fitness.
    case runs([RunEvent], ServiceHealth, at: Instant)
    /// How well the work would run on this peer, to which the server adds `mustNotPreempt`.
    case fitness(Fitness, MachineCondition = MachineCondition(), at: Instant)
    /// What clients get from the run of this term, for `raftctl history`.
    case run(RunAvailability, in: Term, at: Instant)
}

/// What the server remembers of the reports about the work, and what follows from them.
package struct ReportedWork: Hashable, Sendable {
    package fileprivate(set) var state = WorkState.ended
    fileprivate(set) var pause = WorkPause.notPaused
    fileprivate(set) var machine = MachineCondition()
    fileprivate var hasFailedCleanup = false
    fileprivate var interruptedTerm: Term?

    /// The state of the work, as far as it matters for the release of the lease.
    var status: LeaderWorkStatus {
        switch state {
        case .running: .running
        case .stuck: .abandoned
        case .ended: hasFailedCleanup ? .abandoned : .ended
        }
    }

    /// The term whose work was interrupted, once that work is no longer running.
    var endedInterruption: Term? { state == .running ? nil : interruptedTerm }

    /// Forgets the interruption, after the leader has had its chance to give way.
    mutating func finishInterruption() {
        assert(endedInterruption != nil, "a leader gives way only after its work has ended")
        interruptedTerm = nil
    }
}

extension RaftServer {
    /// Tells the server a fact about the leader's work.
    package mutating func report(_ report: WorkReport) {
        switch report {
        case .state(let state): work.state = state
        case .pause(let pause): work.pause = pause
        case .cleanup(let hasFailed): work.hasFailedCleanup = hasFailed
        case .leaseInUse(let end): reportedLeaseEnd = max(reportedLeaseEnd, end)
        case .interrupted(let term): work.interruptedTerm = term
        case .runs(let events, let health, let now): recordRuns(events, health, at: now)
        case .fitness(let fitness, let machine, let now):
            work.machine = machine
            advertise(fitness, at: now)
        case .run(let availability, let term, let now): recordRun(availability, in: term, at: now)
        }
    }
}
