internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

/// A disturbance that must not cost the service, in the words of the trace.
enum Hiccup: String, CaseIterable {
    case network = "a silent network"
    case machine = "a pause of the leader's machine"
    case daemon = "a pause of the leader's daemon"
    case guardian = "a pause of the leader's guard"
    case followers = "a pause of the followers' machines"
    case interface = "a blink of the leader's interface"
    case narrowPath = "a path that drops long datagrams"
}

// Silence waits, and proof of death acts at once.
extension Operator {
    /// The machine whose service works, if there is one.
    var holder: Int? { peers.indices.first(where: cluster.hasWorkingService) }

    /// Lets a cluster without faults start its service.
    mutating func startInPeace() {
        cluster.isFaulty = false
        cluster.keepsClients = true
        cluster.network.heal()
        cluster.settle()
        cluster.run(for: settings.timing.electionTimeout.lowerBound)
        if isSound, holder == nil { cluster.report("the service does not start") }
    }

    /// Causes each kind of hiccup, half of the time with a follower down, and then moves the service.
    mutating func proveHiccups() {
        if let holder, peers.count > 2, chance.oneIn(2) {
            cluster.crash((holder + 1) % peers.count, chance.oneIn(2) ? .host : .process)
        }
        for hiccup in Hiccup.allCases.shuffled(using: &chance) { survive(hiccup) }
        guard isSound, peers.count > 2 else { return }
        for index in peers.indices { cluster.start(index) }
        cluster.run(for: settings.timing.electionTimeout.upperBound * 2)
        guard levelLogs() else { return }
        if chance.oneIn(2) {
            proveMove(after: chance.pick([.kill, .transfer, .silence]))
        } else {
            proveWaking(Waking(using: &chance))
        }
    }

    /// Checks that the same run of the service works after a hiccup and a calm, in the same term.
    mutating func survive(_ hiccup: Hiccup) {
        guard isSound, let holder else { return }
        let term = cluster.highestTerm
        let starts = starts
        let limit = settings.timing.survivedPause.microseconds
        let pause = chance.oneIn(2) ? limit : chance.number(in: 0...limit >> chance.below(5))
        let span = hiccup == .narrowPath ? 2 * settings.longestTimeout : pause
        // A check is so short that a pause would rarely hit one by chance.
        if cluster.guardPlan.check != nil, chance.oneIn(2) {
            cluster.run(within: 2_000_000) { $0.peers[holder].guardian?.shell != nil }
        }
        let words = "\(hiccup.rawValue) for \(span / 1_000) ms"
        cluster.record(.told(.trial, "goes through \(words)"))
        if span > 0 { cause(hiccup, at: holder, for: span) }
        cluster.run(for: .microseconds(span + chance.number(in: 2_000_000...3_000_000)))
        guard isSound else { return }
        if self.holder != holder || self.starts != starts {
            cluster.report("\(words) ends the service")
        } else if cluster.highestTerm != term {
            cluster.report("\(words) causes an election")
        }
    }

    /// A number that grows whenever a peer or systemd starts a service.
    private var starts: Int { cluster.checker.commands.startOrders + cluster.statistics[.commands] }

    private mutating func cause(_ hiccup: Hiccup, at leader: Int, for span: Int64) {
        let end = now + span
        switch hiccup {
        case .network:
            let fate = chance.pick([\Link.cutUntil, \.cloggedUntil])
            for index in peers.indices { setLinks(of: index, fate, to: end) }
        case .machine: pauseMachine(leader, for: span)
        case .daemon: cluster.pause(leader, for: span)
        case .guardian: _ = cluster.stopGuard(of: leader, for: span)
        case .followers:
            for index in peers.indices where index != leader { pauseMachine(index, for: span) }
        case .interface:
            if chance.oneIn(2) { setLinks(of: leader, \.cutUntil, to: end) }
            if cluster.guardPlan.holdsAddress { cluster.loseNetwork(at: leader, until: end) }
        case .narrowPath:
            setLinks(of: leader, \.narrowUntil, to: end)
            let command = cluster.newProposal() + Array(repeating: 0, count: 2 * Link.narrowBytes)
            cluster.take(.command(command, ticket: cluster.ticket), at: leader)
        }
    }

    mutating func setLinks(
        of index: Int, _ fate: WritableKeyPath<Link, TrueTime>, to end: TrueTime
    ) {
        for other in peers.indices {
            cluster.network[index, other][keyPath: fate] = end
            cluster.network[other, index][keyPath: fate] = end
        }
    }

    /// Pauses the daemon, the guard and its check, which wake in any order; datagrams may get lost.
    private mutating func pauseMachine(_ index: Int, for span: Int64) {
        let spans = (0..<3).map { _ in max(0, span - chance.number(in: 0...5_000)) }
        cluster.pause(index, for: spans[0])
        _ = cluster.stopGuard(of: index, for: spans[1])
        cluster.pauseShell(of: index, for: spans[2])
        if chance.oneIn(2) { setLinks(of: index, \.cutUntil, to: now + span) }
    }

    /// Checks that only silence waits for the lease, although a monitor asks and a command dies slowly.
    mutating func proveMove(after trial: Trial) {
        guard isSound, let old = holder else { return }
        let death = chance.number(in: 0...500_000)
        cluster.peers[old].command?.death = death
        cluster.peers[old].command?.terminationDelay = death
        cluster.record(.told(.trial, "goes through the trial \(trial)"))
        if chance.oneIn(2) { cluster.ask(.lease, at: old) }
        begin(trial, old)
        let lease = trial == .silence ? settings.timing.electionTimeout.lowerBound.microseconds : 0
        let limit = lease + 1_000_000
        let hasMoved = cluster.run(within: limit) { cluster in
            cluster.peers.indices.contains { $0 != old && cluster.hasWorkingService($0) }
        }
        guard isSound, !hasMoved else { return }
        cluster.report("the trial \(trial) does not move the service within \(limit / 1_000) ms")
    }
}
