package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// The answer to a command that asks to lead.
package enum LeadAnswer: Hashable, Sendable {
    /// The question has to wait.
    case notYet
    /// The guard has confirmed the lease of this term.
    case granted(Term)
    /// The command was asked to end.
    case fenced
}

// With `--standby`, the command starts without a lease, and asks for one when it is warm.
extension LeaderCommand {
    /// How long a standby may warm up before the log says that it has not asked to lead.
    static let longWarming = Duration.seconds(60)

    /// Starts a standby, or ends it, or puts it under the lease; returns `false` if the command has
    /// a lease already, or needs one to start.
    mutating func standBy<Machine>(on peer: RaftServer<Machine>, _ turn: inout ServiceTurn) -> Bool
    {
        guard settings.isStandby, run?.isStandby != false else { return false }
        lookedAt = turn.now
        let node = peer.node
        let isWanted = !peer.isStopping && !peer.isWitness && !peer.isDismissed
        if let run, !run.isStopping {
            if !isWanted { stop(&turn) } else if peer.wantsWork { lead(run, node, &turn) }
            noteSlowWarming(&turn)
        } else if run == nil, isWanted {
            startStandby(&turn)
        }
        let isLeading = peer.wantsWork && node.isLeader && run?.isAsking == true
        repeatCleanup(before: isLeading ? node.durable.term : nil, &turn)
        return true
    }

    private mutating func startStandby(_ turn: inout ServiceTurn) {
        guard turn.now >= attempts.failures.pauseEnd, failedCleanup?.isUnderWay != true else {
            return
        }
        switch guarding {
        case .awaited: break
        case .impossible(let failure): _ = fail(failure, in: .zero, &turn)
        case .ready:
            let run = CommandRun(in: .zero, at: turn.now, leaseUntil: .zero)
            enter(.ordered(run), at: turn.now)
            turn.actions.guardOrders.append(.standBy(run: run.number))
        }
    }

    /// Tells the guard of the lease if the standby waits for one; its report is the answer.
    private mutating func lead(_ run: CommandRun, _ node: RaftNode, _ turn: inout ServiceTurn) {
        let term = node.durable.term
        guard run.isWaiting, let lease = leaseForStart(of: node, at: turn.now),
            failedCleanup?.hasTried(on: .leading(term)) != false
        else { return }
        self.run?.term = term
        self.run?.leaseUntil = turn.now + lease
        enter(.starting, at: turn.now)
        turn.actions.guardOrders.append(.lead(term, leaseUntil: turn.now + lease))
    }

    private mutating func noteSlowWarming(_ turn: inout ServiceTurn) {
        guard let run, !run.hasAsked, !run.isCalledSlow, turn.now >= run.ordered + Self.longWarming
        else { return }
        self.run?.isCalledSlow = true
        turn.note(.standbySlow(settings.name, Self.longWarming))
    }

    /// Notes whether a question of this run waits.
    mutating func note(isAsking: Bool, run number: UInt64, _ turn: inout ServiceTurn) {
        guard let run, run.number == number else { return }
        guard run.isStandby else {
            // The guard has the lease already, and the command would hold it without ever working.
            if !isAsking, !run.isStopping { stop(&turn) }
            return
        }
        self.run?.isAsking = isAsking
        enter(run.stage, at: turn.now)
        // A standby may ask and withdraw without a pause, so only its first question is logged.
        guard isAsking, !run.hasAsked else { return }
        self.run?.hasAsked = true
        turn.note(.standbyReady(settings.name, after: turn.now - run.ordered))
    }

    /// Notes that the standby has ended before the guard read the order to lead, if that is so.
    mutating func withdrawLease(after report: GuardReport) {
        guard run?.isAnswered == false else { return }
        switch report {
        case .ended(.zero, _), .lingers(.zero, _): run?.term = .zero
        default: break
        }
    }

    /// The answer if the command asks to lead now.
    func leadAnswer(at now: Instant) -> LeadAnswer {
        guard let run, run.state != .stopping, !run.hasFailedCheck else { return .fenced }
        // Without `--standby`, only the guard can have started the process that asks.
        guard run.isAnswered || !settings.isStandby else { return .notYet }
        return now < run.leaseUntil - settings.plan.noticeBeforeEnd ? .granted(run.term) : .fenced
    }

    /// How soon the command would work if this peer led.
    func readiness<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> Fitness.Readiness {
        guard settings.checkScope == .leader else {
            return isPaused || machineCheck?.result == .passing ? .ready : .warming
        }
        guard settings.isStandby else { return .cold }
        guard let run, !peer.shunsLeadership(at: now) else { return .warming }
        return (run.isStandby ? run.isWaiting : run.state != .stopping) ? .ready : .warming
    }

    /// The state of the command as clients see it, with that of its standby.
    ///
    /// Before the answer, the state is `idle`: an earlier `raftctl` knows no other word for it, and
    /// an alert about the service must not fire for a standby.
    func report<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> CommandReport {
        var report = report(of: peer.node, isWanted: peer.wantsWork, at: now)
        guard settings.isStandby, !peer.isWitness else { return report }
        guard run?.isAnswered != true else {
            report.standby = .answered
            return report
        }
        report.standby = fitness(on: peer, at: now).readiness == .ready ? .ready : .warming
        if run == nil, phase != .idle {
            report.nextTry = max(.zero, attempts.failures.pauseEnd - now)
        }
        switch phase {
        case .backingOff where !attempts.wasStandby: return report
        case .backingOff:
            let status = attempts.lastStatus.map { " with status \($0)" } ?? ""
            report.reason = report.reason ?? "the standby exited\(status)"
        case .cannotStart(let failure): report.reason = "the standby cannot start: \(failure)"
        case .idle, .ordered: break
        }
        report.state = .idle
        return report
    }

    func addStandbyMetrics(_ report: CommandReport, to text: inout PrometheusText) {
        guard let standby = report.standby else { return }
        text.states(
            "raft_standby_state", "Whether the command warms up, waits to lead, or has its term.",
            "state", CommandReport.Standby.allCases, standby)
        text.counter(
            "raft_standby_exits_total", "How often the command ended by itself before its answer.",
            attempts.standbyExits)
    }
}

extension CommandRun {
    /// Whether a standby has asked to lead, and could go on at once.
    fileprivate var isWaiting: Bool { isAsking && state == .running && stopped == nil }
}

extension ServiceServer {
    /// The number of the command's present run, which names a standby's socket; `nil` if none runs.
    package var run: UInt64? { command?.run?.number }

    /// The answer if the command asks to lead now.
    package func leadAnswer(at now: Instant) -> LeadAnswer {
        command?.leadAnswer(at: now) ?? .fenced
    }
}
