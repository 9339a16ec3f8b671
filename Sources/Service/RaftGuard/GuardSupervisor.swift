package import Raft

/// The daemon's side of its guard: when to start one, when to act in its place, and when to replace
/// it.
///
/// This is a value like the guard itself: events go in, actions come out. The daemon never signals
/// a guard that works. Whenever the daemon ends, its orders end, and then the guard ends by itself.
package struct GuardSupervisor: Hashable, Sendable {
    private enum Phase: Hashable {
        /// No guard runs, and nothing is left of the last one. The next guard starts at this
        /// instant.
        case absent(until: Instant)
        /// A guard runs.
        case present(LeaseWatchdog)
        /// The guard is gone, but perhaps not everything that it started.
        ///
        /// The daemon kills the rest again at `next`, after pauses that grow. A killed process may
        /// end much later, when a disk lets go of it.
        case clearing(next: Instant, pause: Duration)
        /// The daemon may end.
        case left
    }

    private let plan: GuardPlan
    private var phase: Phase
    /// The term of the last command that still needs a clean-up.
    private var uncleanedTerm: Term?
    /// The earliest start of the next guard: guards that are lost at once are replaced with a
    /// pause.
    private var pauseEnd = Instant.zero
    /// The will that the next guard gets as well.
    private var will = Will()
    /// When a daemon that has to end stops waiting; `nil` if it does not have to end.
    private var leaveBy: Instant?
    /// Why no guard could be started, if so; each reason is reported once.
    private var problem: String?
    /// Ends the units of a lost guard.
    private var units = UnitKeeper()

    /// Everything that can happen to the supervisor.
    package enum Input: Hashable, Sendable {
        /// Time has passed; needed when the ``GuardSupervisor/deadline`` is reached.
        case clockAdvanced
        /// The server gives an order. Without a guard, the order is lost, except for a will.
        case order(GuardOrder)
        /// The guard sent a report.
        case report(GuardReport)
        /// The guard has ended, or reads so slowly that its channel is full.
        case guardLost
        /// A guard could not be started.
        case cannotStart(String)
        /// Nothing is left of what a guard started, except for processes that the system protects.
        case cleared
        case unit(UnitEvent)
        /// The daemon has to end, and so has its command, whose lease ends at this instant.
        case leave(leaseUntil: Instant)
    }

    /// Everything that the supervisor can ask for.
    package enum Action: Hashable, Sendable {
        /// Start another guard; this is its first input.
        case start(cleaningUpAfter: Term?)
        /// Send the guard an order.
        case tell(GuardOrder)
        /// Kill what the guard has started, as far as it can be found.
        case killCommand
        /// Kill the guard and what it started, and let go of the guard.
        ///
        /// The daemon then becomes the parent of what is left.
        case killGuard
        /// Kill the guard and what has come from it, and report when nothing is left
        /// (``Input/cleared``).
        case clear
        /// Remove the floating addresses in the guard's place.
        case releaseAddress
        case unit(UnitAction)
        /// Tell the server that a unit of a lost guard finishes its `ExecStop=`.
        case reportDeactivating
        /// Tell the server that the guard and its command are gone.
        case reportGone
        /// Tell the server that no guard can be started.
        case reportProblem(String)
    }

    /// How long after the end of its lease a guard may take to quit.
    static let longestQuit = Duration.seconds(2)

    /// How long a daemon that has to end waits for what a guard left behind.
    static let longestClearing = Duration.seconds(1)

    /// The pause before the next attempt if a guard cannot be started, or is lost at once.
    static let retryPause = Duration.seconds(1)

    /// The pauses between attempts to kill what was left behind: the first and the longest.
    static let clearingPauses = Duration.milliseconds(1)...Duration.milliseconds(100)

    /// Supervises the first guard, which has just started with this plan.
    package init(_ plan: GuardPlan, at now: Instant) {
        self.plan = plan
        phase = .present(LeaseWatchdog(plan, at: now))
    }

    /// Whether the daemon may end, because there is nothing left to wait for.
    package var hasLeft: Bool { phase == .left }

    /// When the supervisor next needs ``Input/clockAdvanced``; `nil` if nothing is under way.
    package var deadline: Instant? {
        let next: Instant? =
            switch phase {
            case .absent(let until): until
            case .present(let watchdog): watchdog.deadline
            case .clearing(let next, _): next.orEarlier(units.deadline)
            case .left: nil
            }
        return hasLeft ? nil : next?.orEarlier(leaveBy) ?? leaveBy
    }

    /// Takes one step: handles an event, and returns the actions that follow, in order.
    package mutating func handle(_ input: Input, at now: Instant) -> [Action] {
        let actions = react(to: input, at: now)
        return actions + units.advance(at: now).map(Action.unit)
    }

    /// The removal of the addresses, if there are any.
    private var release: [Action] { plan.holdsAddress ? [.releaseAddress] : [] }

    private mutating func react(to input: Input, at now: Instant) -> [Action] {
        switch input {
        case .unit(let event):
            let wasSparing = units.isSparing
            if units.note(event, at: now) == .gone { return [.clear] }
            return units.isSparing && !wasSparing ? [.reportDeactivating] : []
        case .clockAdvanced: return advance(at: now)
        case .order(let order): return give(order, at: now)
        case .report(let report):
            note(report, at: now)
            return []
        case .guardLost:
            guard case .present = phase else { return [] }
            return clear(at: now)
        case .cannotStart(let reason):
            phase = leaveBy == nil ? .absent(until: now + Self.retryPause) : .left
            defer { problem = reason }
            return reason == problem ? [] : [.reportProblem(reason)]
        case .cleared:
            guard case .clearing = phase, units.isIdle else { return [] }
            // The guard may have renewed the addresses while it was being killed.
            guard leaveBy == nil else { return release + finish(at: now) }
            phase = .absent(until: max(now, pauseEnd))
            // The server must know this before another guard can take an order.
            return release + [.reportGone]
        case .leave(let lease): return leave(lease, at: now)
        }
    }

    private mutating func note(_ report: GuardReport, at now: Instant) {
        watch { $0.note(report, at: now) }
        switch report {
        case .ready:
            problem = nil
            uncleanedTerm = nil
        case .ended, .cannotStart: uncleanedTerm = nil
        case .started, .cleaning, .cannotEnd, .lingers, .stopped, .checked, .cleanupFailed,
            .repeated, .activating, .deactivating, .address, .crashed:
            break
        }
    }

    private mutating func watch(_ body: (inout LeaseWatchdog) -> Void) {
        guard case .present(var watchdog) = phase else { return }
        body(&watchdog)
        phase = .present(watchdog)
    }

    private mutating func give(_ order: GuardOrder, at now: Instant) -> [Action] {
        if case .will(let will) = order { self.will = will }
        guard case .present(let watchdog) = phase else { return [] }
        // An order to start that was meant for a lost guard is not for the next one.
        if case .start(let term, _) = order {
            guard watchdog.isIdle else { return [] }
            uncleanedTerm = plan.hasCleanup ? term : nil
        }
        if case .lead(let term, _) = order {
            guard watchdog.isStandingBy else { return [] }
            uncleanedTerm = plan.hasCleanup ? term : nil
        }
        if case .standBy = order, !watchdog.isIdle { return [] }
        if case .cleanUp = order, !watchdog.isIdle, !watchdog.isStandingBy { return [] }
        watch { $0.note(order, at: now) }
        return [.tell(order)]
    }

    private mutating func advance(at now: Instant) -> [Action] {
        if let leaveBy, now >= leaveBy { return giveUp(at: now) }
        switch phase {
        case .absent(let until) where now >= until: return replace(at: now)
        case .present(var watchdog):
            let step = watchdog.advance(at: now)
            phase = .present(watchdog)
            switch step {
            case .nothing: return []
            case .killCommand:
                return [.killCommand] + (plan.service == .units ? [.unit(.kill)] : []) + release
            case .replaceGuard: return clear(at: now)
            }
        case .clearing(let next, let pause) where now >= next:
            phase = .clearing(
                next: now + pause, pause: min(pause * 2, Self.clearingPauses.upperBound))
            return [.clear]
        case .absent, .clearing, .left: return []
        }
    }

    /// Kills the guard and what it has started.
    private mutating func clear(at now: Instant) -> [Action] {
        let pause = Self.clearingPauses.lowerBound
        phase = .clearing(next: now + pause, pause: pause)
        if leaveBy != nil { leaveBy = now + Self.longestClearing }
        let kill = plan.service == .units ? units.kill(at: now).map(Action.unit) : []
        return [.killGuard] + kill + release + [.clear]
    }

    private mutating func replace(at now: Instant) -> [Action] {
        pauseEnd = now + Self.retryPause
        phase = .present(LeaseWatchdog(plan, at: now, isCleaningUp: uncleanedTerm != nil))
        return [.start(cleaningUpAfter: uncleanedTerm)]
            + (will.messages.isEmpty ? [] : [.tell(.will(will))])
    }

    /// Lets the daemon end, unless a command still needs a clean-up.
    ///
    /// In that case, one more guard makes a single attempt.
    private mutating func finish(at now: Instant) -> [Action] {
        guard uncleanedTerm != nil else {
            phase = .left
            return []
        }
        defer { uncleanedTerm = nil }
        leaveBy = now + Self.longestQuit
        return replace(at: now) + [.tell(.quit)]
    }

    private mutating func leave(_ lease: Instant, at now: Instant) -> [Action] {
        switch phase {
        case .present:
            leaveBy = max(now, lease) + Self.longestQuit
            return [.tell(.quit)]
        case .clearing:
            leaveBy = now + Self.longestClearing
            return []
        case .absent, .left: return finish(at: now)
        }
    }

    /// Stops waiting.
    ///
    /// If a guard still runs, it is killed first.
    private mutating func giveUp(at now: Instant) -> [Action] {
        guard case .present = phase else {
            phase = .left
            return []
        }
        return clear(at: now)
    }
}
