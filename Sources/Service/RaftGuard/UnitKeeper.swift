package import Raft

/// Starts systemd's units behind their gate, watches them, and ends them.
///
/// This is a value like the guard that owns it. The daemon has one too, for the units that a lost
/// guard or an earlier run has left behind.
///
/// A start that has passed the gate survives a kill. So the units are gone only when systemd has
/// called them inactive after the gate was shut, and no process is left after that.
package struct UnitKeeper: Hashable, Sendable {
    private enum Phase: Hashable {
        case idle
        /// systemd must accept the start by this instant.
        case starting(limit: Instant)
        case running
        /// A unit has ended by itself, and the owner is about to stop the others.
        case failed
        case stopping
        /// The keeper kills whatever enters the units, and never waits for systemd to do so.
        case killing(next: Instant, areInactive: Bool)
    }

    /// A change that the owner has to know.
    package enum News: Hashable, Sendable {
        case active(process: UInt32)
        case activating
        /// A unit has ended by itself, or cannot be started.
        case ended(CommandEnd)
        /// Nothing is left of the units, and nothing can start them.
        case gone
    }

    private var phase = Phase.idle
    /// The request that is under way, and the next one.
    private var asked: UnitRequest?, wanted: UnitRequest?
    /// When to ask again, if systemd says nothing before.
    private var nextLook: Instant?
    /// When to connect again.
    private var nextConnection: Instant?
    private var restarts: [RestartCount] = []
    private var daemons: [DaemonWatch] = []
    /// Whether a health check watches the units too.
    var hasHealthCheck = false
    /// The crashes that systemd handles by itself, until the owner takes them.
    private var crashes: [CommandEnd] = []
    /// When to read the control groups next, and the interval before that.
    private var nextInspection: Instant?
    private var inspectionInterval = UnitKeeper.inspectionIntervals.lowerBound
    /// Whether to forget failures; the operator should see one that the keeper has not caused.
    private var resets = true
    private var isFinishing = false
    private var stopProgress = StopProgress()
    /// The main process of the first unit; `nil` unless all units are active.
    private var process: UInt32?
    /// Whether only units are left that may finish their `ExecStop=`.
    private(set) var isSparing = false
    /// Whether any such unit is left.
    private(set) var hasSparedUnit = false
    /// Whether only the operator starts the units, so that their end is no failure.
    private(set) var isPaused = false

    /// How long systemd may take to accept a start.
    static let longestSilence = Duration.seconds(10)

    /// The pause between two kills, between two attempts to connect, and between two questions
    /// about units that start or stop.
    static let killPause = Duration.milliseconds(2)
    static let connectionPause = Duration.milliseconds(20)
    static let lookInterval = Duration.milliseconds(250)

    /// The intervals between two readings of the control groups, which grow after each answer.
    ///
    /// The first is short, because systemd calls a unit active just before its program is executed.
    static let inspectionIntervals = Duration.milliseconds(20)...Duration.milliseconds(500)

    package init() {}

    /// Whether nothing of the units runs, as far as this keeper has started or ended them.
    package var isIdle: Bool { phase == .idle }

    var areActive: Bool { process != nil }

    /// When the keeper next needs ``advance(at:)``; `nil` if it only waits for systemd.
    package var deadline: Instant? {
        let own: Instant? =
            switch phase {
            case .starting(let instant), .killing(let instant, _): instant
            case .idle, .running, .failed, .stopping: nil
            }
        return [own, nextConnection, nextLook, nextInspection].compactMap(\.self).min()
    }

    package mutating func start(in term: Term, at now: Instant) -> [UnitAction] {
        phase = .starting(limit: now + Self.longestSilence)
        wanted = .start
        return [.openGate(term)]
    }

    /// Returns the crashes since the last call, except for one that has ended the service.
    mutating func takeCrashes() -> [CommandEnd] {
        defer { crashes = [] }
        return crashes
    }

    /// Begins a pause, or ends it and starts the units that should run.
    mutating func pause(_ isPaused: Bool, at now: Instant) {
        self.isPaused = isPaused
        guard !isPaused, !isIdle, !isEnding else { return }
        phase = .starting(limit: now + Self.longestSilence)
        wanted = .start
    }

    /// Asks systemd to stop the units, even if another program has started them.
    package mutating func stop() -> [UnitAction] {
        guard !isEnding else { return [] }
        phase = .stopping
        wanted = .stop(resets: resets)
        return [.shutGate]
    }

    /// Kills the units, even if another program has started them.
    package mutating func kill(at now: Instant) -> [UnitAction] {
        if case .killing = phase { return [] }
        _ = stop()
        phase = .killing(next: now + Self.killPause, areInactive: false)
        return [.kill]
    }

    private var isEnding: Bool {
        switch phase {
        case .stopping, .killing: true
        case .idle, .starting, .running, .failed: false
        }
    }

    /// Whether systemd has had its time to accept the start.
    package func isStartOverdue(at now: Instant) -> Bool {
        if case .starting(let limit) = phase { now >= limit } else { false }
    }

    /// Returns the actions that are due; call this after each of the other methods.
    package mutating func advance(at now: Instant) -> [UnitAction] {
        guard !isFinishing else {
            let previous = self
            self = UnitKeeper()
            isPaused = previous.isPaused
            daemons = previous.daemons
            for index in daemons.indices { daemons[index].reset() }
            return [.finish]
        }
        var actions: [UnitAction] = []
        if case .killing(let next, let areInactive) = phase, now >= next {
            let pause = isSparing ? Self.connectionPause : Self.killPause
            phase = .killing(next: now + pause, areInactive: areInactive)
            actions.append(.kill)
        }
        if phase != .running { nextInspection = nil }
        if let due = nextInspection, now >= due {
            inspectionInterval = min(inspectionInterval * 2, Self.inspectionIntervals.upperBound)
            nextInspection = now + inspectionInterval
            actions.append(.inspect)
        }
        if nextLook.map({ now >= $0 }) == true { look(at: now) }
        if nextConnection.map({ now >= $0 }) == true { nextConnection = nil }
        if isPaused, wanted == .start { wanted = .watch }
        if asked == nil, nextConnection == nil, let request = wanted.take() {
            asked = request
            actions.append(.ask(request))
        }
        return actions
    }

    private mutating func look(at now: Instant) {
        nextLook = nil
        switch phase {
        case .starting, .running: wanted = wanted ?? .watch
        case .stopping, .killing(_, false):
            guard wanted == nil else { break }
            let mustRepeat = stopProgress.takeRepeat(at: now)
            wanted = mustRepeat ? .stop(resets: resets) : .awaitEnd(resets: resets)
        case .idle, .failed, .killing(_, true): break
        }
    }
}

// What systemd and the kernel say.
extension UnitKeeper {
    /// Notes an event, and returns the news that it brings.
    package mutating func note(_ event: UnitEvent, at now: Instant) -> News? {
        switch event {
        case .changed: look(at: now)
        case .disconnected where isIdle: break
        case .disconnected:
            // `systemctl daemon-reexec` closes the connection, and may lose an order.
            asked = nil
            nextConnection = now + Self.connectionPause
            if case .starting = phase { wanted = .start }
            if isEnding { wanted = .stop(resets: resets) }
            look(at: now)
        case .refused(let reason):
            guard case .starting = phase else { break }
            return fail(CommandEnd(.status(1), because: .itself, cause: "cannot start: \(reason)"))
        case .killed(let isEmpty):
            guard isEmpty, case .killing(_, areInactive: true) = phase else { break }
            phase = .idle
            isFinishing = true
            return .gone
        case .answered(let units, let isShuttingDown):
            hasSparedUnit = units.contains { $0.isSpared && $0.state != .inactive }
            switch asked.take() {
            // An answer from before the end of a pause is out of date.
            case .start?, .watch?:
                return wanted == .start ? nil : watch(units, isShuttingDown, at: now)
            case .stop?, .stopIgnoringOrder?, .awaitEnd?: awaitEnd(of: units, at: now)
            case nil: break
            }
        }
        return nil
    }

    private mutating func awaitEnd(of units: [UnitStatus], at now: Instant) {
        let left = units.filter { $0.state != .inactive }
        isSparing = !left.isEmpty && left.allSatisfy(\.isSpared)
        let deadlocked = stopProgress.update(with: left, at: now)
        if !deadlocked.isEmpty { wanted = .stopIgnoringOrder(deadlocked, resets: resets) }
        guard left.isEmpty else {
            return nextLook = now + Self.lookInterval
        }
        // With `KillMode=process`, an inactive unit may still have processes.
        phase = .killing(next: now, areInactive: true)
        wanted = nil
        nextLook = nil
    }

    private mutating func watch(
        _ units: [UnitStatus], _ isShuttingDown: Bool, at now: Instant
    ) -> News? {
        if case .starting = phase {
            phase = .running
            restarts = units.map { _ in RestartCount() }
        }
        guard phase == .running else { return nil }
        if daemons.count != units.count { daemons = units.map { _ in DaemonWatch() } }
        for (index, unit) in zip(restarts.indices, units) {
            daemons[index].update(with: unit, hasHealthCheck: hasHealthCheck, at: now)
            // `raftd` may get its own signal much later, and the followers must know of the stop.
            if isShuttingDown, unit.hasStopJob, !isPaused { return fail(.atShutdown) }
            guard !isPaused, let end = judge(unit, number: index, at: now) else { continue }
            return fail(isShuttingDown ? .atShutdown : end)
        }
        let known = process
        let areWorking =
            units.allSatisfy { $0.state == .active } && !daemons.contains(where: \.isDead)
        process = areWorking ? units.first?.process : nil
        // systemd reads the files of a stopped unit again for each question, and a pause may be long.
        let areAtRest = units.allSatisfy {
            $0.state == .active || $0.state == .inactive && !$0.hasJob
        }
        let isSettled = areAtRest && !daemons.contains(where: \.needsConfirmation)
        nextLook = isSettled ? nil : now + Self.lookInterval
        inspectionInterval = Self.inspectionIntervals.lowerBound
        nextInspection = units.contains(where: \.needsInspection) ? now + inspectionInterval : nil
        guard process != known else { return nil }
        return process.map { .active(process: $0) } ?? .activating
    }

    /// Counts the crashes of a unit, and returns the end of the service if the unit has caused it.
    private mutating func judge(_ unit: UnitStatus, number index: Int, at now: Instant)
        -> CommandEnd?
    {
        let isAlone = restarts.count == 1
        let count = restarts[index].update(with: unit, at: now)
        var end: CommandEnd?
        if let times = restarts[index].excess {
            end = unit.end("ended \(times) times in a row", hasFailed: true, isAlone: isAlone)
        } else if unit.state == .inactive && !unit.hasJob {
            let event = unit.failure.map { "failed (\($0))" } ?? "has stopped"
            end = unit.end(event, hasFailed: unit.failure != nil, isAlone: isAlone)
        } else if daemons[index].isDead {
            let event = "has no process left, although systemd calls it active"
            end = unit.end(event, hasFailed: true, isAlone: isAlone)
        }
        // The end of the service is counted as an exit, too.
        let handled = end == nil ? count : count - 1
        if handled > 0 {
            let event = "failed\(unit.failure.map { " (\($0))" } ?? ""), and systemd restarts it"
            let crash = unit.end(event, hasFailed: true, isAlone: isAlone)
            crashes += repeatElement(crash, count: handled)
        }
        return end
    }

    private mutating func fail(_ end: CommandEnd) -> News {
        phase = .failed
        resets = false
        return .ended(end)
    }
}

extension UnitStatus {
    /// The end of the service, which this unit has caused by this event.
    fileprivate func end(_ event: String, hasFailed: Bool, isAlone: Bool) -> CommandEnd {
        // A unit can fail although its main process has not, as in `ExecStartPre=`.
        CommandEnd(
            hasFailed && exit == .status(0) ? .status(1) : exit, because: .itself,
            cause: (isAlone ? event : "ended, because \(name) \(event)")
                + ": see journalctl -u \(name)")
    }
}

extension CommandEnd {
    fileprivate static let atShutdown = CommandEnd(
        .status(0), because: .shutdown, cause: "was stopped, because the machine shuts down")
}
