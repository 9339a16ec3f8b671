internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftServer
internal import RaftWire

extension SimulatedOperator {
    /// What happens to the peers outside the healed majority.
    ///
    /// The raw value is the text for the trace.
    private enum UnhealedPeerState: String {
        case dead = "are dead"
        /// The peers can send but not receive, and their messages must not disrupt the healed
        /// majority.
        case deaf = "hear nothing"
        /// The peers can receive but not send.
        case mute = "are heard by nobody"
        /// The peers run normally, but some of their links have been cut since the start of the run
        /// and stay cut.
        case severed = "have severed links"
    }

    /// The time for which a leader must keep its lease to count as stable, in microseconds.
    ///
    /// The first leader after a network fault may not last, because delayed datagrams can still
    /// depose it. That is tolerated until `recoveryTimeLimit` has passed.
    private static let stableLeaseDuration: Int64 = 3_000_000

    /// The time within which a healed majority must have a leader with a lease, in microseconds.
    ///
    /// The basic limit is ten times the longest election timeout, but at least 5 s. Some settings
    /// add to it:
    ///
    /// - With host names, a peer that has moved is found only by the next lookup.
    /// - With the `resign` policy or a floating address, every peer might avoid leading for a while
    ///   after a failure.
    /// - With the `exit` policy, a peer that the majority needs might be exiting and waiting for a
    ///   hook that hangs.
    /// - After a change of the timing, the peers first honour the promises that they made under the
    ///   earlier timing.
    /// - With slow disks, an election has to wait for several flushes.
    var recoveryTimeLimit: Int64 {
        let elections = max(5_000_000, settings.longestTimeout * 10)
        let names: Int64 = settings.usesNames ? 6_000_000 : 0
        let policy = settings.command?.exitPolicy
        let mayResign = policy == .resign || settings.command?.plan.holdsAddress == true
        let mayWaitForHook = policy == .exit && settings.mix[.hook] > 0
        let waiting: Int64 = mayResign || mayWaitForHook ? 11_000_000 : 0
        let isRetimed = settings.mix[.staleConfiguration] + settings.mix[.timingChange] > 0
        let promises = isRetimed ? Timing.longestMinimumTimeout.microseconds : 0
        return elections + names + promises + waiting + 4 * settings.extraVoteFlushDuration
    }

    /// Heals a majority of the peers, and checks that it elects a leader in time and that this
    /// leader keeps its lease.
    ///
    /// If the timeouts are too short for the network's latency, no leader is guaranteed, and only
    /// safety is checked.
    mutating func healMajorityAndVerifyLiveness() {
        guard hasNoViolations else { return }
        cluster.isFaulty = false
        cluster.network.heal()
        let (healed, condition) = choosePeersToHeal()
        for index in peers.indices where !healed.contains(index) { leaveUnhealed(index, condition) }
        for index in healed { healMachine(index) }
        wipePeerBlockedByLostLogEntry()
        guard settings.timingFitsLatency else {
            return cluster.run(for: .microseconds(recoveryTimeLimit))
        }
        let wait = awaitStableLeader(among: healed) { cluster in
            condition == .severed
                ? cluster.leaderWithHighestTerm : cluster.agreedLeader(among: healed)
        }
        if let wait { cluster.statistics.recoveryTimes[Int(wait / 1_000)] += 1 }
    }

    /// Heals all peers, and checks that they agree on a stable leader and that every peer may vote
    /// again.
    mutating func healAllPeers() {
        guard hasNoViolations, settings.timingFitsLatency else { return }
        cluster.network.restoreSeveredLinks()
        cluster.network.heal()
        cluster.record(.custom(.healing, "is healed"))
        for index in peers.indices { healMachine(index) }
        wipePeerBlockedByLostLogEntry()
        _ = awaitStableLeader(among: Array(peers.indices)) { cluster in
            let mayVote = cluster.peers.allSatisfy {
                $0.node.mayVote && $0.node.durable.votingRights != nil
                    && !$0.node.isBoundByEarlierPromise
            }
            return mayVote && cluster.hasSettledMembers ? cluster.agreedLeader : nil
        }
        resumeInheritedPause()
        awaitCleanups()
    }

    /// Ends the pause of a leader that was elected after the operator had stopped the service.
    private mutating func resumeInheritedPause() {
        guard hasNoViolations, let leader = cluster.leader, peers[leader].server.peer.isPaused
        else { return }
        cluster.sendQuery(.pause(false), to: leader)
        cluster.run(for: .microseconds(Self.stableLeaseDuration))
    }

    /// Checks that every failed cleanup command eventually succeeds.
    ///
    /// The time limit allows for one attempt that hangs, followed by the longest backoff.
    private mutating func awaitCleanups() {
        let limit = now + 25_000_000
        while hasNoViolations, case let pending = cluster.peersNeedingCleanup, !pending.isEmpty {
            guard now < limit else {
                return cluster.reportViolation("\(describePeers(pending)) never clean up")
            }
            cluster.runNextAction()
        }
    }

    /// Waits for a stable leader, which is one that keeps its lease for `stableLeaseDuration`.
    ///
    /// The result is how long that leader took to appear, in microseconds. If none appears within
    /// `recoveryTimeLimit`, this method reports a violation and returns `nil`.
    private mutating func awaitStableLeader(
        among healed: [Int], _ leader: (SimulatedCluster) -> LeaderIndexAndTerm?
    ) -> Int64? {
        let start = now
        let limit = recoveryTimeLimit
        var current = nil as LeaderIndexAndTerm?
        var since = now
        while hasNoViolations, current == nil || now - since < Self.stableLeaseDuration {
            let hasTimelyLeader = current != nil && since - start <= limit
            guard hasTimelyLeader || now - start <= limit else {
                cluster.reportViolation(
                    "\(describePeers(healed)) are healed but have no stable leader with a lease within "
                        + "\(limit / 1_000) ms")
                return nil
            }
            cluster.runNextAction()
            let next = leader(cluster).flatMap { peers[$0.peer].lease(at: now) == nil ? nil : $0 }
            if next != current {
                current = next
                since = now
            }
        }
        return since - start
    }

    private func describePeers(_ indices: [Int]) -> String {
        "peers " + indices.map { "\(NodeID(at: $0))" }.joined(separator: ", ")
    }

    /// Chooses which peers to heal, and what happens to the remaining peers.
    ///
    /// The healed peers are a majority in which every peer is able to vote. Before the first
    /// election, any majority will do.
    ///
    /// A peer that has lost its disk cannot vote until it has heard from all other peers. If too
    /// few peers can vote, all peers are therefore healed.
    private mutating func choosePeersToHeal() -> ([Int], UnhealedPeerState) {
        let isNew = cluster.statistics[.elections] == 0
        let voters = peers.indices.filter {
            if isNew { return true }
            return peers[$0].disk.canElect && cluster.hasSettledMembers
        }
        let connectedMajority = cluster.network.connectedMajority
        if settings.severedPercentage > 0, connectedMajority.allSatisfy(voters.contains) {
            let text =
                "is healed, but for links that are severed; \(describePeers(connectedMajority)) hear each other"
            cluster.record(.custom(.healing, text))
            return (connectedMajority, .severed)
        }
        cluster.network.restoreSeveredLinks()
        let healed = voters.count >= quorum ? chooseMajority(of: voters) : Array(peers.indices)
        let condition = generator.pick([UnhealedPeerState.dead, .deaf, .mute])
        let rest =
            healed.count < peers.count
            ? " for \(describePeers(healed)); the others \(condition.rawValue)" : ""
        cluster.record(.custom(.healing, "is healed" + rest))
        return (healed, condition)
    }

    private mutating func chooseMajority(of voters: [Int]) -> [Int] {
        let count = quorum + generator.number(below: voters.count - quorum + 1)
        return voters.shuffled(using: &generator).prefix(count).sorted()
    }

    /// Ends all faults on a machine and makes sure that its daemon runs.
    ///
    /// The daemon is restarted if it is stopping, drained, paused by the operator, or using a wrong
    /// cluster file.
    private mutating func healMachine(_ index: Int) {
        cluster.peers[index].crashPoint = nil
        let hasOwnFile = peers[index].file != settings.clusterFile(of: index)
        if hasOwnFile || peers[index].server.peer.isStopping || peers[index].node.isDrained
            || peers[index].server.peer.isPaused
        {
            cluster.crashPeer(index, .process)
        }
        // A peer with a damaged log has to wait if another peer has lost state too, because the two
        // wait for each other. In a cluster with fixed members, it also waits if the other peers
        // crashed before they saved what they knew about it. A waiting peer must leave its files
        // untouched, so that repairing the damaged bit here loses nothing.
        let isForgotten =
            peers[index].disk.record == nil
            && peers.allSatisfy { $0.disk.memory.latestTerm(of: peers[index].id) == nil }
        let isOtherPeerRecovering = peers.indices.contains {
            $0 != index && !peers[$0].disk.hasRecovered
        }
        let mustWait = isOtherPeerRecovering || !cluster.hasSettledMembers || isForgotten
        if peers[index].disk.isLogDamaged, mustWait {
            cluster.crashPeer(index, .process)
            cluster.peers[index].disk.isLogDamaged = false
        }
        cluster.peers[index].file = settings.clusterFile(of: index)
        cluster.peers[index].disk.isDrained = false
        cluster.peers[index].disk.isPaused = false
        cluster.checker.priorities.isDrained[index] = false
        makeCommandResponsive(on: index)
        cluster.wakeSystemd(of: index)
        if let incarnation = peers[index].guardProcess?.incarnation {
            cluster.resumeGuard(index, incarnation)
        }
        switch peers[index].process {
        case .running: break
        case .suspended: cluster.resumeDaemon(index)
        case .exiting, .down:
            cluster.crashPeer(index, .process)
            cluster.killGuard(of: index)
            cluster.startDaemon(index)
        }
    }

    /// Wipes a peer's disk if that is the only way to unblock a cluster of two peers.
    ///
    /// A peer may have to receive a certain log entry before it can vote again. If the other peer
    /// has lost that entry in a crash, the wait never ends. Wiping the waiting peer is the remedy
    /// that the manual gives under "Replace a disk".
    private mutating func wipePeerBlockedByLostLogEntry() {
        guard peers.count == 2 else { return }
        for index in peers.indices where peers[1 - index].disk.hasRecovered {
            guard let awaited = peers[index].disk.state.votingRights?.log,
                peers.allSatisfy({ $0.node.log.last < awaited })
            else { continue }
            cluster.powerOff(index)
            cluster.replaceDisk(of: index)
            cluster.startDaemon(index)
        }
    }

    /// Makes the service's command on a machine respond promptly to signals again, and ends any
    /// running health check or cleanup.
    mutating func makeCommandResponsive(on index: Int) {
        cluster.endShellProcessNow(of: index)
        guard let command = peers[index].command else { return }
        if command.cannotBeKilled {
            cluster.endCommand(index, command.processNumber, isKilled: true)
        }
        cluster.peers[index].command?.terminationDelay = 1_000
        cluster.peers[index].command?.descendants?.terminationDelay = 1_000
    }

    /// Leaves a peer outside the healed majority in the given state, such as dead or unable to
    /// receive.
    private mutating func leaveUnhealed(_ index: Int, _ condition: UnhealedPeerState) {
        cluster.peers[index].crashPoint = nil
        switch condition {
        case .dead:
            cluster.crashPeer(index, .process)
            cluster.peers[index].incarnation += 1
            cluster.peers[index].awaitsGuard = false
        case .deaf, .mute:
            for other in peers.indices where other != index {
                let sender = condition == .deaf ? other : index
                let receiver = condition == .deaf ? index : other
                cluster.network[sender, receiver].cutUntil = .never
            }
        case .severed: healMachine(index)
        }
    }
}

extension SimulatedCluster {
    /// The peer with the highest term among the peers that consider themselves the leader, or `nil`
    /// if there is none.
    fileprivate var leaderWithHighestTerm: LeaderIndexAndTerm? {
        peers.indices.filter { peers[$0].isLeading }
            .map { LeaderIndexAndTerm(peer: $0, term: peers[$0].node.durable.term) }
            .max { $0.term < $1.term }
    }
}
