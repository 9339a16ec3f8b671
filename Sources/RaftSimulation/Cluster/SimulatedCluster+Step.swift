internal import Raft
internal import RaftServer
internal import SafetyChecker

extension SimulatedCluster {
    /// One step of a peer whose process runs.
    ///
    /// - Parameters:
    ///   - input: The input to handle.
    ///   - more: Further commands that arrive in the same turn of its event loop.
    ///   - index: The peer.
    ///   - flight: The datagram that carried the input, if it came over the network.
    mutating func take(
        _ input: ServerInput, and more: [ServerInput] = [], at index: Int,
        from flight: Flight? = nil
    ) {
        let inputs = [input] + more
        guard peers[index].heldInputs?.append(contentsOf: inputs) == nil else { return }
        let instant = clock(index)
        if peers[index].node.isLeader, !checker.leases.isRunning(for: index, at: now) {
            checker.noteLease(of: index, peers, at: now)
        }
        let old = peers[index].node
        var stepChance = chance.steps
        let output = peers[index].server.handle(inputs, at: instant, using: &stepChance)
        // A completed write does not count as a step: none of its random draws are used.
        if !input.isConfirmation {
            chance.steps = stepChance
            statistics[.steps] += 1
        }
        trace.recorder?.noteStep(
            of: index, by: input, output.steps, to: peers[index].node, peers[index].clock, at: now)
        for step in output.steps {
            note(step.observations, at: index)
            checker.noteProposal(step, of: index, from: old, peers, at: now)
            if case .willingness(let isWilling) = step.event {
                checker.priorities.noteDrained(!isWilling, index)
            }
        }
        // Attribute a new leader's empty entry to the event that made it leader.
        let events = output.steps.map(\.event)
        let cause = events.last { $0 != .proposed(command: [EntryKind.empty.rawValue]) }
        checker.noteStep(of: index, from: old, by: cause ?? events.last, peers, at: now)
        checker.notePromises(output.steps, of: index, peers, at: now)
        if let flight {
            let life = peers[index].incarnation
            report(
                checker.beliefs.note(output.steps, of: index, in: life, from: flight), by: index)
        }
        let actions = output.release { _ in }
        report(
            checker.hooks.note(input, output.steps, actions, peers[index].node, index), by: index)
        if input.isAboutFiles {
            checker.noteReload(of: index, from: old, output.log, peers, at: now)
        }
        checker.noteLog(output.log, of: index, peers, at: now)
        statistics.faults[.priority] += output.log.count(where: PriorityChecker.isGivingWay)
        carryOut(output, at: index)
    }

    /// Executes a step's output in the daemon's order, until the disk or the process fails.
    private mutating func carryOut(_ output: ServerOutput, at index: Int) {
        guard sendAll(output.requests, from: index) else { return tearStep(of: index) }
        let life = peers[index].incarnation
        if let actions = peers[index].commit.take(output) { perform(actions, at: index) }
        guard isGoing(index, in: life) else { return }
        planWake(of: index)
        beginWrite(at: index)
    }

    /// Writes the pending changes if the disk is idle.
    private mutating func beginWrite(at index: Int) {
        let isRetrying = now >= peers[index].nextAttempt
        guard peers[index].process == .running,
            let change = peers[index].commit.beginWrite(isRetrying: isRetrying)
        else { return }
        peers[index].written = change
        switch fate(of: change, at: index) {
        case .done(after: 0): endWrite(at: index)
        case .done(let span):
            if change.state != nil {
                peers[index].hindrances += 1
                excuseCommand(of: index)
                checker.hooks.excuse(index)
            }
            plan(inLifeOf: index, at: now + span) { $0.endWrite(at: index) }
        case .failed:
            peers[index].written = nil
            peers[index].disk.write(change, randomExtent())
            failDisk(of: index)
        case .crashed(let extent):
            peers[index].written = nil
            peers[index].disk.write(change, extent)
            tearStep(of: index)
        }
    }

    /// Completes a write, and executes the actions that waited for it.
    ///
    /// A paused process notices the completion later.
    private mutating func endWrite(at index: Int) {
        if let change = peers[index].written {
            let isFull = isFaulty && now < peers[index].fullUntil
            peers[index].isLogUnsaved = isFull && (change.log != nil || change.snapshot != nil)
            save(peers[index].isLogUnsaved ? change.withoutLog : change, at: index)
        }
        peers[index].written = nil
        guard peers[index].process == .running else {
            return plan(inLifeOf: index, at: now + 1_000) { $0.endWrite(at: index) }
        }
        let life = peers[index].incarnation
        let isFull = peers[index].isLogUnsaved
        let (actions, change) =
            isFull ? peers[index].commit.endWriteWithoutLog() : peers[index].commit.endWrite()
        if isFull {
            peers[index].nextAttempt = now + 1_000_000
            plan(inLifeOf: index, at: now + 1_000_000) { $0.beginWrite(at: index) }
        }
        let isNew = isFull != peers[index].server.isDiskFull
        peers[index].heldInputs = isNew ? [.diskFull(isFull ? "no room" : nil)] : []
        for step in actions where isGoing(index, in: life) { perform(step, at: index) }
        let inputs = [.event(.persisted(change))] + (peers[index].heldInputs ?? [])
        peers[index].heldInputs = nil
        for input in inputs where isGoing(index, in: life) { take(input, at: index) }
        if isGoing(index, in: life) { beginWrite(at: index) }
    }

    private func isGoing(_ index: Int, in life: Int) -> Bool {
        peers[index].incarnation == life && peers[index].process == .running
    }

    /// The process dies between two effects of a step.
    private mutating func tearStep(of index: Int) {
        statistics.faults[.tornStep] += 1
        crash(index, .process)
        planRestart(of: index)
    }

    /// Picks a write's outcome: a slow disk delays it, and a crash or failure can leave it partial.
    private mutating func fate(of change: DurableChange, at index: Int) -> WriteFate {
        if case .writing(let extent)? = peers[index].crashPoint { return .crashed(extent) }
        if let span = peers[index].nextFlush {
            peers[index].nextFlush = nil
            return .done(after: span)
        }
        let flush = settings.flush + (change.state == nil ? 0 : settings.voteFlush)
        if happensToDisk(.failingDisk, inTenThousand: 8) { return .failed }
        if happensToDisk(.fullDisk, inTenThousand: 2) {
            peers[index].fullUntil = now + chance.disks.longTailed(from: 1_000, doublings: 14)
        }
        guard happensToDisk(.slowDisk, inTenThousand: 100) else { return .done(after: flush) }
        return .done(after: flush + chance.disks.longTailed(from: 500, doublings: 12))
    }

    private mutating func happensToDisk(_ kind: FaultKind, inTenThousand share: Int) -> Bool {
        let strength = isFaulty ? settings.mix[kind] : 0
        guard strength > 0, chance.disks.happens(inTenThousand: strength * share)
        else { return false }
        statistics.faults[kind] += 1
        return true
    }

    mutating func randomExtent() -> SimulatedDisk.Extent {
        let extents = SimulatedDisk.Extent.allCases
        return extents[chance.disks.below(extents.count)]
    }

    private mutating func save(_ change: DurableChange, at index: Int) {
        if let log = change.log {
            let cut = DurableChange(
                state: nil, snapshot: change.snapshot,
                log: change.snapshot.map { _ in LogChange(start: log.start, entries: []) })
            let before = peers[index].disk.log.saving(cut)
            report(checker.entries.note(log, to: before), by: index)
        }
        peers[index].disk.write(change)
    }

    /// Executes the actions of a persisted step; the process can die partway through.
    private mutating func perform(_ actions: ServerActions, at index: Int) {
        if let isDrained = actions.isDrained { peers[index].disk.isDrained = isDrained }
        if let memory = actions.memory { peers[index].disk.memory = memory }
        checker.noteSaved(index, peers, at: now)
        if settings.hasStateMachine || !clients.isEmpty {
            let machine = look(at: index) { $0.server.machine }
            checker.noteClients(actions, of: index, machine, at: now)
        }
        give(actions.guardOrders, at: index)
        sendAll(actions.datagrams, from: index)
        let hasGrantedVote = actions.datagrams.contains { $0.envelope?.grantsVote == true }
        switch peers[index].crashPoint {
        case .sending: tearStep(of: index)
        case .forgettingVote where hasGrantedVote && isFaulty && mayReplaceDisk(of: index):
            forgetVote(of: index)
        case nil, .writing, .forgettingVote: finish(actions, at: index)
        }
    }

    /// Sends the datagrams in order.
    ///
    /// - Returns: whether the process lived to send them all.
    @discardableResult
    private mutating func sendAll(_ datagrams: [OutgoingDatagram], from index: Int) -> Bool {
        for (sent, datagram) in datagrams.enumerated() {
            if peers[index].crashPoint == .sending(sent) { return false }
            if let envelope = datagram.envelope {
                checker.noteMessage(envelope, from: index, peers, at: now)
            }
            send(datagram, from: index)
        }
        return true
    }

    private mutating func finish(_ actions: ServerActions, at index: Int) {
        serve(actions.answers, at: index)
        for other in actions.lookups { startLookup(of: other.index, at: index) }
        if actions.exitStatus == nil { planWake(of: index) } else { leave(index) }
        for action in actions.hook { perform(action, at: index) }
        if actions.readsFiles, peers[index].process == .running { readFiles(index) }
        if let source = actions.snapshotSource { takeSnapshot(of: source, at: index) }
    }

    /// Simulates the background thread that writes a snapshot; a paused process gets it later.
    private mutating func takeSnapshot(of source: Applier, at index: Int) {
        let time = now + chance.disks.longTailed(from: 10, doublings: 14)
        plan(inLifeOf: index, at: time) { cluster in
            guard cluster.peers[index].process == .running else {
                return cluster.takeSnapshot(of: source, at: index)
            }
            cluster.statistics[.snapshots] += 1
            cluster.take(.event(.snapshotTaken(source.snapshot())), at: index)
        }
    }

    /// Crashes the host and replaces its disk.
    private mutating func forgetVote(of index: Int) {
        statistics.faults[.forgottenVote] += 1
        crash(index, .host)
        replaceDisk(of: index)
        planRestart(of: index, after: chance.faults.longTailed(from: 500, doublings: 10))
    }

    private mutating func note(_ observations: [Observation], at index: Int) {
        for observation in observations {
            statistics.note(observation, at: now)
            trace.add(observation, by: index, at: now)
        }
    }
}

extension Envelope {
    /// Whether it grants a real vote, not a pre-vote.
    fileprivate var grantsVote: Bool {
        if case .requestVoteReply(let reply) = message {
            reply.isGranted && !reply.isPreVote
        } else {
            false
        }
    }
}

extension ServerInput {
    /// Whether it only confirms a write.
    fileprivate var isConfirmation: Bool {
        if case .event(.persisted) = self { true } else { false }
    }

    /// Whether it is part of reloading the configuration and the keys.
    fileprivate var isAboutFiles: Bool {
        switch self {
        case .signal(.hangUp), .configurationRead, .configurationRefused, .keysRead, .keysRefused:
            true
        case .started, .datagram, .refused, .undelivered, .tick, .signal, .event, .guardReport,
            .guardGone, .guardFailed, .hookEnded, .hookFailed, .resolved, .lookupFailed,
            .command, .read, .diskFull:
            false
        }
    }
}
