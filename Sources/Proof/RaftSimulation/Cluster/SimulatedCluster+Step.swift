internal import Raft
internal import RaftService
internal import RaftServer
internal import RaftSafetyChecker
internal import RaftWire

extension SimulatedCluster {
    /// Gives a process an input, which it handles at once with everything else that has come.
    mutating func take(_ input: ServiceInput, at index: Int) {
        peers[index].loop.add([input])
        takeTurn(at: index)
    }

    mutating func take(_ input: ServerInput, at index: Int) { take(.peer(input), at: index) }

    /// Runs the daemon's loop until a process has nothing left to do, or fails.
    mutating func takeTurn(at index: Int) {
        let incarnation = peers[index].incarnation
        guard !peers[index].isInTurn, isGoing(index, in: incarnation),
            now >= peers[index].computingUntil
        else { return }
        peers[index].isInTurn = true
        var cost: Int64 = 0
        repeat {
            gather(at: index)
            while isGoing(index, in: incarnation), let effect = nextEffect(at: index) {
                switch effect {
                case .step(let inputs, let output):
                    cost += settings.stepCost?.time(forInputs: inputs.count, output) ?? 0
                    carryOut(inputs, output, at: index)
                case .perform(let actions): perform(actions, at: index)
                case .save(let change): beginWrite(of: change, at: index)
                }
            }
        } while isGoing(index, in: incarnation) && look(at: index, { $0.hasNews }) && cost == 0
        peers[index].isInTurn = false
        guard isGoing(index, in: incarnation) else { return }
        guard cost > 0 else { return planWake(of: index) }
        peers[index].computingUntil = now + cost
        plan(at: now + cost) { $0.takeTurn(at: index) }
    }

    private mutating func gather(at index: Int) {
        if let outcome = peers[index].writeOutcome.take() {
            peers[index].loop.endWrite(outcome, at: clock(index))
        }
        let flights = peers[index].inbox.prefix(ServerInput.datagramsPerTurn)
        peers[index].inbox.removeFirst(flights.count)
        peers[index].reading += flights
        peers[index].loop.add(flights.map { .peer($0.input) })
    }

    private mutating func nextEffect(at index: Int) -> EventLoop<SimulatedServer>.Effect? {
        if !checker.leases.isRunning(for: index, at: now), look(at: index, { $0.node.isLeader }) {
            report(checker.noteLease(of: index, peers, at: now), by: index)
        }
        var stepChance = chance.steps
        let effect = peers[index].loop.next(at: clock(index), using: &stepChance)
        // A completed write does not count as a step: none of its random draws are used.
        if case .step(let inputs, _) = effect, !inputs.allSatisfy(\.isConfirmation) {
            chance.steps = stepChance
            statistics[.steps] += 1
            if inputs.count > 1 { statistics[.batches] += 1 }
        }
        return effect
    }

    /// Checks a step, input by input, and sends its requests unless the process dies first.
    private mutating func carryOut(_ inputs: [ServiceInput], _ output: ServiceOutput, at index: Int)
    {
        let record = recordInUse(at: index)
        for (place, input) in inputs.enumerated() {
            let isFlight = peers[index].reading.first.map { .peer($0.input) } == input
            let flight = isFlight ? peers[index].reading.removeFirst() : nil
            // The steps that follow from all inputs together count for the last one.
            // A filter copies both nodes of each step, so the usual single input does without it.
            let steps =
                inputs.count == 1
                ? output.steps : output.steps.filter { min($0.input, inputs.count - 1) == place }
            trace.recorder?.noteReading(of: flight?.datagram)
            trace.recorder?.noteStep(
                of: index, by: input, steps,
                to: steps.last?.new ?? output.steps.first { $0.input > place }?.old
                    ?? peers[index].node, peers[index].clock, at: now)
            for step in steps {
                followHistory(through: step, at: index)
                for observation in step.output.observations {
                    statistics.note(observation, at: now)
                    trace.add(observation, by: index, at: now)
                }
                report(checker.note(step, of: index, peers, at: clock(index), now), by: index)
                report(look(at: index) { $0.disk.contradictions(of: step.new) }, by: index)
            }
            if input.isAboutFiles, inputs.count == 1 {
                report(checker.noteReload(steps, output.log), by: index)
            }
            guard let flight else { continue }
            if let disk = flight.recordedDisk {
                checker.machines[index].heard[flight.sender] = (disk, now)
            }
            let events = steps.indices.compactMap {
                inputs.count == 1 || steps[$0].input == place ? steps[$0].event : nil
            }
            let incarnation = peers[index].incarnation
            report(
                checker.beliefs.note(events, of: index, in: incarnation, from: flight), by: index)
        }
        if let record { follow(record, at: index) }
        if settings.changesMachines { keep(output.log, of: index) }
        report(checker.note(inputs, output, of: index, peers, at: clock(index)), by: index)
        statistics.faults[.priority] += output.log.count(where: PriorityChecker.isGivingWay)
        if !sendAll(output.requests, from: index) { tearStep(of: index) }
    }

    /// Tells the checker to which history a step belongs.
    private mutating func followHistory(
        through step: NodeStep, at index: Int
    ) {
        if step.event == nil, let record = step.new.record {
            let applied = step.old.commitIndex
            report(checker.follow(record, of: index, applied: applied, peers, at: now), by: index)
        }
        guard step.new.durable.term > step.old.durable.term else { return }
        if step.old.durable.term == .zero, checker.machines[index].history == nil {
            checker.noteFirstTerm(of: index, step.new, peers, network.addresses, at: now)
        }
        if settings.changesMachines, step.new.durable.vote == step.new.id {
            openings.append(.candidacy(of: index))
        }
    }

    private mutating func follow(_ record: MembershipRecord, at index: Int) {
        guard record.stamp != checker.machines[index].version else { return }
        checker.machines[index].version = record.stamp
        let applied = peers[index].node.commitIndex
        report(checker.follow(record, of: index, applied: applied, peers, at: now), by: index)
        if settings.changesMachines { openings.append(.record(of: index)) }
    }

    /// Keeps the log for a story, and puts the server's warnings into the trace.
    private mutating func keep(_ log: [LogLine], of index: Int) {
        for line in log where line.level <= .info {
            peers[index].log.append(line)
            guard line.level <= .warning else { continue }
            record(.told(.members, "logs: \(line.message)"), at: index)
        }
    }

    private func isGoing(_ index: Int, in incarnation: Int) -> Bool {
        peers[index].incarnation == incarnation && peers[index].process == .running
    }

    /// The process dies between two effects of a step.
    mutating func tearStep(of index: Int) {
        statistics.faults[.tornStep] += 1
        restart(index)
    }

    /// Executes the actions of a persisted step; the process can die partway through.
    private mutating func perform(_ actions: ServiceActions, at index: Int) {
        if let memory = actions.peer.memory { write(memory, at: index) }
        if let record = actions.peer.record {
            write(record: record, settingLogAside: actions.peer.setsLogAside, at: index)
        }
        report(checker.noteSaved(index, peers, at: now), by: index)
        if settings.hasStateMachine || !clients.isEmpty {
            let machine = look(at: index) { $0.server.peer.machine }
            report(checker.noteClients(actions, machine, of: index), by: index)
        }
        give(actions.guardOrders, at: index)
        sendAll(actions.peer.datagrams, from: index)
        let hasGrantedVote = actions.peer.datagrams.contains {
            $0.envelope?.message.grantsVote == true
        }
        switch peers[index].crashPoint {
        case .sending: tearStep(of: index)
        case .forgettingVote where hasGrantedVote && isFaulty && mayReplaceDisk(of: index):
            forgetVote(of: index)
        case nil, .writing, .forgettingVote: finish(actions, at: index)
        }
    }

    /// Sends the datagrams in order, and returns whether the process lived to send them all.
    @discardableResult
    private mutating func sendAll(_ datagrams: [OutgoingDatagram], from index: Int) -> Bool {
        for (sent, datagram) in datagrams.enumerated() {
            if peers[index].crashPoint == .sending(sent) { return false }
            if let envelope = datagram.envelope {
                report(checker.noteMessage(envelope, from: index, peers, at: now), by: index)
            }
            send(datagram, from: index)
        }
        return true
    }

    private mutating func finish(_ actions: ServiceActions, at index: Int) {
        serve(actions.answers, at: index)
        serveStandby(at: index)
        for id in actions.peer.lookups {
            startLookup(of: id, actions.peer.names[id] ?? "", at: index)
        }
        if actions.exitStatus != nil { leave(index) }
        for action in actions.hook { perform(action, at: index) }
        if actions.readsFiles, peers[index].isRunning { readFiles(index) }
        for job in actions.peer.snapshotJobs {
            beside(index) { cluster in
                if case .take = job { cluster.statistics[.snapshots] += 1 }
                cluster.take(job.run(), at: index)
            }
        }
        if let job = actions.listingJob { beside(index) { $0.take(job.run(), at: index) } }
    }

    /// Simulates the thread beside the loop; a paused process gets the result later.
    private mutating func beside(_ index: Int, _ job: @escaping Action) {
        plan(inIncarnationOf: index, after: chance.disks.longTailed(from: 10, doublings: 14), job)
    }

    /// Crashes the host and replaces its disk.
    private mutating func forgetVote(of index: Int) {
        statistics.faults[.forgottenVote] += 1
        crash(index, .host)
        replaceDisk(of: index)
        planRestart(of: index, after: chance.faults.longTailed(from: 500, doublings: 10))
    }
}

extension ServiceInput {
    fileprivate var isConfirmation: Bool {
        if case .peer(.event(.persisted)) = self { true } else { false }
    }

    /// Whether it is part of reloading the configuration and the keys.
    fileprivate var isAboutFiles: Bool {
        switch self {
        case .peer(.configurationRead(let change)): change.file == nil
        case .signal(.hangUp), .peer(.configurationRefused),
            .peer(.keysRead), .peer(.keysRefused):
            true
        case _: false
        }
    }
}
