internal import Raft

/// The guard's reactions to the units that stand in for its command.
extension Guard {
    /// Does everything about the units that is due.
    mutating func keepUnits(at now: Instant, _ actions: inout [GuardAction]) {
        if units.isStartOverdue(at: now) {
            note(.refused("systemd does not answer"), at: now, &actions)
        }
        actions += units.advance(at: now).map(GuardAction.unit)
    }

    /// Until when the will waits for a unit that finishes its `ExecStop=`; `nil` if there is none.
    ///
    /// The work of such a unit goes on meanwhile, so nothing may hurry a successor. After the
    /// lease, the other peers need no will.
    var sparedUnitLimit: Instant? {
        guard units.hasSparedUnit, let run else { return nil }
        return run.leaseUntil.orEarlier(exitLimit)
    }

    mutating func note(_ event: UnitEvent, at now: Instant, _ actions: inout [GuardAction]) {
        let news = units.note(event, at: now)
        for crash in units.takeCrashes() {
            if let run { actions.append(.report(.crashed(run.term, crash))) }
        }
        switch (news, phase) {
        case (.active(let process)?, .running(let run, _)):
            actions.append(.report(.started(run.term, process: process)))
            restartChecks(at: now)
        case (.activating?, .running(let run, _)):
            actions.append(.report(.activating(run.term)))
            restartChecks(at: now)
        case (.ended(let end)?, .running(var run, let checks)):
            // The other units get their grace, because each is a service of its own.
            run.exit = end.exit
            run.cause = end.cause
            terminate(
                run, checks, because: end.reason, killAt: now + plan.plannedGrace, at: now, &actions
            )
        case (.gone?, .terminating(var run, let reason, _)):
            run.exit = run.exit ?? .status(0)
            kill(run, because: reason, at: now, &actions)
        case (.gone?, _):
            change { $0.exit = $0.exit ?? .signal(9) }
            actions.append(.killAll)
        case (nil, _), (.active?, _), (.activating?, _), (.ended?, _): break
        }
    }
}
