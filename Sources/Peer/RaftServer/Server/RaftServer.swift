public import Raft
package import RaftWire

/// A peer with all its decisions: which datagrams it accepts, what it answers, what it applies to
/// its state machine, when it hands over, and what it logs.
///
/// It is a value around `RaftNode`, and nothing happens by itself. A ``Server`` puts it together
/// with the work that follows its lease, and leads it through each turn: ``beginTurn(at:using:)``,
/// the inputs, ``plan(_:)`` and ``finish(_:using:)``.
@usableFromInline
package struct RaftServer<Machine: StateMachine>: Hashable, Sendable {
    package internal(set) var settings: ServerSettings
    package internal(set) var node: RaftNode
    package internal(set) var digest: ConfigurationDigest
    let codec: DatagramCodec
    var lifecycle = Lifecycle.running
    var peers: PeerDirectory
    var paths = PathTrials()
    var distances = Distances()
    var reloads = Reloads()
    var trust: PeerTrust
    var strangerBudget: StrangerBudget
    var mismatches = Mismatches()
    var requests = ClientRequests()
    var leaders = LeaderChanges()
    var counters = Counters()
    var health = ClusterHealth()
    var drops = DropSummary()
    var heartbeatDelay = HeartbeatDelay()
    var memory: MemoryKeeper
    var members: MembersPolicy
    var exchange: RecordExchange
    var schedule = QuestionSchedule()
    var historyQuestions: [SocketAddress: StateQuery] = [:]
    var leaderServiceQuery: LeaderServiceQuery?
    var saving = RecordSaving()
    var promise: SavedPromise
    var disk = DiskHealth()
    var snapshots = SnapshotSchedule()
    var repair: LogRepair?

    /// The time of day in seconds since 2026, as it was last told, and when that was.
    var wallClock: WallClock

    /// The peers that have said that they run a command when they lead.
    var peersWithCommand: Set<NodeID> = []

    /// When this peer may next hand over because it is warming or failing.
    var nextFitnessHandOver = Instant.zero

    /// Whether the state machine has had every committed change at some time since the start.
    package internal(set) var hasCaughtUp = false

    /// Until when a client may rely on a lease that it was told of.
    package internal(set) var toldUntil = Instant.zero

    /// The state of the work that follows the lease; the owner keeps it current.
    package var work = Work.ended

    /// The state machine, if there is one, and how far the log is applied to it.
    ///
    /// In an array, it does not make the layout of a server depend on its type. Code in other modules
    /// would have to look that layout up at run time, for each access and each copy.
    var machines: [Machine]
    var replica: Replica?

    private let inPlace = InPlace()

    /// Starts a server with the state that it saved before, and with the state machine in its
    /// initial state.
    ///
    /// The socket reaches the addresses of `family`: those of IPv4, or those of both versions. With
    /// keys, the generator must be the system's source of randomness.
    package init(
        _ settings: ServerSettings, restoring durable: DurableState, log: Log = Log(),
        snapshot: Snapshot? = nil, machine: Machine? = nil,
        reaching family: SocketAddress.Family = .ipv4, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.settings = settings
        digest = settings.digest
        codec = DatagramCodec(cluster: settings.cluster, datagramBytes: settings.datagramBytes)
        node = RaftNode(
            settings.id, disk: settings.disk, file: settings.membership, record: settings.record,
            timing: settings.timing, limits: codec.replication, restoring: durable, log: log,
            snapshot: snapshot, at: now,
            using: &generator)
        let restored = machine.flatMap { initial in
            snapshot.map { Machine(snapshot: $0.data) } ?? initial
        }
        machines = restored.map { [$0] } ?? []
        replica = restored.map {
            Replica(after: snapshot?.last ?? .zero, isDetached: $0 is DetachedMachine)
        }
        peers = PeerDirectory(
            settings.peers.filter { $0.id != settings.id }, family: family, at: now)
        if let record = settings.record {
            peers.update(listed: settings.peers, record, without: settings.id, at: now)
        }
        members = MembersPolicy(for: node, at: now)
        exchange = RecordExchange(at: now)
        wallClock = WallClock(seconds: 0, read: now)
        trust = PeerTrust(settings, others: peers.ids, at: now, using: &generator)
        strangerBudget = StrangerBudget(at: now)
        repair = settings.logDamage.map { _ in LogRepair(at: now) }
        memory = MemoryKeeper(settings.memory, restoring: durable, others: peers.ids, at: now)
        promise = SavedPromise(settings.promiseSpan)
        if repair != nil { _ = node.reconfigure(.storage(.damaged), at: now, using: &generator) }
        for order in members.orders(for: node, settings.file, at: now) {
            _ = node.reconfigure(order, at: now, using: &generator)
        }
        node.keepEarlierPromises(of: settings.promiseSpan, at: now)
        if settings.record == nil, let doubt = settings.memory.doubt(about: node.membership) {
            node.doubtMembers(doubt, at: now)
        }
    }

    /// When the server next needs ``ServerInput/tick``, if nothing else happens before.
    package var deadline: Instant {
        // With a damaged log, the node gets no ticks, and the first question is due at once.
        let first = repair == nil ? node.deadline : schedule.deadline ?? .zero
        return first.orEarlier(schedule.deadline).orEarlier(requests.deadline(of: node))
            .orEarlier(replica?.deadline).orEarlier(peers.deadline(isLed: node.leader != nil))
            .orEarlier(health.deadline).orEarlier(drops.deadline).orEarlier(trust.deadline)
            .orEarlier(members.deadline).orEarlier(saving.deadline).orEarlier(reloads.held?.until)
    }

    /// Begins a turn; `now` is never earlier than in the previous turn.
    ///
    /// With keys, the generator must be the system's source of randomness.
    package mutating func beginTurn(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Turn {
        var turn = Turn(at: now, seed: generator.next())
        if trust.hasKeys { turn.secrets.source = generator }
        turn.note(disk.advance(to: now))
        members.beginTurn(at: now)
        return turn
    }

    /// Handles an input, and returns a client's query if the owner has to answer it.
    package mutating func take(_ input: ServerInput, _ turn: inout Turn) -> ClientQuery? {
        switch input {
        case .started(let startup): start(startup, &turn)
        case .datagram(let datagram): return receive(datagram, &turn)
        case .refused(let endpoint): noteRefusal(by: endpoint, &turn)
        case .socketsReach(let family): peers.family = family
        case .undelivered(let failure): counters.unsent[failure, default: 0] += 1
        case .tick:
            guard turn.now >= node.deadline, repair == nil else { break }
            if node.isLeader { turn.note(heartbeatDelay.note(due: node.deadline, at: turn.now)) }
            step(.clockAdvanced, &turn)
        case .wallClock(let seconds): wallClock = WallClock(seconds: seconds, read: turn.now)
        case .event(.snapshotTaken(let snapshot)): take(snapshot, &turn)
        case .snapshotRestored(let last, let applier):
            endRestoring(last, with: applier?.machine as? Machine, &turn)
        case .event(let event): step(event, &turn)
        case .diskFull(let reason): turn.note(disk.noteFull(reason))
        case .disk(let news): take(news, &turn)
        case .recordSaved(let failure): noteRecordSaved(failure: failure, &turn)
        case .configurationRead(let change): reload(change, &turn)
        case .configurationRefused(let reason): refuseReload(because: reason, &turn)
        case .keysRead(let ring):
            reloads.areKeysRefused = false
            if node.hasRecord {
                members.forgetStrangers()
                exchange.strangers = Sightings()
            }
            turn.note(trust.replaceKeys(ring, using: &turn.secrets))
        case .keysRefused(let reason):
            reloads.areKeysRefused = true
            turn.note(.keysRefused(reason, trust.signingKey))
        case .resolved(let id, let endpoints) where reloads.unwanted?.ids.contains(id) == true:
            _ = reloads.unwanted?.resolve(id, to: endpoints, at: turn.now)
        case .lookupFailed(let id, _) where reloads.unwanted?.ids.contains(id) == true:
            _ = reloads.unwanted?.failLookup(of: id, at: turn.now)
        case .resolved(let id, let endpoints):
            if peers.resolve(id, to: endpoints, at: turn.now), let name = peers.address(of: id),
                name != "\(endpoints[0])"
            {
                turn.note(.nameResolved(id, name, endpoints))
            }
        case .lookupFailed(let id, let reason):
            if peers.failLookup(of: id, at: turn.now) {
                turn.note(.nameUnknown(id, peers.address(of: id) ?? "", reason))
            }
        }
        return nil
    }

    /// Proposes the commands of this turn, and decides whether the work must end (``wantsWork``).
    package mutating func plan(_ turn: inout Turn) {
        deliverJoinedRequests(&turn)
        advanceRepair(&turn)
        endHeldReload(&turn)
        advanceMembers(&turn)
        ask(&turn)
        proposeCommands(&turn)
        planHandOver(&turn)
        turn.note(drops.take(at: turn.now))
        turn.note(trust.takeReminder(at: turn.now))
        peers.startLookups(isLed: node.leader != nil, &turn)
        reloads.unwanted?.startLookups(isLed: false, &turn)
    }

    /// Hands over if that is planned and the work has ended, and answers the clients.
    ///
    /// The generator is that of ``beginTurn(at:using:)``, which has lent it to the turn.
    package mutating func finish<Generator: RandomNumberGenerator>(
        _ turn: inout Turn, using generator: inout Generator
    ) {
        if let lent = turn.secrets.source.take() { Self.takeBack(&generator, from: lent) }
        advanceLifecycle(&turn)
        serveClients(&turn)
        noteCatchUp()
        guard repair == nil else { return }
        updateHealth(&turn)
        if let change = promise.update(for: node) { turn.save(change) }
        turn.output.actions.memory = memory.keep(node, at: turn.now)
    }

    /// A function of its own, because the cast looks up a type when its function begins.
    @inline(never)
    private static func takeBack<Generator>(
        _ generator: inout Generator, from lent: any RandomNumberGenerator
    ) {
        generator = lent as? Generator ?? generator
    }

    /// Takes one step of the algorithm, and returns the outcome of a proposed command, if any.
    @discardableResult
    mutating func step(_ event: Event, _ turn: inout Turn) -> ProposalOutcome? {
        step(for: event, &turn) { $0.handle(event, at: $1, using: &$2) }
    }

    mutating func step(_ order: Reconfiguration, _ turn: inout Turn) {
        let wasWaiting = node.awaitsRecordSave
        step(for: nil, &turn) { $0.reconfigure(order, at: $1, using: &$2) }
        // A newcomer has promised nothing in this history.
        guard wasWaiting, !node.awaitsRecordSave else { return }
        memory = MemoryKeeper(ClusterMemory(), restoring: .empty, others: [], at: turn.now)
    }

    mutating func step(
        _ message: Message, from peer: NodeID, _ standing: Standing?, sequence: UInt64,
        _ turn: inout Turn
    ) {
        distances.note(message, from: peer, sequence: sequence, node, at: turn.now)
        step(for: .received(message, from: peer, sequence: sequence), &turn) {
            $0.receive(message, from: peer, standing, sequence: sequence, at: $1, using: &$2)
        }
    }

    /// Every step of the node passes here, after the requests that wait to be joined.
    @discardableResult
    private mutating func step(
        for event: Event?, _ turn: inout Turn,
        _ step: (inout RaftNode, Instant, inout SplitMix64) -> Output
    ) -> ProposalOutcome? {
        deliverJoinedRequests(&turn)
        let old = settings.keepsSteps ? node : nil
        node.leaseUse = work == .stuck ? .unbounded : .until(toldUntil)
        node.isFlushSlow =
            turn.now - (disk.writingSince ?? turn.now) > node.timing.heartbeatInterval
        let output = step(&node, turn.now, &turn.generator)
        if let old {
            turn.output.steps.append(
                NodeStep(input: turn.input, event: event, old: old, new: node, output: output))
        }
        send(output.requests, &turn)
        let promises = output.release { turn.save($0) }
        for reply in promises.replies { send(reply, &turn) }
        apply(promises, &turn)
        observe(output.observations, after: event, &turn)
        endPauseIfReplaced(&turn)
        return output.proposal
    }
}

extension RaftServer {
    /// Records the observations of a step, and reports changes of the leader.
    private mutating func observe(
        _ observations: [Observation], after event: Event?, _ turn: inout Turn
    ) {
        for observation in observations {
            counters.note(observation)
            leaders.record(observation, after: event, of: node, at: turn.now)
            if health.isNews(observation, at: turn.now) {
                turn.note(LogLine(observation, of: node, isOrdered: event == nil))
            }
            if observation == .bootstrapped, settings.givesTokens { turn.note(.tokenBegins) }
        }
        leaders.update(from: node)
        guard observations.contains(where: { $0.isAboutLeadership }) else { return }
        announce(node.leader, because: node.cause?.rawValue ?? leaders.loss, &turn)
    }

    /// Reports a lost leader and its return, which the algorithm misses while the term stays.
    private mutating func updateHealth(_ turn: inout Turn) {
        if health.update(node, peers, &turn), health.hasNamedLeader {
            announce(nil, because: leaders.loss ?? ElectionCause.timeout.rawValue, &turn)
        } else if !health.hasNamedLeader, node.hearsLeader(at: turn.now) {
            announce(node.leader, because: node.cause?.rawValue, &turn)
        }
    }

    private mutating func announce(_ leader: NodeID?, because reason: String?, _ turn: inout Turn) {
        health.hasNamedLeader = leader != nil
        let address = leader.flatMap { settings.address(of: $0) ?? node.record?[$0]?.address }
        turn.changes.append(
            ChangeNotice(
                term: node.durable.term, leader: leader, address: address, reason: reason ?? ""))
    }

    /// Notes among the changes of leader that the work of this term has started.
    package mutating func noteWorkStarted(in term: Term, at now: Instant) {
        leaders.noteCommand(of: node.id, in: term, at: now)
    }

    package mutating func noteWorkEnded(_ cause: ServiceGap.Cause, in term: Term, at end: Instant) {
        leaders.noteGap(cause, of: node.id, in: term, at: end)
    }
}

struct WallClock: Hashable, Sendable {
    let seconds: UInt64
    let read: Instant
}
