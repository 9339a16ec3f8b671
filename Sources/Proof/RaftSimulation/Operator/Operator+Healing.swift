internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftServer

extension Operator {
    /// The fate of the peers that are not healed, in the words of the trace.
    private enum Outside: String {
        case dead = "are dead"
        /// They can send but not receive; their messages must not disrupt the others.
        case deaf = "hear nothing"
        /// They can receive but not send.
        case mute = "are heard by nobody"
        /// They run, behind links that stay severed.
        case severed = "have severed links"
    }

    /// How long a leader must keep its lease, in microseconds.
    ///
    /// Within the bound, datagrams sent before the healing may still depose a leader.
    private static let tenure: Int64 = 3_000_000

    /// Within this many microseconds there is a leader: ten times the longest election timeout, or
    /// 5 s, whichever is longer.
    ///
    /// Some settings add time. With host names, a peer that moved is found only by the next lookup.
    /// With the `resign` policy, every peer might pause after a failure. With the `exit` policy, a
    /// peer that is needed might be exiting and waiting for a hook that hangs. After a change of
    /// the timing, peers first keep their earlier promises.
    var bound: Int64 {
        let elections = max(5_000_000, settings.longestTimeout * 10)
        let names: Int64 = settings.usesNames ? 6_000_000 : 0
        let policy = settings.command?.exitPolicy
        let mayResign = policy == .resign || settings.command?.plan.holdsAddress == true
        let isWaiting = mayResign || policy == .exit && settings.mix[.hook] > 0
        let isRetimed = settings.mix[.staleConfiguration] + settings.mix[.timingChange] > 0
        let promises = isRetimed ? Timing.longestPromise.microseconds : 0
        return elections + names + promises + (isWaiting ? 11_000_000 : 0) + 4 * settings.voteFlush
    }

    /// Heals a majority, and checks that it gets a leader with a lease in time and keeps both.
    ///
    /// No leader is guaranteed if the timing does not fit the distance.
    mutating func proveLiveness() {
        guard isSound else { return }
        cluster.isFaulty = false
        cluster.network.heal()
        let (healed, outside) = chooseHealed()
        for index in peers.indices where !healed.contains(index) { exclude(index, outside) }
        for index in healed { heal(index) }
        endWaitForUnsavedEntry()
        guard settings.isTimingFit else { return cluster.run(for: .microseconds(bound)) }
        let wait = awaitLeader(among: healed) { cluster in
            outside == .severed ? cluster.anyLeader : cluster.agreedLeader(among: healed)
        }
        if let wait { cluster.statistics.recoveries[Int(wait / 1_000)] += 1 }
    }

    /// Heals all peers: they agree on a leader as before, and every one may vote again.
    mutating func healEverybody() {
        guard isSound, settings.isTimingFit else { return }
        cluster.network.joinSevered()
        cluster.network.heal()
        cluster.record(.told(.healing, "is healed"))
        for index in peers.indices { heal(index) }
        endWaitForUnsavedEntry()
        _ = awaitLeader(among: Array(peers.indices)) { cluster in
            let mayVote = cluster.peers.allSatisfy {
                $0.node.mayVote && $0.node.durable.votingRights != nil
                    && !$0.node.keepsEarlierPromise
            }
            return mayVote && cluster.hasSettledMembers ? cluster.agreedLeader : nil
        }
        awaitCleanups()
    }

    /// Checks that every failed clean-up succeeds, after one attempt that hangs and the longest pause.
    private mutating func awaitCleanups() {
        let limit = now + 25_000_000
        while isSound, case let dirty = cluster.dirtyPeers, !dirty.isEmpty {
            guard now < limit else { return cluster.report("\(list(dirty)) never clean up") }
            cluster.advance()
        }
    }

    /// Waits for a stable leader with a lease, and returns how long it took to come.
    private mutating func awaitLeader(
        among healed: [Int], _ leader: (SimulatedCluster) -> Leadership?
    ) -> Int64? {
        let start = now
        let bound = bound
        var current = nil as Leadership?
        var since = now
        while isSound, current == nil || now - since < Self.tenure {
            guard current != nil && since - start <= bound || now - start <= bound else {
                cluster.report(
                    "\(list(healed)) are healed but have no stable leader with a lease within "
                        + "\(bound / 1_000) ms")
                return nil
            }
            cluster.advance()
            let next = leader(cluster).flatMap { peers[$0.peer].lease(at: now) == nil ? nil : $0 }
            if next != current {
                current = next
                since = now
            }
        }
        return since - start
    }

    private func list(_ indices: [Int]) -> String {
        "peers " + indices.map { "\(NodeID(at: $0))" }.joined(separator: ", ")
    }

    /// Chooses a majority of peers that are able to vote, or any majority of a new cluster.
    ///
    /// If there is no such majority, chooses all peers, because a peer that forgot its promises
    /// must hear from all others.
    private mutating func chooseHealed() -> ([Int], Outside) {
        let isNew = cluster.statistics[.elections] == 0
        let able = peers.indices.filter {
            isNew || peers[$0].disk.canElect && cluster.hasSettledMembers
        }
        let core = cluster.network.core
        if settings.severedShare > 0, core.allSatisfy(able.contains) {
            let words = "is healed, but for links that are severed; \(list(core)) hear each other"
            cluster.record(.told(.healing, words))
            return (core, .severed)
        }
        cluster.network.joinSevered()
        let healed = able.count >= quorum ? chooseMajority(of: able) : Array(peers.indices)
        let outside = chance.pick([Outside.dead, .deaf, .mute])
        let rest =
            healed.count < peers.count ? " for \(list(healed)); the others \(outside.rawValue)" : ""
        cluster.record(.told(.healing, "is healed" + rest))
        return (healed, outside)
    }

    private mutating func chooseMajority(of able: [Int]) -> [Int] {
        let count = quorum + chance.below(able.count - quorum + 1)
        return able.shuffled(using: &chance).prefix(count).sorted()
    }

    /// Returns a peer to normal, restarting it if it is stopping, drained, paused or misconfigured.
    private mutating func heal(_ index: Int) {
        cluster.peers[index].crashPoint = nil
        let hasOwnFile = peers[index].file != settings.file(of: index)
        if hasOwnFile || peers[index].server.peer.isStopping || peers[index].node.isDrained
            || peers[index].server.peer.isPaused
        {
            cluster.crash(index, .process)
        }
        // Two peers in trouble wait for each other. Their files must be untouched then, so that
        // flipping the bit back loses nothing.
        // A fixed peer also waits if the others have crashed before they saved their memory of it.
        let isForgotten =
            peers[index].disk.record == nil
            && peers.allSatisfy { $0.disk.memory.latestTerm(of: peers[index].id) == nil }
        if peers[index].disk.isLogDamaged,
            peers.indices.contains(where: { $0 != index && !peers[$0].disk.hasRecovered })
                || !cluster.hasSettledMembers || isForgotten
        {
            cluster.crash(index, .process)
            cluster.peers[index].disk.isLogDamaged = false
        }
        cluster.peers[index].file = settings.file(of: index)
        cluster.peers[index].disk.isDrained = false
        cluster.peers[index].disk.isPaused = false
        cluster.checker.priorities.isDrained[index] = false
        calmCommand(of: index)
        if let incarnation = peers[index].guardian?.incarnation {
            cluster.resumeGuard(index, incarnation)
        }
        switch peers[index].process {
        case .running: break
        case .paused: cluster.resume(index)
        case .leaving, .down:
            cluster.crash(index, .process)
            cluster.killGuard(of: index)
            cluster.start(index)
        }
    }

    /// Empties one of two peers if it waits for an entry that the other one has lost in a crash.
    ///
    /// "Replace a disk" in the manual asks for that.
    private mutating func endWaitForUnsavedEntry() {
        guard peers.count == 2 else { return }
        for index in peers.indices where peers[1 - index].disk.hasRecovered {
            guard let awaited = peers[index].disk.state.votingRights?.log,
                peers.allSatisfy({ $0.node.log.last < awaited })
            else { continue }
            cluster.powerOff(index)
            cluster.replaceDisk(of: index)
            cluster.start(index)
        }
    }

    /// Makes a command respond to signals from now on.
    mutating func calmCommand(of index: Int) {
        cluster.releaseShell(of: index)
        guard let command = peers[index].command else { return }
        if command.cannotBeKilled { cluster.endCommand(index, command.run, isKilled: true) }
        cluster.peers[index].command?.terminationDelay = 1_000
        cluster.peers[index].command?.rest?.terminationDelay = 1_000
    }

    private mutating func exclude(_ index: Int, _ outside: Outside) {
        cluster.peers[index].crashPoint = nil
        switch outside {
        case .dead:
            cluster.crash(index, .process)
            cluster.peers[index].incarnation += 1
            cluster.peers[index].awaitsGuard = false
        case .deaf, .mute:
            for other in peers.indices where other != index {
                let (sender, receiver) = outside == .deaf ? (other, index) : (index, other)
                cluster.network[sender, receiver].cutUntil = .never
            }
        case .severed: heal(index)
        }
    }
}

extension SimulatedCluster {
    /// The peer with the highest term among those that believe they lead.
    fileprivate var anyLeader: Leadership? {
        peers.indices.filter { peers[$0].isLeading }
            .map { Leadership(peer: $0, term: peers[$0].node.durable.term) }
            .max { $0.term < $1.term }
    }
}
