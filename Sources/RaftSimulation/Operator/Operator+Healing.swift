internal import Raft
internal import RaftServer

extension Operator {
    /// The fate of the peers that are not healed.
    fileprivate enum Outside {
        case dead
        /// They can send but not receive; their messages must not disrupt the others.
        case deaf
        /// They can receive but not send.
        case mute
        /// They run, behind links that stay severed.
        case severed
    }

    /// Heals a majority, and checks that it gets a leader with a lease in time and keeps both.
    ///
    /// No leader is guaranteed if the timing does not fit the distance.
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

    /// Waits for a stable leader with a lease, and returns when that began; `nil` on timeout.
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

    /// Whether a leader has a lease; always `true` if the peers have different timings.
    private func hasLease(_ agreement: AgreedLeader) -> Bool {
        guard cluster.settings.timings.isEmpty else { return true }
        let leader = cluster.peers[agreement.leader.index]
        return leader.node.lease(at: leader.clock.instant(at: cluster.now)) != nil
    }

    private mutating func noteNoLeader(_ healed: [Int], _ bound: Int64) {
        guard violations.isEmpty else { return }
        cluster.report(
            [
                "\(list(healed)) are healed but have no stable leader with a lease within "
                    + "\(bound / 1_000) ms"
            ])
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

    /// Returns a peer to normal, restarting it if it is stopping, drained or misconfigured.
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

    /// Makes a command respond to signals from now on.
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

/// The liveness requirements for a healed cluster.
private enum Liveness {
    /// How long a leader must keep its lease, in microseconds.
    ///
    /// Within the bound, datagrams sent before the healing may still depose a leader.
    static let tenure: Int64 = 3_000_000

    /// Within this many microseconds there is a leader: ten times the longest election timeout, or
    /// 5 s, whichever is longer.
    ///
    /// Some settings add time. With host names, a peer that moved is found only by the next lookup.
    /// With the `resign` policy, every peer might have just resigned. With the `exit` policy, a
    /// peer that is needed might be exiting and waiting for a hook that hangs.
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
    /// The peer with the highest term among those that believe they lead.
    fileprivate var anyLeader: AgreedLeader? {
        peers.indices.filter { peers[$0].isLeading }
            .map { AgreedLeader(leader: NodeID(at: $0), term: peers[$0].node.durable.term) }
            .max { $0.term < $1.term }
    }
}
