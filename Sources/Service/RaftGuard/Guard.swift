package import Raft

/// The small process beside the daemon that ends what the daemon started, and announces its death.
///
/// The guard is a value: events go in, actions come out. It knows nothing of Raft except for its
/// orders: a command may run until an instant, and some datagrams must leave when the daemon is
/// dead.
package struct Guard: Hashable, Sendable {
    let plan: GuardPlan
    var phase = Phase.idle
    var daemon = Daemon.alive
    private var will = Will()
    /// Whether the guard has reported that it is ready.
    private(set) var isReady = false
    /// The term of the last command, if the clean-up after it has failed.
    var uncleanedTerm: Term?
    /// The repeat of the clean-up that runs beside a standby, if any.
    var besideStandby: Repeat?
    /// The floating addresses, while this machine may have them.
    var address: HeldAddress?
    /// The checks that run whether or not this peer leads, in place of those of a run.
    var machineChecks: CheckSchedule?
    /// Whether a run keeps the whole grace period of its check; see ``GuardOrder/keepGrace(_:)``.
    var keepsGrace = false
    var units = UnitKeeper()
    /// Until when to open the will once more if the command ends; later, its lease is over anyway.
    private var laterWillUntil: Instant?
    /// Whether the guard has repeated the clean-up without an order.
    private var hasMadeLastAttempt = false

    /// The state of the command.
    enum Phase: Hashable {
        /// No command runs.
        case idle
        case starting(Run)
        case running(Run, CheckSchedule?)
        /// The command was asked to end, and so was everything that it started. They have time to
        /// do so.
        case terminating(Run, because: CommandEnd.Reason, killAt: Instant)
        /// The command has ended or was killed, or its clean-up was killed.
        ///
        /// The guard kills everything that is left, until nothing is left.
        case killing(Run, because: CommandEnd.Reason, next: Instant, pause: Duration)
        /// Everything has ended, and the clean-up runs.
        case cleaning(Run, CommandEnd, limit: Instant)
    }

    /// A command that runs for a leadership, or stands by for one.
    struct Run: Hashable {
        var term: Term
        var leaseUntil: Instant
        var process: UInt32 = 0
        /// Whether the command has no lease yet.
        var isStandby = false
        var stopBy: Instant?
        var exit: ProcessEnd?
        /// What happened to a unit or the address, in words.
        var cause = ""
        /// Whether the main process succeeded and left something running.
        var hasLeftOthers = false
        /// When to look next for a process that a signal has stopped, and the one that the last
        /// look found.
        var nextLook = Instant.zero
        var stopped: UInt32?
        /// Whether the clean-up has already used up its time.
        var isCleanedUp = false
        /// Whether only the clean-up runs, because it has failed before.
        var isRepeat = false
    }

    /// The state of the daemon.
    enum Daemon: Hashable {
        /// The daemon gives orders.
        case alive
        /// The daemon is dead or about to end. First, the command has to end.
        case gone(since: Instant)
        /// The will is open.
        case told(since: Instant, opened: Instant, upTo: Duration, isDone: Bool)
    }

    /// A guard that has nothing to do yet.
    package init(_ plan: GuardPlan) { self.plan = plan }

    /// Whether a command runs, or a part of it, or its clean-up.
    package var isBusy: Bool { phase != .idle }

    /// Whether a repeat of the clean-up runs, or a part of it.
    package var isRepeating: Bool {
        guard besideStandby == nil else { return true }
        return switch phase {
        case .cleaning(let run, _, _), .killing(let run, _, _, _): run.isRepeat
        case .idle, .starting, .running, .terminating: false
        }
    }

    /// Whether another peer may start its command; it waits neither for a repeat nor for a standby.
    private var hasCommandEnded: Bool { !isBusy || isRepeating || isStandingBy }

    /// When the guard next needs ``GuardInput/clockAdvanced``; `nil` if nothing is under way.
    package var deadline: Instant? {
        [
            phaseDeadline, daemonDeadline, besideStandby?.limit, addressDeadline, units.deadline,
            machineCheckDeadline,
        ]
        .compactMap { $0 }.min()
    }

    /// Takes one step: handles an event, and returns the actions that follow, in order.
    package mutating func handle(_ input: GuardInput, at now: Instant) -> [GuardAction] {
        var actions: [GuardAction] = []
        switch input {
        case .begun(let term):
            if let term { cleanUp(after: term, isRepeat: false, at: now, &actions) }
        case .clockAdvanced: break
        case .order(let order): obey(order, at: now, &actions)
        case .daemonDied: loseDaemon(at: now, &actions)
        case .spawned(let task, let process): note(task, startedAs: process, at: now, &actions)
        case .spawnFailed(.cleanup, let errno) where besideStandby != nil:
            endRepeat(.couldNotStart(errno: errno), &actions)
        case .taskEnded(.cleanup, let end, _) where besideStandby != nil:
            endRepeat(TaskFailure(end), &actions)
        case .spawnFailed(.check, let errno) where machineChecks != nil:
            endMachineCheck(.couldNotStart(errno: errno), at: now, &actions)
        case .taskEnded(.check, let end, _) where machineChecks != nil:
            endMachineCheck(TaskFailure(end), at: now, &actions)
        case .spawnFailed(let task, let errno): note(task, failedWith: errno, at: now, &actions)
        case .taskEnded(let task, let end, let leavingOthers):
            if leavingOthers { change { $0.hasLeftOthers = true } }
            note(task, endedWith: end, at: now, &actions)
        case .descendantsGone: noteAllGone(at: now, &actions)
        case .killRefused(let process, let errno):
            actions.append(.report(.cannotEnd(process: process, errno: errno)))
        case .looked(let stopped): note(stopped: stopped, &actions)
        case .addressHeld(let isNew): noteAddress(isNew: isNew, at: now, &actions)
        case .addressRefused(let reason): loseAddress(because: reason, at: now, &actions)
        case .addressDisturbed: hastenRenewal()
        case .unit(let event): note(event, at: now, &actions)
        }
        advance(at: now, &actions)
        keepUnits(at: now, &actions)
        keepAddress(at: now, &actions)
        advanceMachineChecks(at: now, &actions)
        limitRepeat(at: now, &actions)
        reportReadiness(&actions)
        makeLastAttempt(at: now, &actions)
        carryOutWill(at: now, &actions)
        return actions
    }

    /// Repeats a failed clean-up once in the time that is left, because no daemon will order it.
    private mutating func makeLastAttempt(at now: Instant, _ actions: inout [GuardAction]) {
        guard let uncleanedTerm, !isBusy, !hasMadeLastAttempt, let exitLimit,
            now + GuardPlan.cleanupTime < exitLimit
        else { return }
        hasMadeLastAttempt = true
        cleanUp(after: uncleanedTerm, isRepeat: true, at: now, &actions)
    }

    /// Reports that the guard can start a command, as soon as nothing is left of a lost guard's
    /// command.
    private mutating func reportReadiness(_ actions: inout [GuardAction]) {
        guard !isReady, !isBusy else { return }
        isReady = true
        actions.append(.report(.ready))
    }

    private mutating func obey(
        _ order: GuardOrder, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard daemon == .alive else { return }
        switch order {
        case .start(let term, let until): start(term, until, at: now, &actions)
        case .standBy(let run): standBy(run: run, &actions)
        case .lead(let term, let until): lead(term, until, at: now, &actions)
        case .extend(let until): extend(until)
        case .stop(let limit): stop(by: limit, at: now, &actions)
        case .releaseAddress: releaseAddress(&actions)
        case .announceAddress: restartAnnouncements(at: now)
        case .cleanUp(let term) where isStandingBy:
            repeatBesideStandby(after: term, at: now, &actions)
        case .cleanUp(let term): cleanUp(after: term, isRepeat: true, at: now, &actions)
        case .checkMachine(let isOn): checkMachine(isOn, at: now, &actions)
        case .keepGrace(let isOn): keepGrace(isOn)
        case .pause(let isPaused):
            units.pause(isPaused, at: now)
            restartChecks(at: now)
        case .will(let will): self.will = will
        case .quit:
            daemon = .gone(since: now)
            // No lease limits a standby.
            let span = isStandingBy ? plan.notice : GuardPlan.longestStopAtQuit
            stop(by: now + span, at: now, &actions)
        }
    }

    /// Kills the command, because without a daemon, there is no lease under which it could run.
    private mutating func loseDaemon(at now: Instant, _ actions: inout [GuardAction]) {
        if daemon == .alive { daemon = .gone(since: now) }
        killUnlessEnded(at: now, &actions)
    }

    /// When the guard ends at the latest; `nil` while there is a daemon.
    var exitLimit: Instant? {
        switch daemon {
        case .alive: nil
        case .gone(let since), .told(let since, _, _, _): since + GuardPlan.longestAfterDeath
        }
    }

    private var daemonDeadline: Instant? {
        switch daemon {
        case .alive: nil
        case .gone(let since): sparedUnitLimit ?? since + plan.patienceForEnd
        case .told(_, _, _, isDone: true): exitLimit
        case .told(_, let opened, let last, isDone: false):
            will.nextDelay(after: last).map { opened + $0 } ?? laterWillUntil
        }
    }

    /// Opens the will, sends the messages that are due, and ends the guard.
    ///
    /// The will opens when nothing is left of the command, or when that takes too long. In that
    /// case it opens again at the command's end, so that the successor does not wait for the lease.
    /// If the clean-up has failed, the rest of the lease is left for its repeats.
    private mutating func carryOutWill(at now: Instant, _ actions: inout [GuardAction]) {
        if let until = laterWillUntil, case .told(let since, _, _, _) = daemon,
            hasCommandEnded || now >= until
        {
            laterWillUntil = nil
            if hasCommandEnded, uncleanedTerm == nil { daemon = .gone(since: since) }
        }
        if case .gone(let since) = daemon, let limit = sparedUnitLimit {
            guard now >= limit else { return }
            daemon = .told(since: since, opened: now, upTo: .zero, isDone: true)
            actions.append(.closeSocket)
        }
        if case .gone(let since) = daemon, hasCommandEnded || now >= since + plan.patienceForEnd {
            daemon = .told(
                since: since, opened: now, upTo: .microseconds(-1), isDone: false)
            if !hasCommandEnded, let run {
                laterWillUntil = min(run.leaseUntil, since + GuardPlan.longestAfterDeath)
            }
        }
        guard case .told(let since, let opened, let last, let wasDone) = daemon else { return }
        let span = now - opened
        if !wasDone {
            let due = will.due(after: last, upTo: span)
            for message in due {
                guard let bytes = message.datagram(at: now, hasEnded: hasCommandEnded) else {
                    continue
                }
                actions.append(.send(bytes, to: message.address))
            }
            let isDone = will.nextDelay(after: span) == nil && laterWillUntil == nil
            daemon = .told(since: since, opened: opened, upTo: span, isDone: isDone)
            if isDone { actions.append(.closeSocket) }
        }
        guard case .told(_, _, _, isDone: true) = daemon, let exitLimit else { return }
        if !isBusy || now >= exitLimit { actions.append(.exit) }
    }
}

extension Will {
    /// The messages that are due after `last` and not later than `span`, in the order of the will.
    fileprivate func due(after last: Duration, upTo span: Duration) -> [Message] {
        messages.filter { $0.delays.contains { $0 > last && $0 <= span } }
    }

    /// When the next message is due after `span`, counted from the opening.
    fileprivate func nextDelay(after span: Duration) -> Duration? {
        messages.flatMap(\.delays).filter { $0 > span }.min()
    }
}

extension Instant {
    /// Later than every reading of a clock.
    static let distantFuture = Instant(microseconds: 1 << 53 - 1)
}
