package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// The response to a service that asks for permission to act as the leader, with `POST /lead` or
/// `raftctl lead`.
package enum PermissionToLead: Hashable, Sendable {
    /// The service has no confirmed lease yet, so its request keeps waiting.
    case notYet
    /// The service may act as the leader in this term, because the guard process enforces the
    /// lease.
    case granted(Term)
    /// The service must not act as the leader, because it is being stopped or its lease is about to
    /// expire.
    case fenced
}

// With `--standby`, the service starts on every peer without a lease. Such a standby warms up, asks
// to lead with `POST /lead`, and gets the response when its peer holds the lease.
extension LeaderCommand {
    /// How long a standby may run without asking to lead before a warning is logged.
    static let slowWarmUpThreshold = Duration.seconds(60)

    /// Starts, stops or promotes the standby, which is the service running ahead of time without a
    /// lease.
    ///
    /// The standby is promoted when this peer holds the lease. Returns `false`, and does nothing,
    /// if `--standby` is off or the service already has a lease. The caller must then call
    /// `syncServiceWithLease` instead.
    mutating func manageStandby<Machine>(on peer: RaftServer<Machine>, _ step: inout ServiceStep)
        -> Bool
    {
        guard settings.isStandby, run?.isStandby != false else { return false }
        lastStartCheck = step.now
        let node = peer.node
        let isWanted = !peer.isStopping && !peer.isWitness && !peer.isDismissed
        if let run, !run.isStopping {
            if !isWanted {
                stopService(&step)
            } else if peer.wantsWork {
                promoteStandby(run, node, &step)
            }
            warnIfWarmUpIsSlow(&step)
        } else if run == nil, isWanted {
            startStandby(&step)
        }
        let isLeading = peer.wantsWork && node.isLeader && run?.hasPendingLeadRequest == true
        retryCleanupIfDue(before: isLeading ? node.durable.term : nil, &step)
        return true
    }

    /// Orders the guard process to start the service without a lease, unless a backoff or a
    /// clean-up is still in progress.
    private mutating func startStandby(_ step: inout ServiceStep) {
        guard step.now >= history.backoffEnd, failedCleanup?.isUnderWay != true else {
            return
        }
        switch guardState {
        case .starting: break
        case .cannotStart(let failure): _ = handleStartFailure(failure, in: .zero, &step)
        case .ready:
            let run = CommandRun(in: .zero, at: step.now, leaseUntil: .zero)
            enterPhase(.ordered(run), at: step.now)
            step.actions.guardOrders.append(.standBy(run: run.number))
        }
    }

    /// Promotes a standby that has asked to lead, by sending the lease to the guard process.
    ///
    /// Does nothing unless this peer holds a long enough lease. The standby gets its response only
    /// after the guard has confirmed the lease.
    private mutating func promoteStandby(
        _ run: CommandRun, _ node: RaftNode, _ step: inout ServiceStep
    ) {
        let term = node.durable.term
        guard run.isReadyToLead, let lease = remainingLeaseIfEnoughToStart(of: node, at: step.now),
            failedCleanup?.hasFinishedAttempt(for: .serviceStart(term)) != false
        else { return }
        self.run?.term = term
        self.run?.leaseUntil = step.now + lease
        enterRunStage(.starting, at: step.now)
        step.actions.guardOrders.append(.lead(term, leaseUntil: step.now + lease))
    }

    /// Logs a warning, once per run, if the standby has not asked to lead within
    /// `slowWarmUpThreshold`.
    private mutating func warnIfWarmUpIsSlow(_ step: inout ServiceStep) {
        guard let run, !run.hasRequestedLead, !run.hasLoggedSlowWarmUp,
            step.now >= run.startOrderTime + Self.slowWarmUpThreshold
        else { return }
        self.run?.hasLoggedSlowWarmUp = true
        step.log(.standbyWarmUpIsSlow(settings.name, Self.slowWarmUpThreshold))
    }

    /// Records that a standby has sent or withdrawn its request to lead.
    ///
    /// `number` identifies the standby's run.
    mutating func updateRequestToLead(
        isPending: Bool, run number: UInt64, _ step: inout ServiceStep
    ) {
        guard let run, run.number == number else { return }
        guard run.isStandby else {
            // The request was withdrawn after the lease went to the guard. The service would hold
            // the lease without ever learning of it, so it is stopped.
            if !isPending, !run.isStopping { stopService(&step) }
            return
        }
        self.run?.hasPendingLeadRequest = isPending
        enterRunStage(run.stage, at: step.now)
        // A standby may ask and withdraw in a tight loop, so only its first request is logged.
        guard isPending, !run.hasRequestedLead else { return }
        self.run?.hasRequestedLead = true
        step.log(.standbyReady(settings.name, after: step.now - run.startOrderTime))
    }

    /// Turns the current run back into a standby if it ended before its promotion reached the guard
    /// process.
    ///
    /// A standby is a run without a lease, and has term zero. Promoting it gives it the leader's
    /// term. If the standby ends before the guard reads that order, the guard's report still
    /// carries term zero. Unless the run's term is reset, the report would be ignored as belonging
    /// to another run.
    mutating func undoPromotionIfStandbyEnded(after report: GuardReport) {
        guard run?.isLeaseConfirmed == false else { return }
        switch report {
        case .ended(.zero, _), .lingers(.zero, _): run?.term = .zero
        default: break
        }
    }

    /// Returns the response that the service gets if it asks to lead at this time.
    func permissionToLead(at now: Instant) -> PermissionToLead {
        guard let run, run.state != .stopping, !check.hasRunReachedLimit else { return .fenced }
        // Without `--standby`, the guard starts the service only under a lease, so there is no
        // confirmation to wait for.
        guard run.isLeaseConfirmed || !settings.isStandby else { return .notYet }
        return now < noticeTime(of: run) ? .granted(run.term) : .fenced
    }

    /// Returns how soon the service could start working if this peer became the leader.
    func readiness<Machine>(on peer: RaftServer<Machine>, at now: Instant)
        -> Fitness.ServiceReadiness
    {
        guard settings.checkScope == .leader else {
            return check.isMachineReady ? .ready : .warming
        }
        guard settings.isStandby else { return .cold }
        guard let run, !peer.avoidsLeadership(at: now) else { return .warming }
        let isReady = run.isStandby ? run.isReadyToLead : run.state != .stopping
        return isReady ? .ready : .warming
    }

    /// Adds the state of the standby to a report for clients.
    ///
    /// A standby (a service that runs without a lease) is reported as `idle`, with its details in a
    /// separate field. `raftctl state --json` documents no better state for it, and it must not
    /// trigger alerts about the service.
    func addStandbyStatus<Machine>(
        to report: inout CommandReport, on peer: RaftServer<Machine>, at now: Instant
    ) {
        guard settings.isStandby, !peer.isWitness else { return }
        guard run?.isLeaseConfirmed != true else {
            report.standby = .answered
            return
        }
        report.standby = fitness(on: peer, at: now).readiness == .ready ? .ready : .warming
        if run == nil, phase != .idle {
            report.timeUntilRestart = max(.zero, history.backoffEnd - now)
        }
        switch phase {
        case .backingOff where !history.wasLastRunStandby: return
        case .backingOff:
            let status = lastExit.status.map { " with status \($0)" } ?? ""
            report.error = report.error ?? .init("the standby exited\(status)")
        case .cannotStart(let failure): report.reason = "the standby cannot start: \(failure)"
        case .idle, .ordered: break
        }
        report.state = .idle
    }

    func addStandbyMetrics(_ report: CommandReport, to text: inout PrometheusText) {
        guard let standby = report.standby else { return }
        text.addStateGauge(
            "raft_standby_state", "Whether the command warms up, waits to lead, or has its term.",
            "state", CommandReport.StandbyState.allCases, standby)
        text.addCounter(
            "raft_standby_exits_total", "How often the command ended by itself before its answer.",
            history.standbyExits)
    }
}

extension CommandRun {
    /// Whether the standby has asked to lead, and is running normally so that it could start
    /// working at once.
    fileprivate var isReadyToLead: Bool {
        hasPendingLeadRequest && state == .running && suspendedProcess == nil
    }
}

extension ServiceServer {
    /// The number that identifies the service's current run, or `nil` if the service is not
    /// running.
    ///
    /// A standby's socket is named after this number.
    package var runNumber: UInt64? { command?.run?.number }

    /// Returns the response that the service gets if it asks to lead at this time.
    package func permissionToLead(at now: Instant) -> PermissionToLead {
        command?.permissionToLead(at: now) ?? .fenced
    }
}
