package import Raft
internal import RaftGuard
package import RaftServer
internal import RaftStore
internal import RaftWire

/// The decision logic of `raftd`, which combines a Raft peer with the management of the user's
/// service and with the key-value store.
///
/// This type does no I/O. The event loop passes it a batch of ``ServiceInput`` values and the
/// current time, and the host carries out the ``ServiceActions`` that it returns. The simulator
/// therefore runs the same code as `raftd`.
///
/// The server consists of these parts:
///
/// - `RaftServer` is the peer. It elects the leader, replicates the log, and holds the lease,
///   during which no other peer can act as the leader.
/// - `LeaderCommand` decides when the service starts and stops. Its orders go to the guard, a
///   separate process that runs the service.
/// - `StoreRequestHandler` turns clients' requests into proposals and reads.
/// - `LastWillWriter` prepares the datagrams that the guard sends if `raftd` dies.
/// - `LeaderChangeNotifier` runs the `--on-change` hook.
///
/// The peer knows nothing about the other parts. They follow its lease, and `syncPeerAndService`
/// tells the peer whether the service is still running, so that a hand-over waits for the service
/// to end.
package struct ServiceServer<Machine: StoreProvider>: Server, Hashable {
    package var peer: RaftServer<Machine>
    /// The state of the user's service, or `nil` if this peer has no service configured.
    var command: LeaderCommand?
    var storeHandler = StoreRequestHandler()
    private var lastWillWriter = LastWillWriter()

    /// The scheduler of the `--on-change` hook, or `nil` if no hook is configured.
    var notifier: LeaderChangeNotifier?
    /// The progress of the shutdown, or `nil` if `raftd` is not shutting down.
    var shutdown: ShutdownProgress?
    var systemState = SystemState.running

    /// The time at which the peer stops waiting for this machine to finish booting.
    ///
    /// While the machine boots, the peer does not take over leadership from a working leader.
    private let bootDeadline: Instant

    /// The digest of the service's options, which clients compare between the peers.
    private let serviceDigest: String?

    /// Creates the server from the state that the peer saved before its last exit.
    ///
    /// `command` describes the user's service, and `hasHook` says whether `--on-change` is set. The
    /// other arguments are passed on to `RaftServer`.
    package init(
        _ settings: ServerSettings, command: CommandSettings? = nil, hasHook: Bool = false,
        serviceDigest: String? = nil,
        restoring durable: DurableState, log: Log = Log(), snapshot: Snapshot? = nil,
        machine: Machine? = nil, reaching family: SocketAddress.Family = .ipv4, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.serviceDigest = serviceDigest
        bootDeadline = now + SystemState.longestBoot
        var settings = settings
        settings.timing.leaseNotice = command?.plan.noticeBeforeEnd ?? .zero
        settings.hasCommand = command != nil
        settings.isAddressOnly = command?.plan.service == .nothing
        settings.exitsAfterFailedRun = command?.exitsAfterFailedRun ?? false
        settings.longestCheckedStart = command?.plan.check?.longestStart ?? .zero
        settings.usesFencingTokens = command != nil || hasHook
        peer = RaftServer(
            settings, restoring: durable, log: log, snapshot: snapshot, stateMachine: machine,
            reaching: family, at: now, using: &generator)
        self.command = command.map { LeaderCommand($0, at: now) }
        notifier = hasHook ? LeaderChangeNotifier() : nil
        reportFitness(at: now)
    }

    package var node: RaftNode { peer.node }

    package var deadline: Instant {
        peer.deadline.orEarlier(command?.nextWakeUpTime(given: peer.node)).orEarlier(
            storeHandler.deadline
        )
        .orEarlier(notifier?.deadline).orEarlier(command?.pendingNetworkProblem?.until)
        .orEarlier(shutdown?.followerDelay?.deadline)
    }

    /// The time by which the service will certainly have ended, even if `raftd` dies.
    ///
    /// It is zero if the service is not running under a lease.
    package var serviceLeaseEnd: Instant { command?.run?.leaseUntil ?? .zero }

    package static func makeInput(_ input: ServerInput) -> ServiceInput { .peer(input) }

    package mutating func runStep(
        _ inputs: [ServiceInput], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServiceOutput {
        var step = ServiceStep(peer: peer.beginStep(at: now, using: &generator))
        handleInputsAndFinishStep(inputs, &step)
        step.peer.returnGenerator(to: &generator)
        return step.peer.makeOutput(adding: step.actions)
    }

    @_specialize(where Machine == Store)
    private mutating func handleInputsAndFinishStep(
        _ inputs: [ServiceInput], _ step: inout ServiceStep
    ) {
        if let term = command?.interruptedTerm(at: step.now) { peer.report(.interrupted(in: term)) }
        command?.reportAvailability(to: &peer, systemState, at: step.now)
        for input in inputs {
            handleInput(input, &step)
            let wasRoutine = step.peer.finishInput()
            if !wasRoutine { syncPeerAndService(&step) }
        }
        let isLeaseUrgent = command?.needsLeaseUpdate(from: peer.node, at: step.now) == true
        if !isLeaseUrgent, peer.finishStepIfRoutine(&step.peer) {
            return storeHandler.deliverResults(from: &peer, &step)
        }
        manageService(&step)
        peer.finishStep(&step.peer)
        finishStep(&step)
    }

    /// Lets the peer plan the step, and then starts or stops the service or extends its lease.
    ///
    /// This is not inlined, because routine steps would pay for its large stack frame.
    @inline(never) @_specialize(where Machine == Store)
    private mutating func manageService(_ step: inout ServiceStep) {
        if let pending = command?.pendingNetworkProblem {
            handleInput(.networkChanged(problem: pending.problem), &step)
        }
        command?.interruptions.recordOutageIfEnded(peer.node, at: step.now)
        command?.history.forgetFailureStreakIfOutdated(peer.node, at: step.now)
        command?.restoreFailureAfterExit(peer.node, at: step.now)
        command?.markStuckIfOverdue(&step)
        syncPeerAndService(&step)
        if command?.socketProblem != nil, peer.wantsWork, peer.work.state != .stuck, !peer.isPaused,
            peer.canHandOver(at: step.now)
        {
            applyFailureReaction(command?.resignIfStoreSocketIsMissing(&step), &step)
        }
        peer.planStep(&step.peer)
        shutdown?.followerDelay?.queryLeaderIfDue(of: &peer, &step)
        syncPeerAndService(&step)
        command?.startOrStopMachineHealthCheck(on: peer, &step)
        command?.announceAddressesIfPeerReturned(to: peer, &step)
        command?.updateHealthCheckGracePolicy(peer.node, &step)
        if command?.manageStandby(on: peer, &step) != true {
            command?.abandonLeaseIfReplaced(on: &peer, &step)
            applyFailureReaction(command?.syncServiceWithLease(of: &peer, &step), &step)
        }
        syncPeerAndService(&step)
    }

    /// Completes a step by advancing the shutdown, replying to the store's clients and updating the
    /// last will.
    @inline(never) @_specialize(where Machine == Store)
    private mutating func finishStep(_ step: inout ServiceStep) {
        syncPeerAndService(&step)
        advanceShutdown(&step)
        storeHandler.deliverResults(from: &peer, &step)
        if command?.holdsAddress == true, let term = command?.run?.term {
            notifier?.markAddressesAdded(in: term, at: step.now)
        }
        notifier?.advance(&step)
        lastWillWriter.updateLastWill(for: &peer, &step)
    }

    /// Passes one input to the part of the server that is responsible for it.
    private mutating func handleInput(_ input: ServiceInput, _ step: inout ServiceStep) {
        switch input {
        case .peer(let input):
            if case .started = input {
                step.actions.notifications += [.ready, .status("no leader is known yet")]
            }
            if let query = peer.handle(input, &step.peer) { handleQuery(query, &step) }
        case .signal(let signal): handleSignal(signal, &step)
        case .prepared(let commandProblem, let cleanupProblem):
            command?.updateInspection(ServiceInspection(startBlocker: commandProblem), &step)
            guard let cleanupProblem else { return }
            if command == nil { step.log(.cleanupFailed(cleanupProblem)) }
            command?.recordCleanupFailure(cleanupProblem, &step)
        case .command(let command, let ticket):
            let peerTicket = storeHandler.waitingClients.add(.socket(ticket), isChange: true)
            peer.propose(command, ticket: peerTicket, &step.peer)
        case .read(let ticket):
            let peerTicket = storeHandler.waitingClients.add(.socket(ticket), isChange: false)
            peer.requestLinearizableRead(ticket: peerTicket, &step.peer)
        case .readStale(let ticket):
            step.actions.responses.append(
                ClientResponse(ticket: ticket, outcome: peer.hasCaughtUp ? .readable : .busy))
        case .asksToLead(let isAsking, let run):
            command?.updateRequestToLead(isPending: isAsking, run: run, &step)
        case .list(let request): storeHandler.waitingClients.enqueueListing(.socket(request))
        case .withdrawn(let request): storeHandler.waitingClients.cancelListing(.socket(request))
        case .listed(let listing): storeHandler.deliverListing(listing, from: &peer, &step)
        case .guardReport(let report):
            applyFailureReaction(command?.handleGuardReport(report, on: &peer, &step), &step)
        case .guardGone:
            if command == nil { step.log(.guardLost(running: nil)) }
            applyFailureReaction(command?.handleGuardExit(on: &peer, &step), &step)
        case .guardFailed(let reason):
            step.log(.guardStartFailed(reason))
            applyFailureReaction(command?.handleGuardStartFailure(reason, &step), &step)
        case .socketFailed(let reason): command?.updateStoreSocketStatus(problem: reason, &step)
        case .socketRestored: command?.updateStoreSocketStatus(problem: nil, &step)
        case .networkChanged(let problem): command?.updateNetworkStatus(problem: problem, &step)
        case .addressChanged(let isPresent):
            command?.addressPresentSince = isPresent ? step.now : nil
        case .inspected(let inspection): command?.updateInspection(inspection, &step)
        case .systemStateChanged(let state): systemState = state
        case .hookEnded: notifier?.markHookEnded(failure: nil, &step)
        case .hookEndedWithError(let end):
            notifier?.markHookEnded(failure: .hookEndedWithError("\(end)"), &step)
        case .hookFailed(let reason): notifier?.markHookEnded(failure: .hookFailed(reason), &step)
        }
    }

    /// Tells the Raft peer whether the service is still running, and how suitable this machine is
    /// as a leader.
    ///
    /// First, the method applies the peer's decisions to the service. It stops the service if the
    /// peer is about to hand over, and passes on `raftctl pause`.
    ///
    /// It also reports any change of leader to systemd and to the `--on-change` hook.
    private mutating func syncPeerAndService(_ step: inout ServiceStep) {
        if !peer.wantsWork, let run = command?.run, !run.isStopping, !run.isStandby {
            // Count the failure now, because the check may pass again once the address is gone.
            if peer.causeOfStop == .check {
                command?.history.recordHandOverAfterFailedCheck(in: run.term)
            }
            command?.stopService(&step)
        }
        command?.setPaused(peer.isPaused, &step)
        command?.reportAvailability(to: &peer, systemState, at: step.now)
        command?.advanceStartDoubts()
        peer.report(.state(command?.work ?? .ended))
        peer.report(.leaseInUse(until: command?.leaseInUseUntil ?? .zero))
        peer.report(.cleanup(hasFailed: command?.failedCleanup?.wasOnlyCutOff == false))
        peer.report(.pause(command?.workPause ?? .notPaused))
        reportRuns(at: step.now)
        reportFitness(at: step.now)
        guard !step.peer.leaderChanges.isEmpty else { return }
        for change in step.peer.leaderChanges {
            step.actions.notifications.append(.status(change.statusText(for: peer.node.id)))
            if change.leader == peer.node.id, command?.settings.plan.holdsAddress == true {
                notifier?.holdForAddresses(change, at: step.now)
            } else {
                notifier?.enqueue(change)
            }
        }
        step.peer.leaderChanges = []
    }

    private mutating func reportRuns(at now: Instant) {
        guard let events = command?.history.takeEvents(), let health = command?.history.health
        else { return }
        peer.report(.runs(events, health, at: now))
    }

    /// Tells the peer how suitable it is as a leader, given the state of its service and its machine.
    private mutating func reportFitness(at now: Instant) {
        let fitness =
            command?.fitness(on: peer, at: now)
            ?? (peer.lacksCommand ? .unableToRunService(.noService) : Fitness())
        var machine = command?.machineCondition ?? MachineCondition()
        machine.isBooting = systemState == .starting && now < bootDeadline
        peer.report(.fitness(fitness, machine, at: now))
    }

    /// Makes the peer resign or exit if a failure of the service calls for that.
    ///
    /// Does nothing if the peer is already handing over or stopping.
    private mutating func applyFailureReaction(
        _ reaction: FailureReaction?, _ step: inout ServiceStep
    ) {
        guard peer.wantsWork else { return }
        switch reaction {
        case nil, .restart: break
        case .resign: peer.planResignation()
        case .exit(let status):
            beginShutdown(status: status, &step)
            // The probes tell the followers of the failure, which this process is about to forget.
            reportRuns(at: step.now)
            peer.probeOtherMembers(&step.peer)
        }
    }
}

// Queries that clients such as `raftctl` send in datagrams.
extension ServiceServer {
    /// Handles a client's query for the peer's state, its metrics or its store.
    private mutating func handleQuery(_ query: ClientQuery, _ step: inout ServiceStep) {
        switch query {
        case .state(let asksForLease, let client):
            peer.sendStateReport(
                makeStateReport(at: step.now), withLease: asksForLease, to: client, &step.peer)
        case .metrics(let line, let client):
            let text = peer.metricsBeingRead(afterLine: line, at: step.now) ?? metrics(at: step.now)
            peer.sendMetricsPage(text, afterLine: line, to: client, &step.peer)
        case .store(let datagram, let client):
            storeHandler.handleDatagram(datagram, from: client, on: &peer, &step)
        }
    }

    /// Returns this peer's view of the cluster, together with the state of its service and its
    /// store.
    func makeStateReport(at now: Instant) -> StateReport {
        var report = peer.stateReport(at: now)
        report.command = command?.makeCommandReport(on: peer, at: now)
        report.hasFailedHook = notifier?.hasFailed == true
        report.serviceDigest = peer.isWitness ? nil : serviceDigest
        report.store = peer.stateMachine?.store?.makeStoreReport(for: peer.node)
        return report
    }

    /// Returns the metrics of the peer, its store and its service in the text format of Prometheus.
    func metrics(at now: Instant) -> PrometheusText {
        var text = peer.prometheusMetrics(at: now)
        storeHandler.addMetrics(of: peer.stateMachine?.store, to: &text)
        if let command {
            let report = command.makeCommandReport(on: peer, at: now)
            command.addMetrics(report, to: &text)
            command.addStandbyMetrics(report, to: &text)
            command.addAddressMetrics(to: &text)
            command.addCheckMetrics(to: &text)
        }
        notifier?.addMetrics(to: &text)
        return text
    }
}

extension LeaderChangeEvent {
    /// Returns the status text for systemd that describes this change of leader from the viewpoint
    /// of the peer `id`.
    fileprivate func statusText(for id: NodeID) -> String {
        switch leader {
        case nil: "no leader in term \(term)"
        case id: "leads term \(term)"
        case let leader?: "follows peer \(leader) in term \(term)"
        }
    }
}
