internal import Raft
package import RaftGuard
internal import RaftWire
internal import RaftServer

/// Decides when the leader's command starts, how long its lease is, and when it must end.
///
/// A guard runs the command, and remembers the end of the last lease that it was told.
struct LeaderCommand: Hashable, Sendable {
    let settings: CommandSettings
    var phase = Phase.idle
    /// When the phase began, or the stage of the run.
    private(set) var since: Instant
    var guarding = Guarding.awaited
    var attempts: CommandAttempts
    var interruptions = Interruptions()
    /// When the server last checked for a start; one that was due before is no deadline.
    var lookedAt: Instant
    /// The part of an earlier run that could not be ended, in words, until another run has started.
    var survivor: String?
    /// The clean-up that has to be repeated, until it succeeds or another run has started.
    var failedCleanup: FailedCleanup?
    /// How the peer exits; `nil` while it runs on.
    var departure: Departure?
    /// Why the command has no socket for the store; `nil` if it has one.
    var socketProblem: String?
    /// Why this machine could not serve at the floating addresses; `nil` if it could.
    var networkProblem: String?
    /// A problem of the network that may still pass, and when it begins to count.
    var networkDoubt: NetworkDoubt?
    /// Whether this machine has the floating addresses, as the guard has reported.
    var holdsAddress = false
    /// The check of `--check-on all`; `nil` unless the guard has the order to run it.
    var machineCheck: MachineCheck?
    /// When the kernel got one of the addresses, or the guard last let go; `nil` if it has none.
    var addressSeen: Instant?
    /// The peers that this leader does not hear, while it has the addresses.
    var silentPeers: [NodeID] = []
    /// What this machine's files say about the service and its gates.
    var inspection = ServiceInspection()
    /// Whether the peer is paused, and whether the present guard has been told so.
    var isPaused = false, isGuardPaused = false
    /// Whether the present guard has the order to keep the whole grace period of the check.
    var doesGuardKeepGrace = false
    /// When this peer may next hand over because it has no socket.
    private var nextSocketResignation = Instant.zero

    /// The command starts only if it may run for at least this long without a renewal.
    private static let leastRun = Duration.milliseconds(40)

    /// The guard is told of a longer lease only if it is longer by this span: without other peers,
    /// the lease is longer at every instant.
    private static let leastExtension = Duration.milliseconds(10)

    /// How often a peer without a socket hands over: if no peer has one, the command must not move
    /// all the time.
    private static let socketResignation = Duration.seconds(600)

    enum Phase: Hashable {
        case idle
        case ordered(CommandRun)
        case backingOff
        case cannotStart(StartFailure)
    }

    enum Guarding: Hashable { case awaited, ready, impossible(StartFailure) }

    /// A hurried peer does not wait for a repeat of the clean-up.
    enum Departure: Hashable { case orderly, hurried }

    init(_ settings: CommandSettings, at now: Instant) {
        self.settings = settings
        since = now
        lookedAt = now
        attempts = CommandAttempts(settings)
    }

    /// The run that was ordered and has not ended since; entering another phase ends it.
    var run: CommandRun? {
        get { if case .ordered(let run) = phase { run } else { nil } }
        set { if let newValue { phase = .ordered(newValue) } }
    }

    /// Whether nothing can end the command or its clean-up, so that no other one starts and nobody
    /// waits for it.
    var isStuck: Bool { run?.isStuck == true || failedCleanup?.isStuck == true }

    /// The command as the peer sees it; a standby does nothing that a hand-over has to wait for.
    var work: Work {
        guard run?.isStandby != true else {
            return failedCleanup?.isStuck == true ? .stuck : .ended
        }
        return run?.isStuck == false ? .running : isStuck ? .stuck : .ended
    }

    mutating func enter(_ next: Phase, at now: Instant) {
        phase = next
        since = now
    }

    mutating func enter(_ stage: CommandRun.Stage, at now: Instant) {
        run?.stage = stage
        since = now
    }

    /// When the command may start or must have ended, if nothing else wakes the server before.
    func deadline(of node: RaftNode) -> Instant? {
        if let run, !canRepeatCleanup { return run.limit }
        let cleanup = canRepeatCleanup ? failedCleanup?.deadline : nil
        guard guarding != .awaited, let start = earliestStart(of: node), start > lookedAt else {
            return cleanup
        }
        return start.orEarlier(cleanup)
    }

    /// When the pause is over and every earlier lease has expired, if this peer leads.
    ///
    /// A standby starts on every peer, and needs no lease for that.
    private func earliestStart(of node: RaftNode) -> Instant? {
        guard !settings.isStandby || run != nil else { return attempts.failures.pauseEnd }
        return node.leaseFreeFrom.map { max(attempts.failures.pauseEnd, $0) }
    }

    /// What is left of the lease, if that is enough for the command to begin its work.
    func leaseForStart(of node: RaftNode, at now: Instant) -> Duration? {
        node.lease(at: now).flatMap {
            $0 >= settings.plan.noticeBeforeEnd + Self.leastRun ? $0 : nil
        }
    }
}

// Orders to the guard.
extension LeaderCommand {
    /// Keeps the command in step with the lease of this peer, and returns the consequence if it
    /// cannot be started.
    ///
    /// The command starts when a lease begins and it is wanted, and ends when the leadership is
    /// gone. In between, the guard is told of every extension.
    mutating func follow(
        _ node: RaftNode, isWanted: Bool, _ turn: inout ServiceTurn
    ) -> CommandAttempts.Consequence? {
        lookedAt = turn.now
        guard let run else {
            let consequence = isWanted ? start(node, &turn) : nil
            repeatCleanup(before: isWanted && node.isLeader ? node.durable.term : nil, &turn)
            return consequence
        }
        if run.state == .running { attempts.note(run, runningFor: turn.now - since) }
        if !node.isLeader || node.durable.term != run.term {
            if !run.isStopping { stop(by: run.leaseUntil, &turn) }
        } else if let lease = node.lease(at: turn.now), !run.isStuck,
            turn.now + lease >= run.leaseUntil + Self.leastExtension,
            // After that, the guard has already asked the command to end.
            turn.now < run.leaseUntil - settings.plan.noticeBeforeEnd
        {
            self.run?.leaseUntil = turn.now + lease
            turn.actions.guardOrders.append(.extend(until: turn.now + lease))
        } else if turn.now >= run.leaseUntil, settings.plan.service == .units {
            // A long `ExecStop=` outlasts the guard, so no report says that the unit lingers.
            let limit = turn.now + settings.plan.longestEnd
            self.run?.expectEnd(by: limit)
        }
        return nil
    }

    /// Orders the start of the command if there is a lease for it; fails if there can be no guard.
    private mutating func start(
        _ node: RaftNode, _ turn: inout ServiceTurn
    ) -> CommandAttempts.Consequence? {
        guard turn.now >= attempts.failures.pauseEnd,
            let lease = leaseForStart(of: node, at: turn.now)
        else { return nil }
        switch guarding {
        case .awaited: return nil
        case .impossible(let failure): return fail(failure, in: node.durable.term, &turn)
        case .ready:
            guard failedCleanup?.hasTried(on: .leading(node.durable.term)) != false else {
                return nil
            }
            let run = CommandRun(in: node.durable.term, at: turn.now, leaseUntil: turn.now + lease)
            enter(.ordered(run), at: turn.now)
            turn.actions.guardOrders.append(.start(run.term, leaseUntil: run.leaseUntil))
            return nil
        }
    }

    /// Asks the command to end, within its grace.
    mutating func stop(_ turn: inout ServiceTurn) {
        stop(by: turn.now + settings.plan.plannedGrace, &turn)
    }

    /// Asks the command to end, and has it killed if it still runs at `limit`.
    mutating func stop(by limit: Instant, _ turn: inout ServiceTurn) {
        guard let run else { return }
        if !run.isStopping { enter(.stopping, at: turn.now) }
        let end = max(turn.now, limit) + settings.plan.longestEnd
        self.run?.expectEnd(by: end)
        turn.actions.guardOrders.append(.stop(by: limit))
    }

    /// Tells the guard when a pause begins or ends, and forgets the earlier results of the check.
    mutating func pause(_ isPaused: Bool, _ turn: inout ServiceTurn) {
        if isPaused != self.isPaused {
            self.isPaused = isPaused
            if run?.state == .failingCheck { enter(.running(isFailingCheck: false), at: turn.now) }
            run?.checkFailure = nil
            run?.isChecked = false
            machineCheck?.result = nil
        }
        guard guarding == .ready, isPaused != isGuardPaused else { return }
        isGuardPaused = isPaused
        turn.actions.guardOrders.append(.pause(isPaused))
    }

    /// Stops the command if it has no socket, and resigns for that.
    mutating func resignWithoutSocket(_ turn: inout ServiceTurn) -> CommandAttempts.Consequence? {
        guard socketProblem != nil, let run, !run.isStandby, turn.now >= nextSocketResignation
        else {
            return nil
        }
        nextSocketResignation = turn.now + Self.socketResignation
        stop(&turn)
        attempts.failures.note(.init(.run, in: run.term), unpreferredUntil: nextSocketResignation)
        return .resign
    }

    mutating func giveUpWaiting(_ turn: inout ServiceTurn) {
        if let limit = run?.limit, turn.now >= limit {
            giveUp(
                because: settings.plan.service == .units ? "systemd has not stopped it yet" : "",
                &turn)
        }
        if failedCleanup?.giveUpWaiting(at: turn.now) == true {
            turn.note(.commandLingers("the clean-up", ""))
        }
    }

    mutating func giveUp(because reason: String, _ turn: inout ServiceTurn) {
        guard !isStuck else { return }
        run?.giveUp(because: reason)
        turn.note(.commandLingers(settings.name, reason))
    }
}

// Reports for clients.
extension LeaderCommand {
    /// The state of this peer's command, as clients see it.
    func report(of node: RaftNode, isWanted: Bool, at now: Instant) -> CommandReport {
        let nextTry = isWanted ? earliestStart(of: node).map { max(.zero, $0 - now) } : nil
        var report = CommandReport(
            state: .idle, since: now - since, exits: attempts.exits,
            lastStatus: attempts.lastStatus.map { UInt64($0) }, reason: survivor)
        report.cleanup = failedCleanup?.problem
        report.failedCheck = attempts.hasFailedCheck
        interruptions.add(to: &report, node.timing, at: now)
        report.mayEscape = settings.mayEscape
        report.unit = settings.unit
        switch phase {
        case .idle:
            guard case .impossible(let failure) = guarding else { break }
            report.state = .cannotStart
            report.reason = "\(failure)"
        case .ordered(let run):
            report.state = run.state
            report.process = run.process.map { UInt64($0) }
            if isPaused, run.state == .starting { report.state = .idle }
            report.reason =
                run.trouble ?? survivor ?? socketProblem.map { "it has no socket: \($0)" }
            report.isUnchecked = settings.plan.check != nil && !run.isStandby && !run.isChecked
            let uptime = attempts.uptime(of: run, at: now)
            report.failures = attempts.failures.inRow(despiteRunOf: uptime, at: now)
        case .backingOff:
            report.state = .backingOff
            report.nextTry = nextTry
            report.reason = survivor ?? attempts.advice
        case .cannotStart(let failure):
            report.state = .cannotStart
            report.nextTry = nextTry
            report.reason = "\(failure)"
        }
        report.failing = node.fitness.reason
        // A unit that finishes its `ExecStop=` may already be running beside its successor.
        if settings.plan.service == .units, !node.isLeader, let run, now >= run.leaseUntil {
            report.failing = .stuck
        }
        addInspection(to: &report)
        addMachineCheck(to: &report)
        addAddresses(to: &report, at: now)
        return report
    }

    func addMetrics(_ report: CommandReport, to text: inout PrometheusText) {
        text.states(
            "raft_command_state", "What the guarded command is doing.", "state",
            CommandReport.State.allCases, report.state)
        text.counter(
            "raft_command_exits_total",
            "How often the service ended by itself, not counting a standby before its answer.",
            report.exits - attempts.standbyExits)
        text.counter(
            "raft_command_interruptions_total",
            "How often a lapsed lease has ended the service on this peer.", interruptions.total)
        text.gauge(
            "raft_command_last_status", "The last exit status of the service; -1 before the first.",
            report.lastStatus.map { "\($0)" } ?? "-1")
        text.gauge(
            "raft_command_next_try_seconds",
            "How long until the guarded command is started again; 0 where that is not to be.",
            (report.nextTry ?? .zero).inSeconds)
        text.gauge(
            "raft_command_stopped", "Whether a signal has stopped the guarded command (SIGSTOP).",
            run?.stopped == nil ? "0" : "1")
        text.gauge(
            "raft_cleanup_failed", "Whether the clean-up has failed, and is being repeated.",
            report.cleanup == nil ? "0" : "1")
    }
}

/// A command that runs only on the leader.
package struct CommandSettings: Hashable, Sendable {
    package typealias ExitPolicy = RaftGuard.ExitPolicy

    /// The name of the command in the log: its program, its units, or else its addresses.
    package let name: String

    /// The name without `.service`, if the service consists of one systemd unit.
    package var unit: String?

    package let exitPolicy: ExitPolicy
    package let plan: GuardPlan

    /// Whether the command starts on every peer, and asks for the lease when it is warm.
    package var isStandby: Bool

    /// Whether the command may start processes as another user, which this peer may not kill.
    package var mayEscape = false

    package var checkScope = CheckScope.leader

    /// The floating addresses, without prefixes and interfaces.
    package var addresses: [String] = []

    package init(
        name: String, exitPolicy: ExitPolicy, plan: GuardPlan = GuardPlan(), isStandby: Bool = false
    ) {
        self.isStandby = isStandby
        self.name = name
        self.exitPolicy = exitPolicy
        self.plan = plan
    }
}
