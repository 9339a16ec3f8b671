internal import Raft
internal import RaftServer

extension Operator {
    /// What becomes of the peers that are not healed.
    fileprivate enum Outside {
        /// They are dead.
        case dead
        /// They hear nobody, but are heard: what they say must disturb nobody.
        case deaf
        /// They are heard by nobody.
        case mute
        /// They run, behind links that stay severed.
        case severed
    }

    /// Heals a majority, and holds it against what it must do then: agree on a leader within a
    /// bound, see its lease begin, and keep both.
    ///
    /// Where the timing does not fit the distance nobody promises a leader.
    mutating func proveLiveness() {
        guard violations.isEmpty else { return }
        cluster.isFaulty = false
        cluster.network.heal()
        let (healed, outside) = chooseHealed()
        for index in cluster.peers.indices where !healed.contains(index) { exclude(index, outside) }
        for index in healed { heal(index) }
        let (start, bound) = (cluster.now, Liveness.bound(cluster.settings))
        guard cluster.settings.isTimingFit else { return run(until: cluster.now + bound) }
        let since = awaitLeader(within: bound) { cluster in
            outside == .severed ? cluster.anyLeader : cluster.agreedLeader(among: healed)
        }
        guard let since else { return noteNoLeader(healed, bound) }
        cluster.statistics.recoveries.add(microseconds: since - start)
    }

    /// Heals all peers: they agree on a leader as before, and every one may vote again.
    mutating func healEverybody() {
        guard violations.isEmpty, cluster.settings.isTimingFit else { return }
        cluster.network.joinSevered()
        cluster.network.heal()
        cluster.trace.add(.told(.healing, "is healed"), by: nil, at: cluster.now)
        for index in cluster.peers.indices { heal(index) }
        let bound = Liveness.bound(cluster.settings)
        let since = awaitLeader(within: bound) { cluster in
            let mayVote = cluster.peers.allSatisfy {
                $0.node.mayVote && $0.node.durable.votingRights != nil
            }
            return mayVote ? cluster.agreedLeader : nil
        }
        if since == nil { noteNoLeader(Array(cluster.peers.indices), bound) }
    }

    /// Since when there is a leader with a lease that lasted: none if there was none soon enough.
    private mutating func awaitLeader(
        within bound: Int64, _ leader: (SimulatedCluster) -> AgreedLeader?
    ) -> TrueTime? {
        let start = cluster.now
        var (current, since) = (nil as AgreedLeader?, cluster.now)
        while violations.isEmpty, current == nil || cluster.now - since < Liveness.tenure {
            guard current != nil && since - start <= bound || cluster.now - start <= bound else {
                return nil
            }
            advance()
            let next = leader(cluster).flatMap { hasLease($0) ? $0 : nil }
            if next != current { (current, since) = (next, cluster.now) }
        }
        return since
    }

    /// Whether a leader has a lease; nobody asks where peers wait for different times.
    private func hasLease(_ agreement: AgreedLeader) -> Bool {
        guard cluster.settings.timings.isEmpty else { return true }
        let leader = cluster.peers[agreement.leader.index]
        return leader.node.lease(at: leader.clock.instant(at: cluster.now)) != nil
    }

    private mutating func noteNoLeader(_ healed: [Int], _ bound: Int64) {
        guard violations.isEmpty else { return }
        cluster.report(
            [
                "\(list(healed)) are healed and have no leader with a lease for good within "
                    + "\(bound / 1_000) ms"
            ])
    }

    private func list(_ indices: [Int]) -> String {
        "peers " + indices.map { "\(NodeID(at: $0))" }.joined(separator: ", ")
    }

    /// A majority of peers that know what they may vote for and have what they need for it, or any of a
    /// new cluster; all, if there is none: a peer that forgot its promises must hear all others.
    private mutating func chooseHealed() -> ([Int], Outside) {
        let isNew = cluster.statistics[.elections] == 0
        let able = cluster.peers.indices.filter { isNew || cluster.peers[$0].disk.canElect }
        if cluster.settings.severedShare > 0, cluster.network.core.allSatisfy(able.contains) {
            cluster.trace.add(
                .told(
                    .healing,
                    "is healed, but for links that are severed; \(list(cluster.network.core)) hear each other"
                ),
                by: nil, at: cluster.now)
            return (cluster.network.core, .severed)
        }
        cluster.network.joinSevered()
        let healed =
            able.count > cluster.peers.count / 2
            ? chooseMajority(of: able) : Array(cluster.peers.indices)
        let outside = [Outside.dead, .deaf, .mute][cluster.chance.faults.below(3)]
        cluster.trace.add(
            .told(
                .healing,
                healed.count == cluster.peers.count
                    ? "is healed" : "is healed for \(list(healed)); the others \(outside.summary)"),
            by: nil, at: cluster.now)
        return (healed, outside)
    }

    private mutating func chooseMajority(of able: [Int]) -> [Int] {
        let quorum = cluster.peers.count / 2 + 1
        let count = quorum + cluster.chance.faults.below(able.count - quorum + 1)
        return able.shuffled(using: &cluster.chance.faults).prefix(count).sorted()
    }

    /// Nobody leaves any more, or is drained, or has a file of its own: one that is to stop, and still
    /// waits for something, is killed.
    private mutating func heal(_ index: Int) {
        cluster.peers[index].crashPoint = nil
        let hasOwnFile = cluster.peers[index].staleConfiguration != nil
        if hasOwnFile || cluster.peers[index].server.isLeaving
            || cluster.peers[index].node.isDrained
        {
            cluster.crash(index, .process)
        }
        cluster.peers[index].staleConfiguration = nil
        cluster.peers[index].disk.isDrained = false
        cluster.checker.priorities.noteDrained(false, index)
        calmCommand(of: index)
        if let life = cluster.peers[index].guardian?.life { cluster.resumeGuard(index, life) }
        switch cluster.peers[index].process {
        case .running: break
        case .paused: cluster.resume(index)
        case .leaving:
            cluster.crash(index, .process)
            cluster.killGuard(of: index)
            cluster.start(index)
        case .down:
            cluster.killGuard(of: index)
            cluster.start(index)
        }
    }

    /// A command obeys from now on, and dies when it is killed.
    private mutating func calmCommand(of index: Int) {
        cluster.releaseShell(of: index)
        guard let command = cluster.peers[index].command else { return }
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
            for other in cluster.peers.indices where other != index {
                let isDeaf = outside == .deaf
                let (sender, receiver) = isDeaf ? (other, index) : (index, other)
                cluster.network[sender, receiver].cutUntil = .never
            }
        case .severed: heal(index)
        }
    }
}

/// What a cluster that is healed must do.
private enum Liveness {
    /// For this many microseconds a leader then keeps its lease.
    ///
    /// What was on its way when the majority was healed may still unseat one, within the bound.
    static let tenure: Int64 = 3_000_000

    /// Within this many microseconds there is a leader: ten times the longest election timeout, or
    /// 5 s, whichever is longer.
    ///
    /// Where peers have names, one that moved is found when its name is looked up again. Where the
    /// command resigns, everybody may just have resigned; and where its end is the end of its peer, the
    /// one that is needed may be on its way out, and wait for a hook that hangs.
    static func bound(_ settings: Settings) -> Int64 {
        let elections = max(
            5_000_000, settings.timing.electionTimeout.upperBound.microseconds * 10)
        let names: Int64 = settings.usesNames ? 6_000_000 : 0
        let resignations: Int64 = settings.command?.exitPolicy == .resign ? 11_000_000 : 0
        let exits = settings.command?.exitPolicy == .exit && settings.mix[.hook] > 0
        return elections + names + resignations + (exits ? 11_000_000 : 0) + 4 * settings.voteFlush
    }
}

extension Operator.Outside {
    fileprivate var summary: String {
        switch self {
        case .dead: "are dead"
        case .deaf: "hear nothing"
        case .mute: "are heard by nobody"
        case .severed: "have severed links"
        }
    }
}

extension SimulatedCluster {
    /// A peer that leads, as it believes itself.
    fileprivate var anyLeader: AgreedLeader? {
        peers.indices.filter { peers[$0].isLeading }
            .map { AgreedLeader(leader: NodeID(at: $0), term: peers[$0].node.durable.term) }
            .max { $0.term < $1.term }
    }
}
