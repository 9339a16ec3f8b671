internal import RaftService
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// Faults that are caused by operators, clients, attackers and hosts outside the cluster.
extension SimulatedOperator {
    /// Makes an eavesdropper without the key send a burst of replayed, altered or forged datagrams.
    mutating func injectAdversaryDatagrams() {
        let adversary = cluster.network.adversary
        let addresses = cluster.network.addresses
        for _ in 0..<(1 << generator.number(below: 6)) {
            guard let packet = adversary.makeAttackPacket(addresses, using: &generator) else {
                continue
            }
            cluster.scheduleArrival(
                of: packet, at: now + generator.longTailedNumber(from: 10, doublings: 10))
        }
    }

    mutating func requestRandomTransfer() -> Bool {
        let target = generator.number(below: peers.count + 1)
        guard let leader = cluster.leader else { return false }
        cluster.sendQuery(
            .transfer(to: target == peers.count ? nil : NodeID(at: target)), to: leader)
        return true
    }

    /// Simulates an operator doing maintenance on a machine.
    ///
    /// The operator pauses or resumes the supervision of the service. Later, the operator stops and
    /// starts the service's systemd unit by hand. If the peer has lost its lease by then, the start
    /// must fail. This tests the gate, which is the check that keeps a unit from starting without a
    /// lease.
    mutating func simulateMaintenance(at index: Int) {
        cluster.sendQuery(.pause(!generator.oneIn(3)), to: index)
        for request in [UnitRequest.stop(resets: false), .start, .start] {
            cluster.scheduleSystemdStep(at: index, after: randomFaultDuration()) {
                if $0.isFaulty { $0.handleUnitRequest(request, at: index) }
            }
        }
    }

    mutating func sendRandomQuery(to victim: Int) {
        let query = generator.pick([
            Query.state, .lease, .leaderChanges(after: 0), .metrics(after: 0),
        ])
        let client = SocketAddress(
            .ipv4(0xC0A8_0000 | UInt32(generator.number(below: 256))), port: 40_000)
        cluster.sendQuery(query, to: victim, from: client)
    }

    /// Sends `SIGHUP` to a peer so that it reloads its files, and in half of the cases changes its
    /// key file first.
    mutating func requestReload(of victim: Int) {
        if cluster.generators.processes.oneIn(2) { cluster.keyFiles.advanceRotation(of: victim) }
        cluster.handle(.signal(.hangUp), at: victim)
    }

    /// Sends a daemon a signal to shut down, and in half of the cases sends a second signal a
    /// moment later.
    mutating func requestShutdown(of victim: Int) {
        cluster.record(.custom(.stopRequest, "is asked to stop"), at: victim)
        let grace = settings.command?.plan.stopGrace ?? .zero
        let stallCount = peers[victim].stallCount
        cluster.expectDaemonExit(
            of: victim, after: grace.microseconds + cluster.longestHookDelay, stallCount)
        if generator.oneIn(2) {
            cluster.scheduleDaemonAction(
                inIncarnationOf: victim,
                after: generator.longTailedNumber(from: 1_000, doublings: 10),
                Self.makeAction { $0.sendSecondStopSignal(victim, stallCount) })
        }
        cluster.handle(.signal(generator.oneIn(2) ? .terminate : .interrupt), at: victim)
    }

    /// Sends a second stop signal to a daemon that is shutting down.
    ///
    /// The daemon must then hurry: it kills the service, or stops waiting for the leader-change
    /// hook. The exit may take longer if the peer is still handing over the leadership, because the
    /// hook has to report that change first.
    private mutating func sendSecondStopSignal(_ index: Int, _ stallCount: Int) {
        guard peers[index].isRunning else { return }
        cluster.record(.custom(.stopRequest, "is asked to stop once more"), at: index)
        let duration = peers[index].server.peer.isReadyToExit ? 0 : cluster.longestHookDelay
        cluster.expectDaemonExit(of: index, after: duration, stallCount)
        cluster.handle(.signal(.terminate), at: index)
    }

    /// Kills a machine's guard process, and in half of the cases kills its daemon at the same
    /// instant.
    mutating func injectGuardCrash(at victim: Int) {
        cluster.record(.custom(.guardFault, "'s guard is killed"), at: victim)
        guard peers[victim].isUp, peers[victim].process != .exiting, generator.oneIn(2) else {
            return cluster.killGuard(of: victim)
        }
        cluster.peers[victim].guardProcess = nil
        cluster.killCommand(of: victim)
        cluster.restartPeer(victim)
    }

    /// Gives a machine a new address, reusing the address of a machine that is powered off if there
    /// is one.
    mutating func changeAddress(of victim: Int) {
        let gone = peers.indices.first { $0 != victim && cluster.isHostDown($0) }
        cluster.network.addresses.moveMachine(victim, inPlaceOf: gone)
        cluster.record(.custom(.move, "moves to \(cluster.network.addresses[victim])"), at: victim)
    }

    /// Delivers a datagram that the peer must reject, such as a Raft message from a host outside
    /// the cluster.
    mutating func deliverForeignDatagram(to victim: Int) {
        let input = ServerInput.datagram(makeForeignDatagram(for: victim))
        cluster.peers[victim].inbox.append(
            InFlightPacket(sender: -1, receiver: victim, input: input))
        cluster.runEventLoop(at: victim)
    }

    private mutating func makeForeignDatagram(for victim: Int) -> IncomingDatagram {
        let other = generator.number(below: peers.count)
        let id = NodeID(at: other)
        let term = Term(peers[victim].node.durable.term.number + UInt64(generator.number(below: 3)))
        let messages: [Message] = [
            .requestVote(RequestVote(term: term, candidate: id, lastLog: .zero)),
            .timeoutNow(TimeoutNow(term: term, leader: id, lease: .zero)),
            .appendEntries(AppendEntries(term: term, leader: id, previous: .zero, commit: .zero)),
        ]
        let envelope = Envelope(
            to: NodeID(at: victim), sequence: 1, message: generator.pick(messages))
        let bytes = SimulationCodec.encodeWithoutDigests(envelope, from: id)
        let foreignAddress = SocketAddress(
            .ipv4(0xC0A8_0100 | UInt32(generator.number(below: 256))), port: 7_001)
        switch generator.number(below: 4) {
        case 0: return IncomingDatagram(bytes, from: foreignAddress)
        // In the remaining cases, one peer impersonates another, the datagram comes from a
        // different cluster, or it is truncated. If hosts can move, an impersonator may have the
        // other peer's old address, and only keys would expose it.
        case 1 where !settings.usesNames || settings.hasKeys:
            let speaker = (other + 1) % peers.count
            return IncomingDatagram(bytes, from: cluster.network.addresses[speaker])
        case 2:
            let foreign = SimulationCodec.encodeWithoutDigests(
                envelope, from: id, in: SimulationCodec.clusterName + "2")
            return IncomingDatagram(foreign, from: cluster.network.addresses[other])
        case _:
            let half = Array(bytes.prefix(generator.number(below: bytes.count)))
            return IncomingDatagram(half, from: cluster.network.addresses[other])
        }
    }

    // MARK: Old files

    /// Restarts a machine with an outdated cluster file, and returns whether it did.
    ///
    /// At most one machine may have an outdated file, because several such machines could form a
    /// majority of the peers in that file. If a machine already has one, this method restores its
    /// correct file instead.
    mutating func injectStaleClusterFile(at victim: Int) -> Bool {
        if let index = peers.indices.first(where: { peers[$0].file != settings.clusterFile(of: $0) }
        ) {
            restart(index, withFile: settings.clusterFile(of: index))
            return false
        }
        guard peers.count > 1, peers[victim].isUp else { return false }
        restart(victim, withFile: randomStaleFile(for: victim))
        return true
    }

    /// Takes the next step in a rolling restart that changes the timing settings.
    ///
    /// Each call restarts some of the machines that still have the old settings, and the leader
    /// usually comes last. Once all machines are done, the operator occasionally picks new
    /// settings. That must be rare, because each change leaves the cluster without a leader for
    /// seconds.
    ///
    /// The result is whether any machine was restarted.
    mutating func advanceRollingTimingChange() -> Bool {
        guard settings.timing.electionTimeout.lowerBound <= Timing.longestMinimumTimeout else {
            return false
        }
        let targetFile = cluster.file
        let leader = cluster.leader
        var pending = peers.indices.filter { peers[$0].file != targetFile }.shuffled(
            using: &generator)
        let isUsual = targetFile.timing == settings.timing
        if pending.isEmpty, generator.oneIn(isUsual ? 4 * settings.pace : 2) {
            cluster.file.timing = isUsual ? randomOtherTiming() : settings.timing
        }
        guard !pending.isEmpty else { return false }
        if !generator.oneIn(4) {
            pending = pending.filter { $0 != leader } + pending.filter { $0 == leader }
        }
        for index in pending.prefix(1 + generator.number(below: pending.count)) {
            restart(index, withFile: targetFile)
            if generator.oneIn(4) { cluster.peers[index].disk.promiseDuration = nil }
        }
        return true
    }

    mutating func restart(_ index: Int, withFile file: SimulatedClusterFile) {
        cluster.crashPeer(index, .process)
        cluster.peers[index].file = file
        cluster.record(.custom(.configuration, "comes back with the file \(file)"), at: index)
        cluster.scheduleRestart(of: index)
    }

    /// Returns an outdated cluster file, which has either different timing settings or fewer peers.
    ///
    /// The file lists at least two peers. A peer that is alone in its file needs no votes, so
    /// nothing could stop it from leading.
    private mutating func randomStaleFile(for victim: Int) -> SimulatedClusterFile {
        var file = settings.clusterFile(of: victim)
        guard peers.count > 2, generator.oneIn(2) else {
            file.timing = randomOtherTiming()
            return file
        }
        let others = peers.indices.filter { $0 != victim }.shuffled(using: &generator)
        let count = 1 + generator.number(below: others.count - 1)
        return file.keepingOnlyPeers((others.prefix(count) + [victim]).map { $0 + 1 })
    }

    private mutating func randomOtherTiming() -> Timing {
        let milliseconds: [(heartbeat: Int64, shortest: Int64, longest: Int64)] = [
            (100, 200, 400), (100, 300, 600), (200, 1_000, 2_000), (500, 3_000, 5_000),
            (100, 3_000, 4_500),
        ]
        let timings = milliseconds.map { heartbeat, shortest, longest in
            Timing(
                heartbeatInterval: .milliseconds(heartbeat),
                electionTimeout: .milliseconds(shortest) ... .milliseconds(longest),
                failover: settings.timing.failover)
        }.filter { $0 != settings.timing }
        return generator.pick(timings)
    }
}
