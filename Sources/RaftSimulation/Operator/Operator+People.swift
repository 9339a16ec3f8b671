internal import Authentication
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// Actions of operators, clients and strangers.
extension Operator {
    /// Lets the adversary send a burst of datagrams.
    mutating func strikeWithAdversary() -> Bool {
        guard cluster.settings.hasKeys else { return false }
        for _ in 0..<(1 << cluster.chance.faults.below(6)) {
            guard
                let flight = cluster.network.adversary.attack(
                    cluster.network.addresses, using: &cluster.chance.faults)
            else { continue }
            cluster.plan(
                flight, at: cluster.now + cluster.chance.faults.longTailed(from: 10, doublings: 10))
        }
        return true
    }

    mutating func askForTransfer(_ victim: Int) -> Bool {
        let target = cluster.chance.faults.below(cluster.peers.count + 1)
        guard let leader = cluster.peers.indices.first(where: { cluster.peers[$0].isLeading })
        else { return false }
        cluster.ask(
            .transfer(to: target == cluster.peers.count ? nil : cluster.peers[target].node.id),
            at: leader)
        return true
    }

    /// Drains or undrains a peer.
    mutating func drain(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        cluster.ask(cluster.chance.faults.below(2) == 0 ? .drain : .undrain, at: victim)
        return true
    }

    mutating func query(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        let queries = [Query.state, .lease, .history(after: 0), .metrics(after: 0)]
        let query = queries[cluster.chance.faults.below(queries.count)]
        let client = SocketAddress(
            .ipv4(0xC0A8_0000 | UInt32(cluster.chance.faults.below(256))), port: 40_000)
        cluster.ask(query, at: victim, from: client)
        return true
    }

    /// Changes a peer's key file, and tells it to read its files again.
    mutating func askToReadFiles(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        if cluster.chance.processes.below(2) == 0 { cluster.keyFiles.change(of: victim) }
        cluster.take(.signal(.hangUp), at: victim)
        return true
    }

    /// Asks a peer to stop, and half of the time asks again a moment later.
    mutating func askToStop(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        cluster.trace.add(.told(.stopRequest, "is asked to stop"), by: victim, at: cluster.now)
        let grace = cluster.settings.command?.plan.grace ?? .zero
        let span = grace.microseconds + SimulatedCluster.hookTime(cluster.settings)
        let hindrances = cluster.peers[victim].hindrances
        cluster.expectExit(of: victim, after: span, hindrances)
        if cluster.chance.faults.below(2) == 0 {
            let time = cluster.now + cluster.chance.faults.longTailed(from: 1_000, doublings: 10)
            cluster.plan(inLifeOf: victim, at: time) {
                $0.errand = .secondSignal(victim, hindrances: hindrances)
            }
        }
        cluster.take(
            .signal(cluster.chance.faults.below(2) == 0 ? .terminate : .interrupt), at: victim)
        return true
    }

    /// The second signal kills the command, or ends the wait for the hook.
    ///
    /// If the peer is still handing off, the hook reports that change first.
    mutating func signalAgain(_ index: Int, _ hindrances: Int) {
        guard cluster.peers[index].process == .running else { return }
        cluster.trace.add(
            .told(.stopRequest, "is asked to stop once more"), by: index, at: cluster.now)
        let span =
            cluster.peers[index].server.isFinishing
            ? 0 : SimulatedCluster.hookTime(cluster.settings)
        cluster.expectExit(of: index, after: span, hindrances)
        cluster.take(.signal(.terminate), at: index)
    }

    /// Kills a guard, and half of the time its peer in the same instant.
    mutating func strikeGuard(_ victim: Int) -> Bool {
        guard cluster.peers[victim].guardian != nil else { return false }
        cluster.trace.add(.told(.guardFault, "'s guard is killed"), by: victim, at: cluster.now)
        if cluster.peers[victim].isUp, cluster.peers[victim].process != .leaving,
            cluster.chance.faults.below(2) == 0
        {
            cluster.peers[victim].guardian = nil
            cluster.killCommand(of: victim)
            cluster.crash(victim, .process)
            cluster.planRestart(of: victim)
        } else {
            cluster.killGuard(of: victim)
        }
        return true
    }

    /// Gives a host a new address, reusing that of a dead host if there is one.
    mutating func move(_ victim: Int) -> Bool {
        guard cluster.settings.usesNames, cluster.peers.count > 1 else { return false }
        cluster.network.addresses.move(
            victim,
            inPlaceOf: cluster.peers.indices.first { $0 != victim && cluster.isHostGone($0) })
        cluster.trace.add(
            .told(.move, "moves to \(cluster.network.addresses[victim])"), by: victim,
            at: cluster.now)
        return true
    }

    /// Sends a peer message, or garbage, from a stranger.
    mutating func strangerWrites(to victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        let datagram = strangersDatagram(for: victim)
        cluster.peers[victim].inbox.append(
            Flight(sender: -1, receiver: victim, input: .datagram(datagram)))
        cluster.takeTurn(at: victim)
        return true
    }

    private mutating func strangersDatagram(for victim: Int) -> ArrivedDatagram {
        let other = cluster.chance.faults.below(cluster.peers.count)
        let term = Term(
            cluster.peers[victim].node.durable.term.number + UInt64(cluster.chance.faults.below(3)))
        let messages: [Message] = [
            .requestVote(RequestVote(term: term, candidate: NodeID(at: other), lastLog: .zero)),
            .timeoutNow(TimeoutNow(term: term, leader: NodeID(at: other), lease: .zero)),
            .appendEntries(
                AppendEntries(
                    term: term, leader: NodeID(at: other), previous: .zero, commit: .zero)),
        ]
        let envelope = Envelope(
            to: cluster.peers[victim].node.id, sequence: 1,
            message: messages[cluster.chance.faults.below(messages.count)])
        let bytes = Wire.bytes(of: envelope, from: NodeID(at: other))
        let stranger = SocketAddress(
            .ipv4(0xC0A8_0100 | UInt32(cluster.chance.faults.below(256))), port: 7_001)
        switch cluster.chance.faults.below(4) {
        case 0: return ArrivedDatagram(bytes, from: stranger)
        // The other cases: a peer impersonates another, a peer of another cluster, a truncated
        // datagram. If hosts move, the impersonator can have the other peer's old address, and only
        // keys would expose it.
        case 1 where !cluster.network.addresses.areNames || cluster.settings.hasKeys:
            let speaker = (other + 1) % cluster.peers.count
            return ArrivedDatagram(bytes, from: cluster.network.addresses[speaker])
        case 2:
            let foreign = Wire.foreignBytes(of: envelope, from: NodeID(at: other))
            return ArrivedDatagram(foreign, from: cluster.network.addresses[other])
        case _:
            let half = Array(bytes.prefix(cluster.chance.faults.below(bytes.count)))
            return ArrivedDatagram(half, from: cluster.network.addresses[other])
        }
    }
}

// MARK: Old files

extension Operator {
    /// Restarts a machine with an old file; the next call restores the right file.
    ///
    /// Only one machine at a time, because several could form a majority under the same old file.
    mutating func bringStaleConfiguration(to victim: Int) -> Bool {
        if let index = cluster.peers.firstIndex(where: { $0.staleConfiguration != nil }) {
            replaceConfiguration(of: index, by: nil)
            return false
        }
        guard cluster.peers.count > 1, cluster.peers[victim].isUp else { return false }
        replaceConfiguration(of: victim, by: randomConfiguration(of: victim))
        return true
    }

    private mutating func replaceConfiguration(of index: Int, by stale: StaleConfiguration?) {
        cluster.crash(index, .process)
        cluster.peers[index].staleConfiguration = stale
        let words = stale?.summary ?? "the cluster.json of all"
        cluster.trace.add(
            .told(.configuration, "comes back with \(words)"), by: index, at: cluster.now)
        cluster.planRestart(of: index)
    }

    /// Picks a stale configuration with at least two peers.
    ///
    /// A peer that is alone in its file needs no votes, so nothing could stop it from leading.
    private mutating func randomConfiguration(of victim: Int) -> StaleConfiguration {
        guard cluster.peers.count > 2, cluster.chance.faults.below(2) == 0 else {
            return .timing(randomOtherTiming())
        }
        let others = cluster.peers.indices.filter { $0 != victim }.shuffled(
            using: &cluster.chance.faults)
        let count = 1 + cluster.chance.faults.below(others.count - 1)
        return .peers((others.prefix(count) + [victim]).sorted())
    }

    private mutating func randomOtherTiming() -> Timing {
        let spans: [(heartbeat: Int64, shortest: Int64, longest: Int64)] = [
            (100, 200, 400), (100, 300, 600), (200, 1_000, 2_000), (500, 3_000, 5_000),
        ]
        let timings = spans.map { heartbeat, shortest, longest in
            Timing(
                heartbeatInterval: .milliseconds(heartbeat),
                electionTimeout: .milliseconds(shortest) ... .milliseconds(longest),
                isProbing: cluster.settings.timing.isProbing)
        }.filter { $0 != cluster.settings.timing }
        return timings[cluster.chance.faults.below(timings.count)]
    }
}
