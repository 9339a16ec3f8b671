public import Raft
internal import RaftWire

/// One peer of a cluster: a `RaftNode` together with everything that surrounds the Raft algorithm.
///
/// The server decides which datagrams to accept, how to answer clients, what to apply to the state
/// machine, when to hand over the leadership, and what to log. It is a plain value that makes no
/// system calls, so the same code runs in `raftd`, in the library and in the simulator.
///
/// Its caller is a ``Server``, which adds the leader's work and is driven by an ``EventLoop``. For
/// each step, the caller invokes ``beginStep(at:using:)``, then ``handle(_:_:)`` for each input,
/// then ``planStep(_:)``, and finally ``finishStep(_:)``. During writes,
/// ``finishStepIfRoutine(_:)`` may replace the last two. The results accumulate in a
/// ``ServerStep``. In between, the caller describes the work with ``report(_:)``.
///
/// Suppose that peer 1 asks this peer for its vote in term 5:
///
/// 1. The host reads the datagram and adds it to the event loop, which starts a step.
///    ``handle(_:_:)`` passes the datagram through `receive` to `processDatagram`.
/// 2. `processDatagram` checks the signature (`admitDatagram`), decodes the message, and checks
///    the sender's address (`verifySender`). `recordSender` compares the two peers' settings and
///    members, and `admits` decides that the node may see the message. `observe` records what it
///    says about the service, which here is nothing.
/// 3. `deliver` calls `stepNode`. In the Raft node, `dispatch` adopts term 5, and
///    `handleRequestVote` grants the vote. The node returns a `DurableChange` with the term and the
///    vote, and a reply.
/// 4. `runNodeStep` adds the change to the step with `ServerStep.save`. `sendMessage` encodes and
///    signs the reply, and `enqueueDatagram` puts it among the step's actions.
/// 5. The event loop gives the step's output to `GroupCommit`, which holds the actions back because
///    the vote is not saved yet. The loop then tells the host to save the change (`Effect.save`).
/// 6. When the vote is on the disk, the host calls ``EventLoop/endWrite(_:at:)``. `GroupCommit`
///    releases the actions, and the host sends the reply (`Effect.perform`).
@usableFromInline
package struct RaftServer<Machine: StateMachine>: Sendable {
    package internal(set) var settings: ServerSettings
    package internal(set) var node: RaftNode
    package internal(set) var digest: ConfigurationDigest
    let codec: DatagramCodec
    var lifecycle = Lifecycle.running
    /// Whether a requested hand-over is under way, which starts a stopped service elsewhere.
    var isOperatorStopWaived = false
    /// The latest term whose leader has told this peer that the operator has stopped the service.
    var termOfOperatorStop: Term?
    var peers: PeerDirectory
    var connectivityChecks = ConnectivityChecks()
    var distantFollowers = DistantFollowerDetector()
    var reloadState = ReloadState()
    var authentication: PeerAuthentication
    var unknownSenderLimiter: DatagramRateLimiter
    var pieceJoiner = PieceJoiner()
    var supervision = SupervisionSchedule()
    var mismatches = ConfigurationMismatches()
    var pendingWarnings = PendingWarnings()
    var pendingRequests = PendingClientRequests()
    var leaderHistory = LeaderChangeHistory()
    var outages: OutageHistory
    var counters = Counters()

    /// The metrics whose first page a client has asked for most recently.
    var pagedMetrics: PagedMetrics?
    var longReports = LongReportCache()
    var clusterHealth = ClusterHealthMonitor()
    var dropSummary = DropSummary()
    var heartbeatDelay = HeartbeatDelayMonitor()
    var memoryTracker: ClusterMemoryTracker
    var membersPolicy: MembersPolicy
    var placement = PlacementPolicy()
    var recordExchange: MembershipRecordExchange
    var querySchedule = QuerySchedule()
    var clusterIDQueries: [SocketAddress: StateQuery] = [:]
    var serviceStateQuery: ServiceStateQuery?
    var recentStateQueries = RecentStateQueries()
    var recordSave = RecordSaveState()
    var electionTimeoutSaver: ElectionTimeoutSaver
    var diskHealth = DiskHealth()
    var snapshotSchedule = SnapshotSchedule()
    var addressBookSave: AddressBookSaveState

    /// The state of the repair of a damaged log.
    ///
    /// The value is `nil` if the log is intact.
    var repair: LogRepair?

    /// The time of day as the host last reported it.
    var wallClock: WallClockReading

    /// Whether the state machine has been up to date with the committed log at least once since
    /// this peer started.
    package internal(set) var hasCaughtUp = false

    /// The end of the latest lease that this peer has reported to a client.
    ///
    /// Clients may rely on the lease until then. Work that may have survived its kill counts as
    /// such a client.
    package internal(set) var reportedLeaseEnd = Instant.zero

    /// What the caller has reported about the leader's work.
    package internal(set) var work = ReportedWork()

    /// The state machine as the only element of an array, or an empty array if the server has none.
    ///
    /// The array keeps the memory layout of the server independent of the state machine's type.
    /// Otherwise, code in other modules would have to look up that layout at run time for every
    /// access and every copy.
    var stateMachines: [Machine]
    /// How far the log has been applied to the state machine.
    ///
    /// The value is `nil` if the server has no state machine.
    var applyState: ApplyState?

    private let passByAddress = PassByAddressMarker()

    /// Creates a server from the state that it saved earlier, with a state machine that is still in
    /// its initial state.
    ///
    /// `family` says which addresses the socket can reach: an IPv4 socket reaches only IPv4, and an
    /// IPv6 socket reaches both versions. If the settings have keys, `generator` must be the
    /// system's secure random number generator.
    package init(
        _ settings: ServerSettings, restoring durable: DurableState, log: Log = Log(),
        snapshot: Snapshot? = nil, stateMachine initialStateMachine: Machine? = nil,
        reaching family: SocketAddress.Family = .ipv4, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.settings = settings
        digest = settings.digest
        codec = DatagramCodec(cluster: settings.cluster, datagramBytes: settings.datagramBytes)
        node = RaftNode(
            settings.id, disk: settings.disk, file: settings.membership, record: settings.record,
            timing: settings.timing, limits: codec.replicationLimits, restoring: durable, log: log,
            snapshot: snapshot, at: now,
            using: &generator)
        let restored = initialStateMachine.flatMap { initial in
            snapshot.map { Machine(snapshot: $0.data) } ?? initial
        }
        stateMachines = restored.map { [$0] } ?? []
        applyState = restored.map {
            ApplyState(after: snapshot?.last ?? .zero, isDetached: $0 is DetachedStateMachine)
        }
        peers = PeerDirectory(
            settings.peers.filter { $0.id != settings.id }, family: family, at: now)
        if let record = settings.record {
            peers.rebuildEntries(listed: settings.peers, record, without: settings.id, at: now)
        }
        peers.restoreAddresses(from: settings)
        addressBookSave = AddressBookSaveState(settings)
        membersPolicy = MembersPolicy(
            for: node, hasKeys: settings.keys != nil, isFirstStart: settings.isFirstStart, at: now)
        recordExchange = MembershipRecordExchange(at: now)
        wallClock = WallClockReading(date: .zero, readTime: now)
        outages = OutageHistory(of: settings.id, restoring: settings.history, at: now)
        authentication = PeerAuthentication(settings, others: peers.ids, at: now, using: &generator)
        unknownSenderLimiter = DatagramRateLimiter(at: now)
        repair = settings.logDamage.map { _ in LogRepair(at: now) }
        memoryTracker = ClusterMemoryTracker(
            settings.memory, restoring: durable, others: peers.ids, at: now)
        electionTimeoutSaver = ElectionTimeoutSaver(settings.promiseDuration)
        if repair != nil { _ = node.reconfigure(.storage(.damaged), at: now, using: &generator) }
        for reconfiguration in membersPolicy.reconfigurations(for: node, settings.file, at: now) {
            _ = node.reconfigure(reconfiguration, at: now, using: &generator)
        }
        node.restoreEarlierLeasePromise(savedTimeout: settings.promiseDuration, at: now)
        if settings.isFirstStart { node.forgetLeasePromiseAtFirstStart() }
        if settings.record == nil,
            let mismatch = settings.memory.membershipMismatch(with: node.membership)
        {
            node.suspendVoting(for: mismatch, at: now)
        }
    }

    /// When the server next needs a ``ServerInput/tick``, unless another input arrives first.
    package var deadline: Instant {
        // While the log is damaged, the node gets no ticks, and the first query to the other peers
        // is due at once.
        let first = repair == nil ? node.deadline : querySchedule.deadline ?? .zero
        return first.orEarlier(querySchedule.deadline).orEarlier(
            pendingRequests.nextCheckTime(for: node)
        )
        .orEarlier(applyState?.deadline).orEarlier(
            peers.deadline(hasLeader: node.leader != nil)
        )
        .orEarlier(clusterHealth.deadline).orEarlier(dropSummary.deadline).orEarlier(
            authentication.deadline
        )
        .orEarlier(membersPolicy.deadline).orEarlier(recordSave.deadline).orEarlier(
            reloadState.awaitingProbes?.until
        )
        .orEarlier(supervision.deadline)
    }

    /// Begins a step of the server.
    ///
    /// `now` must not be earlier than in the previous step.
    ///
    /// If the peer has keys, `generator` must be the system's secure random number generator.
    package mutating func beginStep(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerStep {
        var step = ServerStep(at: now, seed: generator.next())
        if authentication.hasKeys { step.secrets.source = generator }
        step.log(diskHealth.updateTimeBasedFaults(at: now))
        membersPolicy.beginEventLoopIteration(at: now)
        leaderHistory.checkForFreeze(deadline: node.deadline, at: now)
        beginOutageStep(at: now)
        return step
    }

    /// Handles one input of a step.
    ///
    /// Returns a client's query if the caller has to answer it, and otherwise `nil`.
    package mutating func handle(_ input: ServerInput, _ step: inout ServerStep) -> ClientQuery? {
        switch input {
        case .started(let startup): handleStartup(startup, &step)
        case .datagram(let datagram): return receive(datagram, &step)
        case .refused(let endpoint): handleConnectionRefused(by: endpoint, &step)
        case .listenAddressesChanged(let addresses, let family):
            peers.family = family
            recordListenAddresses(addresses)
        case .undelivered(let failure): counters.unsent[failure, default: 0] += 1
        case .tick:
            guard step.now >= node.deadline, repair == nil else { break }
            if node.isLeader {
                step.log(heartbeatDelay.recordHeartbeat(due: node.deadline, at: step.now))
            }
            if let term = work.endedInterruption {
                // This runs the timers too, but lets the leader give way before it sends
                // heartbeats.
                stepNode(afterInterruptionIn: term, &step)
            } else {
                stepNode(.clockAdvanced, &step)
            }
        case .wallClock(let date): setWallClock(to: date, at: step.now)
        case .event(.snapshotTaken(let snapshot)): handleFinishedSnapshot(snapshot, &step)
        case .snapshotRestored(let last, let applier):
            finishRestoringSnapshot(last, with: applier?.machine as? Machine, &step)
        case .event(let event):
            if case .persisted(let change) = event, change.changesOnlyLog {
                step.isInputRoutine = true
            }
            stepNode(event, &step)
        case .diskFull(let reason, let isOutOfDescriptors):
            step.log(diskHealth.setFull(reason, isOutOfDescriptors: isOutOfDescriptors))
        case .disk(let diskEvent): handleDiskEvent(diskEvent, &step)
        case .recordSaved(let failure): finishRecordSave(failure: failure, &step)
        case .configurationRead(let change): reload(change, &step)
        case .configurationRefused(let reason): refuseReload(because: reason, &step)
        case .keysRead(let ring):
            reloadState.areKeysRefused = false
            if node.hasRecord {
                membersPolicy.forgetForeignPeers()
                recordExchange.foreignPeers = ForeignPeerTable()
            }
            step.log(authentication.replaceKeys(ring, using: &step.secrets))
        case .keysRefused(let reason):
            reloadState.areKeysRefused = true
            step.log(.keysRefused(reason, authentication.signingKey))
        case .resolved(let id, let endpoints): handleLookup(of: id, found: endpoints, &step)
        case .lookupFailed(let id, let reason): handleFailedLookup(of: id, reason, &step)
        }
        return nil
    }

    /// Makes the decisions that follow the inputs of a step, such as proposing the clients'
    /// commands and planning a hand-over.
    ///
    /// Afterwards, ``wantsWork`` tells the caller whether the leader's work has to end.
    package mutating func planStep(_ step: inout ServerStep) {
        advanceRepair(&step)
        finishReloadAfterProbing(&step)
        runMembershipPolicy(&step)
        sendDueQueries(&step)
        giveWayIfWorkWasInterrupted(&step)
        proposeCommands(&step)
        planHandOver(&step)
        step.log(dropSummary.takeSummaryIfDue(at: step.now))
        step.log(pendingWarnings.takeRemovalNotice(for: node, at: step.now))
        step.log(authentication.takeUnsignedTrafficReminder(at: step.now))
        peers.startLookups(hasLeader: node.leader != nil, &step)
        reloadState.peersOfRefusedFile?.startLookups(hasLeader: false, &step)
    }

    /// Finishes a step, which includes responding to clients and carrying out a planned hand-over.
    ///
    /// The hand-over waits until the leader's work has ended.
    package mutating func finishStep(_ step: inout ServerStep) {
        supervision.recordSupervision(at: step.now)
        advanceLifecycle(&step)
        endWaiverAfterHandOver(&step)
        serveClients(&step)
        checkIfStateMachineCaughtUp()
        finishOutageStep(&step)
        guard repair == nil else { return }
        updateClusterHealth(&step)
        if let change = electionTimeoutSaver.changeToSave(for: node) { step.save(change) }
        step.output.actions.memory = memoryTracker.updateMemory(from: node, at: step.now)
        saveAddressBookIfNeeded(&step)
    }

    /// Passes an event to the Raft node, and processes the node's output.
    ///
    /// If the event proposes a command, the result is the outcome of that proposal.
    @discardableResult
    mutating func stepNode(_ event: Event, _ step: inout ServerStep) -> ProposalOutcome? {
        runNodeStep(for: .event(event), &step) { $0.handle(event, at: $1, using: &$2) }
    }

    /// Passes a reconfiguration to the Raft node, and processes the node's output.
    mutating func stepNode(_ reconfiguration: Reconfiguration, _ step: inout ServerStep) {
        let wasWaiting = node.awaitsRecordSave
        runNodeStep(for: .reconfiguration, &step) {
            $0.reconfigure(reconfiguration, at: $1, using: &$2)
        }
        // This peer has just joined a cluster in which it has promised nothing yet, so what it
        // remembers about other peers no longer applies.
        guard wasWaiting, !node.awaitsRecordSave else { return }
        memoryTracker = ClusterMemoryTracker(
            ClusterMemory(), restoring: .empty, others: [], at: step.now)
    }

    /// Tells the Raft node that the work of `term` has ended for lack of a lease, and processes the
    /// node's output.
    mutating func stepNode(afterInterruptionIn term: Term, _ step: inout ServerStep) {
        runNodeStep(for: .workInterruption, &step) {
            $0.handleWorkInterruption(in: term, at: $1, using: &$2)
        }
    }

    /// Passes a peer's message to the Raft node, and processes the node's output.
    mutating func stepNode(
        _ message: Message, from peer: NodeID, _ membershipHeader: MembershipHeader?,
        sequence: UInt64,
        _ step: inout ServerStep
    ) {
        distantFollowers.measureRoundTrip(
            message, from: peer, sequence: sequence, node, at: step.now)
        runNodeStep(for: .event(.received(message, from: peer, sequence: sequence)), &step) {
            $0.receiveMessage(
                message, from: peer, membershipHeader, sequence: sequence, at: $1, using: &$2)
        }
    }

    /// Runs one step of the Raft node, and turns its output into datagrams, changes to save,
    /// applied commands and log lines.
    ///
    /// Every step of the node goes through this method.
    @discardableResult
    private mutating func runNodeStep(
        for cause: NodeStep.Cause, _ step: inout ServerStep,
        _ body: (inout RaftNode, Instant, inout SplitMix64) -> Output
    ) -> ProposalOutcome? {
        let old = settings.recordsNodeSteps ? node : nil
        reportWorkAndDiskToNode(at: step.now)
        let output = body(&node, step.now, &step.generator)
        if let old {
            step.output.steps.append(
                NodeStep(
                    inputIndex: step.inputIndex, cause: cause, old: old, new: node, output: output))
        }
        advanceOutageAsLeader(at: step.now)
        for request in output.requests { sendMessage(request, &step) }
        // This only adds the change to the step. `GroupCommit` holds the replies until it is saved.
        let promises = output.release { step.save($0) }
        for reply in promises.replies { sendMessage(reply, &step) }
        applyCommitted(promises, &step)
        recordObservations(output.observations, after: cause, &step)
        endPauseIfAnotherPeerLeads(&step)
        inheritPauseIfStopped(&step)
        if node.isTakingOverDespitePoorLinks {
            updatePlacement(.badLinks(in: node.durable.term), at: step.now)
        }
        return output.proposal
    }

    /// Tells the node the facts that it reads only during its steps.
    private mutating func reportWorkAndDiskToNode(at now: Instant) {
        if settings.reportsWork { node.report(.work(work.status)) }
        node.report(.leaseUsage(work.state == .stuck ? .unbounded : .until(reportedLeaseEnd)))
        node.report(.pause(work.pause))
        node.report(.preemption(isOn: settings.isPreempting))
        let writeDuration = now - (diskHealth.writeStartTime ?? now)
        node.report(.flush(isSlow: writeDuration > node.timing.heartbeatInterval))
        node.report(.disk(isHung: diskHealth.isHung))
    }
}

extension RaftServer {
    /// Counts and logs the observations of the Raft node, and announces any change of leader.
    private mutating func recordObservations(
        _ observations: [Observation], after cause: NodeStep.Cause, _ step: inout ServerStep
    ) {
        for observation in observations {
            counters.countObservation(observation)
            if !observation.isCommit { step.requireSupervision() }
            leaderHistory.recordLeaderChange(
                in: observation, after: cause.event, of: node, at: step.now)
            if clusterHealth.shouldLog(observation, at: step.now) {
                step.log(
                    LogLine(observation, of: node, isReconfiguration: cause == .reconfiguration))
            }
            if observation == .bootstrapped, settings.usesFencingTokens {
                step.log(.fencingTokenStartsAtOne(settings))
            }
        }
        leaderHistory.updateLeaderContactAndElectionCause(from: node)
        guard observations.contains(where: { $0.isAboutLeadership }) else { return }
        announceLeader(
            node.leader, because: node.cause?.rawValue ?? leaderHistory.leaderLossCause, &step)
    }

    /// Logs changes in the cluster's health, and announces when the leader is lost or comes back.
    ///
    /// The Raft node does not report these two events if the term stays the same.
    private mutating func updateClusterHealth(_ step: inout ServerStep) {
        if clusterHealth.logHealthChanges(node, peers, &step), clusterHealth.hasNamedLeader {
            announceLeader(
                nil, because: leaderHistory.leaderLossCause ?? ElectionCause.timeout.rawValue, &step
            )
        } else if !clusterHealth.hasNamedLeader, node.hasRecentLeaderContact(at: step.now) {
            announceLeader(node.leader, because: node.cause?.rawValue, &step)
        }
    }

    private mutating func announceLeader(
        _ leader: NodeID?, because reason: String?, _ step: inout ServerStep
    ) {
        clusterHealth.hasNamedLeader = leader != nil
        let address = leader.flatMap { settings.address(of: $0) ?? node.record?[$0]?.address }
        step.leaderChanges.append(
            LeaderChangeEvent(
                term: node.durable.term, leader: leader, address: address, reason: reason ?? ""))
    }
}

extension Observation {
    fileprivate var isCommit: Bool { if case .committed = self { true } else { false } }
}

/// A reading of the wall clock, as the time since 1970, paired with the monotonic time of that
/// reading.
package struct WallClockReading: Hashable, Sendable {
    let date: Duration
    let readTime: Instant

    package static let startOf2026 = Duration.seconds(1_767_225_600)

    /// Returns the date of an instant, in whole milliseconds.
    func date(at instant: Instant) -> Duration {
        date + .milliseconds((instant - readTime).milliseconds)
    }
}

extension RaftServer: Equatable where Machine: Equatable {}
extension RaftServer: Hashable where Machine: Hashable {}
