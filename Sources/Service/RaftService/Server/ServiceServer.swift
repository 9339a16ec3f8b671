package import Raft
internal import RaftGuard
package import RaftServer
internal import RaftStore
internal import RaftWire

/// The server of `raftd` and of the simulator: a peer, the policy of its command, and the front of
/// its store.
///
/// The peer knows nothing of the other two. They follow its lease, and it waits for the command's
/// end before it hands over.
package struct ServiceServer<Machine: StoreKeeper>: Server, Hashable {
    package var peer: RaftServer<Machine>
    var command: LeaderCommand?
    var front = StoreFront()
    private var will = WillWriter()

    /// `nil` if no command runs on a change of leader.
    var notifier: ChangeNotifier?
    var shutdown: Shutdown?
    var systemState = SystemState.running

    /// When this peer may preempt even if its machine is still booting.
    private let bootLimit: Instant

    /// Starts a peer with the state that it saved before; the arguments are those of `RaftServer`.
    package init(
        _ settings: ServerSettings, command: CommandSettings? = nil, hasHook: Bool = false,
        restoring durable: DurableState, log: Log = Log(), snapshot: Snapshot? = nil,
        machine: Machine? = nil, reaching family: SocketAddress.Family = .ipv4, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        bootLimit = now + SystemState.longestBoot
        var settings = settings
        settings.timing.leaseNotice = command?.plan.noticeBeforeEnd ?? .zero
        settings.hasCommand = command != nil
        settings.givesTokens = command != nil || hasHook
        peer = RaftServer(
            settings, restoring: durable, log: log, snapshot: snapshot, machine: machine,
            reaching: family, at: now, using: &generator)
        self.command = command.map { LeaderCommand($0, at: now) }
        peer.fitness = fitness(at: now)
        notifier = hasHook ? ChangeNotifier() : nil
    }

    package var node: RaftNode { peer.node }

    package var deadline: Instant {
        peer.deadline.orEarlier(command?.deadline(of: peer.node)).orEarlier(front.deadline)
            .orEarlier(notifier?.deadline).orEarlier(command?.networkDoubt?.until)
            .orEarlier(shutdown?.wait?.deadline)
    }

    /// When the command has certainly ended, even if this process dies.
    package var commandUntil: Instant { command?.run?.leaseUntil ?? .zero }

    package static func input(_ input: ServerInput) -> ServiceInput { .peer(input) }

    package mutating func handle(
        _ inputs: [ServiceInput], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServiceOutput {
        var turn = ServiceTurn(peer: peer.beginTurn(at: now, using: &generator))
        begin(with: inputs, &turn)
        peer.finish(&turn.peer, using: &generator)
        return end(&turn)
    }

    @_specialize(where Machine == Store)
    private mutating func begin(with inputs: [ServiceInput], _ turn: inout ServiceTurn) {
        for input in inputs {
            take(input, &turn)
            align(&turn)
            turn.peer.input += 1
        }
        if let doubt = command?.networkDoubt {
            take(.networkChanged(problem: doubt.problem), &turn)
        }
        command?.interruptions.follow(peer.node, at: turn.now)
        command?.attempts.failures.forgetIfOutdated(peer.node, at: turn.now)
        command?.giveUpWaiting(&turn)
        align(&turn)
        if command?.socketProblem != nil, peer.wantsWork, peer.work != .stuck, !peer.isPaused,
            peer.canHandOver(at: turn.now)
        {
            accept(command?.resignWithoutSocket(&turn), &turn)
        }
        peer.plan(&turn.peer)
        shutdown?.wait?.askLeader(of: &peer, &turn)
        align(&turn)
        command?.checkMachine(of: peer, &turn)
        command?.announceIfPeerReturned(to: peer, &turn)
        command?.updateGracePolicy(peer.node, &turn)
        if command?.standBy(on: peer, &turn) != true {
            command?.abandonLeaseIfReplaced(on: &peer, &turn)
            accept(command?.follow(peer.node, isWanted: peer.wantsWork, &turn), &turn)
        }
        align(&turn)
    }

    @_specialize(where Machine == Store)
    private mutating func end(_ turn: inout ServiceTurn) -> ServiceOutput {
        align(&turn)
        advanceShutdown(&turn)
        front.serve(by: &peer, &turn)
        if let action = notifier?.advance(at: turn.now) { turn.actions.hook.append(action) }
        will.update(for: &peer, &turn)
        return turn.peer.end(adding: turn.actions)
    }

    private mutating func take(_ input: ServiceInput, _ turn: inout ServiceTurn) {
        switch input {
        case .peer(let input):
            if case .started = input {
                turn.actions.notifications += [.ready, .status("no leader is known yet")]
            }
            if let query = peer.take(input, &turn.peer) { answer(query, &turn) }
        case .signal(let signal): take(signal, &turn)
        case .prepared(let commandProblem, let cleanupProblem):
            command?.update(ServiceInspection(obstacle: commandProblem), &turn)
            guard let cleanupProblem else { return }
            if command == nil { turn.note(.cleanupFailed(cleanupProblem)) }
            command?.failCleanup(cleanupProblem, &turn)
        case .command(let command, let ticket):
            peer.propose(command, ticket: front.room.admit(.socket(ticket)), &turn.peer)
        case .read(let ticket):
            peer.read(ticket: front.room.admitReader(.socket(ticket)), &turn.peer)
        case .readStale(let ticket):
            turn.actions.answers.append(
                ClientAnswer(ticket: ticket, outcome: peer.hasCaughtUp ? .readable : .busy))
        case .asksToLead(let isAsking, let run): command?.note(isAsking: isAsking, run: run, &turn)
        case .list(let request): front.room.queue(.socket(request))
        case .withdrawn(let request): front.room.withdraw(.socket(request))
        case .listed(let listing): front.finish(listing, by: &peer, &turn)
        case .guardReport(let report):
            remember(report, at: turn.now)
            accept(command?.take(report, &turn), &turn)
        case .guardGone:
            rememberEnd(.failed, at: turn.now)
            if command == nil { turn.note(.guardLost(running: nil)) }
            accept(command?.loseGuard(&turn), &turn)
        case .guardFailed(let reason):
            turn.note(.guardFailed(reason))
            accept(command?.failGuard(reason, &turn), &turn)
        case .socketFailed(let reason): command?.noteSocket(problem: reason, &turn)
        case .socketRestored: command?.noteSocket(problem: nil, &turn)
        case .networkChanged(let problem): command?.noteNetwork(problem: problem, &turn)
        case .addressChanged(let isPresent): command?.addressSeen = isPresent ? turn.now : nil
        case .inspected(let inspection): command?.update(inspection, &turn)
        case .systemStateChanged(let state): systemState = state
        case .hookEnded: notifier?.end()
        case .hookFailed(let reason):
            notifier?.end()
            turn.note(.hookFailed(reason))
        }
    }

    /// Tells the peer and the values beside it what has changed on the other side.
    private mutating func align(_ turn: inout ServiceTurn) {
        if !peer.wantsWork, let run = command?.run, !run.isStopping, !run.isStandby {
            command?.stop(&turn)
        }
        command?.pause(peer.isPaused, &turn)
        peer.work = command?.work ?? .ended
        peer.fitness = fitness(at: turn.now)
        guard !turn.peer.changes.isEmpty else { return }
        for change in turn.peer.changes {
            turn.actions.notifications.append(.status(change.status(of: peer.node.id)))
            notifier?.add(change)
        }
        turn.peer.changes = []
    }

    private func fitness(at now: Instant) -> Fitness {
        var fitness =
            command?.fitness(on: peer, at: now)
            ?? (peer.lacksCommand ? .unable(.noService) : Fitness())
        // The service may need a unit that is still starting. This flag only prevents preemption,
        // and leaders of earlier releases obey it too.
        if systemState == .starting, now < bootLimit { fitness.hasFailedLately = true }
        return fitness
    }

    private mutating func accept(_ next: CommandAttempts.Consequence?, _ turn: inout ServiceTurn) {
        guard peer.wantsWork else { return }
        switch next {
        case nil, .restart: break
        case .resign: peer.resign()
        case .exit(let status): leave(status: status, &turn)
        }
    }
}

// The runs of the service, for `raftctl history`.
extension ServiceServer {
    private mutating func remember(_ report: GuardReport, at now: Instant) {
        if case .started(let term, _) = report, term != .zero {
            peer.noteWorkStarted(in: term, at: now)
        }
        if case .cannotStart(command?.run?.term, _, _) = report { rememberEnd(.failed, at: now) }
        guard case .ended(command?.run?.term, let end) = report else { return }
        switch command?.isLapse(end, at: now) == true ? .lease : end.reason {
        case .itself, .check, .address: rememberEnd(.failed, at: now)
        case .lease: rememberEnd(.lease, at: now)
        case .ordered, .shutdown: rememberEnd(.stopped, at: now)
        }
    }

    /// A peer that was paused learns of the end late, but no run outlives its lease.
    private mutating func rememberEnd(_ cause: ServiceGap.Cause, at now: Instant) {
        guard let run = command?.run else { return }
        peer.noteWorkEnded(cause, in: run.term, at: min(now, run.leaseUntil))
    }
}

// Clients that ask by datagram.
extension ServiceServer {
    private mutating func answer(_ query: ClientQuery, _ turn: inout ServiceTurn) {
        switch query {
        case .state(let asksForLease, let client):
            peer.reply(state(at: turn.now), withLease: asksForLease, to: client, &turn.peer)
        case .metrics(let line, let client):
            peer.reply(prometheus(at: turn.now), afterLine: line, to: client, &turn.peer)
        case .store(let inquiry, let client): front.take(inquiry, of: client, by: &peer, &turn)
        }
    }

    /// The peer's view of the cluster, with the state of its command and its store.
    func state(at now: Instant) -> StateReport {
        var report = peer.state(at: now)
        report.command = command?.report(on: peer, at: now)
        report.store = peer.machine?.store?.report(in: peer.node)
        return report
    }

    func prometheus(at now: Instant) -> PrometheusText {
        var text = peer.prometheus(at: now)
        front.addMetrics(of: peer.machine?.store, to: &text)
        if let command {
            let report = command.report(on: peer, at: now)
            command.addMetrics(report, to: &text)
            command.addStandbyMetrics(report, to: &text)
            command.addAddressMetrics(to: &text)
        }
        return text
    }
}

extension ChangeNotice {
    /// The change in words for the service manager, as this peer sees it.
    fileprivate func status(of id: NodeID) -> String {
        switch leader {
        case nil: "no leader in term \(term)"
        case id: "leads term \(term)"
        case let leader?: "follows peer \(leader) in term \(term)"
        }
    }
}
