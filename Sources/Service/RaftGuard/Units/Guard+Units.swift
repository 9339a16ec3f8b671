internal import Raft

/// The part of the guard that manages a service which consists of systemd units instead of a
/// command.
extension Guard {
    /// Performs the actions that are due for the systemd units, and reports when a silence of
    /// systemd begins or ends.
    mutating func advanceUnits(at now: Instant, _ actions: inout [GuardAction]) {
        actions += units.advance(at: now).map(GuardAction.unit)
        guard units.isSystemdSilent != hasReportedSilence else { return }
        hasReportedSilence = units.isSystemdSilent
        actions.append(.report(.systemd(isSilent: hasReportedSilence)))
    }

    /// How long the guard holds back its last will while a systemd unit finishes its `ExecStop=`.
    ///
    /// The last will tells the other peers that `raftd` has died, which prompts the next leader to
    /// start early. That must not happen while the unit is still working.
    ///
    /// The wait ends when the lease expires or the guard has to exit. After the lease has expired,
    /// the other peers no longer need the last will. The value is `nil` if no running unit has been
    /// spared from the kill.
    var sparedUnitDeadline: Instant? {
        guard units.hasSparedUnit, let run else { return nil }
        return run.leaseUntil.orEarlier(exitDeadline)
    }

    /// Passes an event from systemd to the `UnitController`, and reacts to the resulting change in
    /// the state of the units.
    mutating func handleUnitEvent(
        _ event: UnitEvent, at now: Instant, _ actions: inout [GuardAction]
    ) {
        // With `--check-on all`, a run has no schedule, because the check tests the machine.
        if case .running(_, let schedule) = phase, schedule?.hasPassed ?? true {
            units.recordPassedCheck()
        }
        let wasStopped = units.isStoppedByOperator
        let stateChange = units.handle(event, at: now)
        if let isStopped = units.isStoppedByOperator, isStopped != wasStopped {
            actions.append(.report(.operatorStop(isStopped: isStopped)))
        }
        for crash in units.takeUnreportedCrashes() {
            if let run { actions.append(.report(.crashed(run.term, crash))) }
        }
        if event == .mainProcessEnded, hasReportedSilence {
            actions.append(.report(.mainProcessEnded))
        }
        if units.hasStopTimedOut { updateRun { $0.hasStopTimedOut = true } }
        if stateChange == .gone, units.mayHaveLeftWork {
            keepLeaseInUse()
            actions.append(.report(.workMayRemain))
        }
        switch (stateChange, phase) {
        case (.active(let process)?, .running(let run, _)):
            actions.append(.report(.started(run.term, process: process)))
            restartHealthChecks(at: now)
        case (.activating?, .running(let run, _)):
            actions.append(.report(.activating(run.term)))
            restartHealthChecks(at: now)
        case (.restarted(let process)?, .running(let run, var schedule)):
            actions.append(.report(.activating(run.term)))
            actions.append(.report(.started(run.term, process: process)))
            // `raftd` now forgets the last pass, so the schedule must report the next one.
            schedule?.restart(isDisabled: true, at: now)
            phase = .running(run, schedule)
            restartHealthChecks(at: now)
        case (.ended(let end)?, .running(var run, let schedule)):
            // The other units get their full time to stop, because each one is a service in its own
            // right.
            run.exit = end.exit
            run.endCause = end.cause
            run.endedUnit = end.unit
            beginGracefulStop(
                run, schedule, because: end.reason, killAt: now + plan.plannedGrace, at: now,
                &actions
            )
        case (.abandoned?, .running(var run, _)):
            run.endCause = "has no process, and systemd does not answer"
            beginKillingService(run, because: .systemdSilent, at: now, &actions)
        case (.gone?, .terminating(var run, let reason, _)),
            (.abandoned?, .terminating(var run, let reason, _)):
            run.exit = run.exit ?? .status(0)
            beginKillingService(run, because: reason, at: now, &actions)
        case (.gone?, .killing(let run, let reason, _, _))
        where units.hasCutStopShort && !run.endCause.isEmpty:
            updateRun { $0.addKillToCause(of: reason) }
            actions.append(.killAll)
        case (.gone?, _), (.abandoned?, _):
            updateRun { $0.exit = $0.exit ?? .signal(9) }
            actions.append(.killAll)
        case (nil, _), (.active?, _), (.activating?, _), (.restarted?, _), (.ended?, _): break
        }
    }
}

extension Guard.ServiceRun {
    /// Corrects the cause that was recorded when the stop began, because the stop ended in a kill.
    fileprivate mutating func addKillToCause(of reason: CommandEnd.RunEndReason) {
        if reason == .shutdown {
            exit = .signal(9)
            endCause = "was killed before it had finished stopping, while the machine shuts down"
        } else {
            exit = exit ?? .signal(9)
            endCause += "; what was still stopping was killed"
        }
    }
}
