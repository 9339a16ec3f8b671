package import Raft
internal import RaftGuard
package import RaftWire

/// A peer with all its decisions: which datagrams it accepts, what it answers, when its command
/// runs, how it stops, and what it logs.
///
/// It is a value around `RaftNode`, and nothing happens by itself. A shell calls `handle` with the
/// inputs, saves what the ``ServerOutput`` asks it to save, and then does the actions. Everything
/// else is an argument or a result, so the same value runs in the daemon and in the simulator.
package struct RaftServer: Hashable, Sendable {
    package let settings: ServerSettings
    package internal(set) var node: RaftNode
    package let digest: ConfigurationDigest
    let codec: DatagramCodec
    var lifecycle = Lifecycle.running
    var peers: PeerDirectory
    var trust: PeerTrust
    var strangers: StrangerBudget
    var foreign: Set<NodeID> = []
    var otherLayouts: Set<NodeID> = []
    var otherClusters: Set<NodeID> = []
    var command: LeaderCommand?
    var applier: Applier?
    var requests = ClientRequests()
    var desk = StoreDesk()
    var storeAlarm = StoreAlarm()
    var will = WillRecord()
    var notifier = ChangeNotifier()
    var history = LeaderHistory()
    var counters = Counters()
    var health = ClusterHealth()
    var drops = DropSummary()
    var heartbeatDelay = HeartbeatDelay()
    var memory: MemoryKeeper
    var promise: SavedPromise
    var disk = DiskHealth()
    var snapshots = SnapshotSchedule()
    var repair: LogRepair?

    /// Until when no leader should hand over to this peer for its priority alone.
    var unpreferredUntil = Instant.zero

    /// Starts a server with the state that it saved before, and with the state machine in its
    /// initial state.
    ///
    /// The socket reaches the addresses of `family`: those of IPv4, or those of both versions. With
    /// keys, the generator must be the system's source of randomness.
    package init(
        _ settings: ServerSettings, restoring durable: DurableState, log: Log = Log(),
        snapshot: Snapshot? = nil, machine: (any StateMachine)? = nil,
        reaching family: SocketAddress.Family = .ipv4, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.settings = settings
        digest = settings.digest
        codec = DatagramCodec(cluster: settings.cluster, datagramBytes: settings.datagramBytes)
        var timing = settings.timing
        timing.leaseNotice = settings.command?.plan.noticeBeforeEnd ?? .zero
        node = RaftNode(
            settings.id, in: settings.membership, timing: timing,
            limits: codec.replication, restoring: durable, log: log, snapshot: snapshot, at: now,
            using: &generator)
        applier = machine.flatMap { Applier($0, restoring: snapshot) }
        peers = PeerDirectory(
            settings.peers.filter { $0.id != settings.id }, family: family, at: now)
        trust = PeerTrust(settings, at: now, using: &generator)
        strangers = StrangerBudget(at: now)
        repair = settings.logDamage.map { _ in LogRepair(at: now) }
        command = settings.command.map { LeaderCommand($0, at: now) }
        memory = MemoryKeeper(settings.memory, restoring: durable, others: node.others, at: now)
        promise = SavedPromise(settings.promiseSpan)
        node.keepEarlierPromises(of: settings.promiseSpan, at: now)
        if let doubt = settings.memory.doubt(about: node.membership) {
            node.doubtMembers(doubt, at: now)
        }
    }

    /// When the server next needs ``ServerInput/tick``, if nothing else happens before.
    package var deadline: Instant {
        (repair?.deadline ?? node.deadline).orEarlier(command?.deadline(of: node))
            .orEarlier(requests.deadline(of: node)).orEarlier(desk.deadline)
            .orEarlier(notifier.deadline).orEarlier(peers.deadline(isLed: node.leader != nil))
            .orEarlier(health.deadline).orEarlier(drops.deadline).orEarlier(trust.deadline)
    }

    /// When the command has certainly ended, even if this process dies.
    package var commandUntil: Instant { command?.run?.leaseUntil ?? .zero }

    /// Takes one step with a single input.
    package mutating func handle(
        _ input: ServerInput, at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput { handle([input], at: now, using: &generator) }

    /// Takes one step with these inputs in order; `now` is never earlier than in the previous step.
    ///
    /// With keys, the generator must be the system's source of randomness.
    package mutating func handle<Generator: RandomNumberGenerator>(
        _ inputs: [ServerInput], at now: Instant, using generator: inout Generator
    ) -> ServerOutput {
        var turn = Turn(at: now, seed: generator.next())
        if trust.hasKeys { turn.secrets.source = generator }
        defer {
            if let advanced = turn.secrets.source {
                generator = advanced as? Generator ?? generator
            }
        }
        turn.note(disk.advance(to: now))
        for input in inputs {
            take(input, &turn)
            turn.input += 1
        }
        advanceRepair(&turn)
        proposeCommands(&turn)
        command?.giveUpWaiting(&turn)
        planHandOver(&turn)
        turn.note(drops.take(at: now))
        turn.note(trust.takeReminder(at: now))
        turn.output.actions.lookups = peers.dueLookups(isLed: node.leader != nil, at: now)
        accept(command?.follow(node, isWanted: lifecycle == .running, &turn), &turn)
        advanceLifecycle(&turn)
        serveClients(&turn)
        answerDesk(&turn)
        if let action = notifier.advance(at: now) { turn.output.actions.hook.append(action) }
        updateWill(&turn)
        guard repair == nil else { return turn.output }
        health.update(node, peers, &turn)
        if let change = promise.update(for: node) { turn.save(change) }
        turn.output.actions.memory = memory.keep(node, at: now)
        return turn.output
    }

    private mutating func take(_ input: ServerInput, _ turn: inout Turn) {
        switch input {
        case .started(let startup): start(startup, &turn)
        case .datagram(let datagram): receive(datagram, &turn)
        case .refused(let endpoint): noteRefusal(by: endpoint, &turn)
        case .undelivered(let failure): counters.unsent[failure, default: 0] += 1
        case .tick:
            guard turn.now >= node.deadline, repair == nil else { return }
            if node.isLeader { turn.note(heartbeatDelay.note(due: node.deadline, at: turn.now)) }
            step(.clockAdvanced, &turn)
        case .signal(let signal): take(signal, &turn)
        case .event(.snapshotTaken(let snapshot)): take(snapshot, &turn)
        case .event(let event): step(event, &turn)
        case .diskFull(let reason): turn.note(disk.noteFull(reason))
        case .disk(let news): take(news, &turn)
        case .command(let command, let ticket): turn.commands.append((command, ticket))
        case .read(let ticket): requests.addRead(ticket, at: turn.now, in: node.durable.term)
        case .listed(let answer, let ticket): finishListing(answer, ticket, &turn)
        case .guardReport(let report):
            if case .started(let term, _) = report {
                history.noteCommand(of: node.id, in: term, at: turn.now)
            }
            accept(command?.take(report, &turn), &turn)
        case .guardGone:
            if command == nil { turn.note(.guardLost(running: nil)) }
            accept(command?.loseGuard(&turn), &turn)
        case .guardFailed(let reason):
            turn.note(.guardFailed(reason))
            accept(command?.failGuard(reason, &turn), &turn)
        case .socketFailed(let reason): command?.noteSocket(problem: reason, &turn)
        case .socketRestored: command?.noteSocket(problem: nil, &turn)
        case .hookEnded: notifier.end()
        case .hookFailed(let reason):
            notifier.end()
            turn.note(.hookFailed(reason))
        case .configurationRead(let change):
            turn.note(.configurationRead(change))
            turn.output.actions.logLevel = change.logLevel
        case .configurationRefused(let reason): turn.note(.configurationRefused(reason))
        case .keysRead(let ring): turn.note(trust.replaceKeys(ring, using: &turn.secrets))
        case .keysRefused(let reason): turn.note(.keysRefused(reason, trust.signingKey))
        case .resolved(let id, let endpoints):
            if peers.resolve(id, to: endpoints, at: turn.now) {
                turn.note(.nameResolved(id, settings.address(of: id) ?? "", endpoints))
            }
        case .lookupFailed(let id, let reason):
            if peers.failLookup(of: id, at: turn.now) {
                turn.note(.nameUnknown(id, settings.address(of: id) ?? "", reason))
            }
        }
    }

    /// Takes one step of the algorithm, and returns the outcome of a proposed command, if any.
    @discardableResult
    mutating func step(_ event: Event, _ turn: inout Turn) -> ProposalOutcome? {
        let old = settings.keepsSteps ? node : nil
        let output = node.handle(event, at: turn.now, using: &turn.generator)
        if let old {
            turn.output.steps.append(
                NodeStep(input: turn.input, event: event, old: old, new: node, output: output))
        }
        for request in output.requests { send(request, &turn) }
        let promises = output.release { turn.save($0) }
        for reply in promises.replies { send(reply, &turn) }
        apply(promises, &turn)
        observe(output.observations, &turn)
        return output.proposal
    }
}

extension RaftServer {
    /// Records the observations of a step, and reports changes of the leader.
    private mutating func observe(_ observations: [Observation], _ turn: inout Turn) {
        for observation in observations {
            counters.note(observation)
            history.note(
                observation, by: node.id, in: node.durable.term,
                lastContact: peers.lastContact, at: turn.now)
            if health.isNews(observation, at: turn.now) { turn.note(LogRecord(observation)) }
            if observation == .bootstrapped, settings.command != nil || settings.hasHook {
                turn.note(.tokenBegins)
            }
        }
        history.learn(node.cause)
        guard observations.contains(where: \.isAboutLeadership) else { return }
        turn.output.actions.notifications.append(.status(statusText))
        notify(of: node.leader, because: node.cause?.rawValue ?? history.loss ?? "", at: turn.now)
    }

    private var statusText: String {
        switch node.leader {
        case nil: "no leader in term \(node.durable.term)"
        case node.id: "leads term \(node.durable.term)"
        case let leader?: "follows peer \(leader) in term \(node.durable.term)"
        }
    }
}
