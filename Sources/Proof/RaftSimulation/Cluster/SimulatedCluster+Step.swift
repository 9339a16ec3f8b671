internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftServer

extension SimulatedCluster {
    /// Adds an input to a daemon's event loop, and runs the loop on all pending inputs.
    mutating func handle(_ input: ServiceInput, at index: Int) {
        peers[index].loop.add([input])
        runEventLoop(at: index)
    }

    mutating func handle(_ input: ServerInput, at index: Int) { handle(.peer(input), at: index) }

    /// Runs a daemon's event loop until the daemon has nothing left to do or stops running.
    ///
    /// If the run simulates processor time (`Settings.stepCost`), the loop stops after one
    /// iteration and continues when that time has passed.
    mutating func runEventLoop(at index: Int) {
        let incarnation = peers[index].incarnation
        guard !peers[index].isInEventLoop, isDaemonRunning(index, in: incarnation),
            now >= peers[index].computingUntil
        else { return }
        peers[index].isInEventLoop = true
        var cost: Int64 = 0
        repeat {
            collectInputs(at: index)
            while isDaemonRunning(index, in: incarnation), let effect = nextEffect(at: index) {
                switch effect {
                case .step(let inputs, let output):
                    cost += settings.stepCost?.microseconds(forInputs: inputs.count, output) ?? 0
                    checkStepAndSendRequests(inputs, output, at: index)
                case .perform(let actions): perform(actions, at: index)
                case .save(let change): beginWrite(of: change, at: index)
                }
            }
        } while isDaemonRunning(index, in: incarnation)
            && peers.withPeer(at: index, { $0.hasPendingInput }) && cost == 0
        peers[index].isInEventLoop = false
        guard isDaemonRunning(index, in: incarnation) else { return }
        guard cost > 0 else { return scheduleWakeUp(of: index) }
        peers[index].computingUntil = now + cost
        schedule(at: now + cost) { $0.runEventLoop(at: index) }
    }

    /// Hands the event loop the outcome of a finished disk write, and as many waiting datagrams as
    /// one iteration may read.
    private mutating func collectInputs(at index: Int) {
        if let outcome = peers[index].writeOutcome.take() {
            peers[index].loop.endWrite(outcome, at: localTime(of: index))
        }
        let packets = peers[index].inbox.prefix(ServerInput.datagramsPerIteration)
        peers[index].inbox.removeFirst(packets.count)
        peers[index].packetsBeingRead += packets
        peers[index].loop.add(packets.map { .peer($0.input) })
    }

    private mutating func nextEffect(at index: Int) -> EventLoop<SimulatedServer>.Effect? {
        if !checker.leases.hasLease(index, at: now), peers.withPeer(at: index, { $0.node.isLeader })
        {
            reportViolations(checker.checkLease(of: index, peers, at: now), by: index)
        }
        var stepGenerator = generators.steps
        let effect = peers[index].loop.nextEffect(at: localTime(of: index), using: &stepGenerator)
        // The confirmation of a disk write or of a passed check does not count as a step, so the
        // generator is not advanced for it.
        if case .step(let inputs, _) = effect, !inputs.allSatisfy(\.isConfirmation) {
            generators.steps = stepGenerator
            statistics[.steps] += 1
            if inputs.count > 1 { statistics[.batches] += 1 }
        }
        return effect
    }

    /// Traces and checks one step of a server, and then sends the Raft requests that the step has
    /// produced.
    ///
    /// A step can handle several inputs, which are checked one at a time. A fault can crash the
    /// daemon before it has sent all requests.
    private mutating func checkStepAndSendRequests(
        _ inputs: [ServiceInput], _ output: ServiceOutput, at index: Int
    ) {
        let record = currentMembershipRecord(at: index)
        for (position, input) in inputs.enumerated() {
            let isPacket = peers[index].packetsBeingRead.first.map { .peer($0.input) } == input
            let packet = isPacket ? peers[index].packetsBeingRead.removeFirst() : nil
            // Node steps that result from all inputs together are attributed to the last input.
            // Filtering copies both nodes of each step, so the common case of a single input skips
            // the filter.
            let steps =
                inputs.count == 1
                ? output.steps
                : output.steps.filter { min($0.inputIndex, inputs.count - 1) == position }
            trace.recorder?.recordDatagramRead(of: packet?.recordingNumber)
            // The recorder needs the node as it is after this input. If the input caused no step,
            // that is the node before the next step, or the current node if no step follows.
            trace.recorder?.recordStep(
                of: index, by: input, steps,
                to: steps.last?.new ?? output.steps.first { $0.inputIndex > position }?.old
                    ?? peers[index].node, peers[index].clock, at: now)
            // A span lends each step, whereas a loop over the array would copy it.
            let lentSteps = steps.span
            for number in lentSteps.indices { traceAndCheck(lentSteps[number], at: index) }
            if input.isPlainReload, inputs.count == 1 {
                reportViolations(checker.checkReload(steps, output.log), by: index)
            }
            guard let packet else { continue }
            if let disk = packet.senderDiskID {
                checker.machines[index].lastContacts[packet.sender] = (disk, now)
            }
            let events = steps.indices.compactMap {
                inputs.count == 1 || steps[$0].inputIndex == position ? steps[$0].cause.event : nil
            }
            let incarnation = peers[index].incarnation
            reportViolations(
                checker.acceptedMessages.checkReceivedMessages(
                    events, of: index, in: incarnation, from: packet), by: index)
            if inputs.count == 1 {
                reportViolations(
                    checker.replies.checkWarnings(
                        output.log, about: packet, of: index, in: incarnation, at: now), by: index)
            }
        }
        if let record { trackMembershipRecord(record, at: index) }
        if settings.changesMachines { collectLog(output.log, of: index) }
        let instant = localTime(of: index)
        let violations = peers.withPeer(at: index) {
            checker.checkServerStep(inputs, output, of: index, $0, at: instant)
        }
        reportViolations(violations, by: index)
        statistics.faults[.priority] += output.log.count { $0.isHandOver(for: "priority") }
        if !sendAll(output.immediateDatagrams, from: index) { crashMidStep(of: index) }
    }

    /// Traces and checks one step of a Raft node.
    private mutating func traceAndCheck(_ step: NodeStep, at index: Int) {
        trackClusterOfMachine(after: step, at: index)
        for observation in step.output.observations {
            statistics.record(observation, at: now)
            trace.add(observation, by: index, at: now)
        }
        reportViolations(
            checker.checkNodeStep(step, of: index, peers, at: localTime(of: index), now), by: index)
        reportViolations(
            peers.withPeer(at: index) { $0.disk.checkSavedState(of: step.new) }, by: index)
    }

    /// Tells the checker which cluster a machine belongs to after a step of its node.
    ///
    /// A run can contain several clusters, because every bootstrap and every recovery creates a new
    /// cluster id. If the node has just become a candidate, this method also records that moment,
    /// so that the simulator can inject a fault during the election.
    private mutating func trackClusterOfMachine(
        after step: NodeStep, at index: Int
    ) {
        if step.cause == .reconfiguration, let record = step.new.record {
            let applied = step.old.commitIndex
            reportViolations(
                checker.trackMembershipRecord(record, of: index, applied: applied, peers, at: now),
                by: index)
        }
        reportViolations(
            checker.checkPeersOfBootstrap(step, of: index, peers, network.addresses), by: index)
        guard step.new.durable.term > step.old.durable.term else { return }
        if step.old.durable.term == .zero, checker.machines[index].clusterID == nil {
            checker.recordBootstrapAttempt(of: index, step.new, peers, network.addresses, at: now)
        }
        if settings.changesMachines, step.new.durable.vote == step.new.id {
            faultOpportunities.append(.candidacy(of: index))
        }
    }

    /// Passes a peer's membership record to the checker if the record has changed since the last
    /// step.
    private mutating func trackMembershipRecord(_ record: MembershipRecord, at index: Int) {
        guard record.stamp != checker.machines[index].recordStamp else { return }
        checker.machines[index].recordStamp = record.stamp
        let applied = peers[index].node.commitIndex
        reportViolations(
            checker.trackMembershipRecord(record, of: index, applied: applied, peers, at: now),
            by: index)
        if settings.changesMachines { faultOpportunities.append(.unsavedRecord(of: index)) }
    }

    /// Keeps a server's log lines for scripted tests to inspect, and copies its warnings and errors
    /// into the trace.
    private mutating func collectLog(_ log: [LogLine], of index: Int) {
        for line in log where line.level <= .info {
            peers[index].log.append(line)
            guard line.level <= .warning else { continue }
            record(.custom(.members, "logs: \(line.message)"), at: index)
        }
    }

    private func isDaemonRunning(_ index: Int, in incarnation: Int) -> Bool {
        peers[index].incarnation == incarnation && peers[index].process == .running
    }

    /// Crashes a daemon between two effects of a step, and schedules its restart.
    mutating func crashMidStep(of index: Int) {
        statistics.faults[.tornStep] += 1
        restartPeer(index)
    }

    /// Performs the actions of a server step, after the step's changes have been saved to disk.
    ///
    /// If the peer has a `crashPoint`, the daemon crashes partway through.
    private mutating func perform(_ actions: ServiceActions, at index: Int) {
        if let memory = actions.peer.memory { write(memory, at: index) }
        if let book = actions.peer.addressBook { peers[index].disk.addressBook = book }
        saveHistory(actions.peer.history, at: index)
        if let record = actions.peer.record {
            saveMembershipRecord(record, backingUpLog: actions.peer.backsUpLog, at: index)
        }
        reportViolations(checker.checkAfterSave(index, peers, at: now), by: index)
        if settings.hasStateMachine || !clients.isEmpty {
            let stateMachine = peers.withPeer(at: index) { $0.server.peer.stateMachine }
            reportViolations(
                checker.checkClientGuarantees(actions, stateMachine, of: index), by: index)
        }
        sendGuardOrders(actions.guardOrders, at: index)
        sendAll(actions.peer.datagrams, from: index)
        let hasGrantedVote = actions.peer.datagrams.contains {
            $0.envelope?.message.grantsVote == true
        }
        switch peers[index].crashPoint {
        case .sending: crashMidStep(of: index)
        case .forgettingVote where hasGrantedVote && isFaulty && mayReplaceDisk(of: index):
            wipeDiskAfterVote(of: index)
        case nil, .writing, .forgettingVote: performActionsAfterSending(actions, at: index)
        }
    }

    /// Sends the datagrams in order, and returns `false` if the daemon reaches its crash point
    /// before it has sent them all.
    @discardableResult
    private mutating func sendAll(_ datagrams: [OutgoingDatagram], from index: Int) -> Bool {
        for (sent, datagram) in datagrams.enumerated() {
            if peers[index].crashPoint == .sending(sent) { return false }
            if let envelope = datagram.envelope {
                let violations = peers.withPeer(at: index) {
                    checker.checkOutgoingMessage(envelope, from: index, $0, at: now)
                }
                reportViolations(violations, by: index)
            }
            send(datagram, from: index)
        }
        return true
    }

    /// Performs the actions of a step that come after its datagrams have been sent.
    private mutating func performActionsAfterSending(_ actions: ServiceActions, at index: Int) {
        serveSocketClients(actions.responses, at: index)
        answerStandbyLeadRequest(at: index)
        for id in actions.peer.lookups {
            startLookup(of: id, actions.peer.names[id] ?? "", at: index)
        }
        if actions.exitStatus != nil { beginDaemonExit(index) }
        for action in actions.hook { perform(action, at: index) }
        if actions.readsFiles, peers[index].isRunning { reloadFiles(index) }
        for job in actions.peer.snapshotJobs {
            runInBackground(index) { cluster in
                if case .take = job { cluster.statistics[.snapshots] += 1 }
                cluster.handle(job.run(), at: index)
            }
        }
        if let job = actions.listingJob {
            runInBackground(index) { $0.handle(job.run(), at: index) }
        }
    }

    /// Runs a job after a random delay, as the daemon's background thread would.
    ///
    /// A suspended daemon handles the result when it resumes.
    private mutating func runInBackground(_ index: Int, _ job: @escaping Action) {
        scheduleDaemonAction(
            inIncarnationOf: index,
            after: generators.disks.longTailedNumber(from: 10, doublings: 14), job
        )
    }

    /// Crashes a host that has just granted a vote, and restarts it with an empty disk.
    private mutating func wipeDiskAfterVote(of index: Int) {
        statistics.faults[.forgottenVote] += 1
        crashPeer(index, .host)
        replaceDisk(of: index)
        scheduleRestart(
            of: index, after: generators.faults.longTailedNumber(from: 500, doublings: 10))
    }
}

extension ServiceInput {
    fileprivate var isConfirmation: Bool {
        switch self {
        case .peer(.event(.persisted)), .guardReport(.checkPassed), .guardReport(.checkIgnored):
            true
        default: false
        }
    }

    /// Whether this input is part of a reload of the daemon's files, but brings no new cluster
    /// file.
    fileprivate var isPlainReload: Bool {
        switch self {
        case .peer(.configurationRead(let change)): change.file == nil
        case .signal(.hangUp), .peer(.configurationRefused),
            .peer(.keysRead), .peer(.keysRefused):
            true
        case _: false
        }
    }
}
