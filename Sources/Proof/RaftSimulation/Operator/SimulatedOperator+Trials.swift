internal import Raft
internal import RaftServer
internal import RaftWire
internal import RaftService

extension SimulatedOperator {
    /// The longest time that a trial waits for any one outcome, in microseconds.
    private static let trialTimeout: Int64 = 30_000_000

    /// How long a trial waits for a new leader before it concludes that the old leader has
    /// survived, in microseconds.
    private var leaderSurvivalTime: Int64 { max(3_000_000, settings.longestTimeout) }

    /// Runs a trial until a new leader is elected or the old leader has survived it.
    ///
    /// The cluster must have a leader, unless the trial is `LeadershipTrial.firstStart`.
    ///
    /// - Parameter trial: The event that threatens the leadership.
    /// - Returns: Three measurements. `leaderlessTime` is in microseconds, and is `nil` if no
    ///   leader was elected in time. `elections` counts each candidate in each term. `terms` is the
    ///   amount by which the highest term grew.
    mutating func run(_ trial: LeadershipTrial) -> (
        leaderlessTime: Int64?, elections: Int, terms: Int
    ) {
        let elections = cluster.statistics[.elections]
        let term = cluster.highestTerm.number
        startTrial(trial, leader: cluster.leader ?? 0)
        let leaderlessTime = awaitElection()
        return (
            leaderlessTime, cluster.statistics[.elections] - elections,
            Int(cluster.highestTerm.number - term)
        )
    }

    /// Injects the event that a trial tests, such as a crash of the leader or a leadership
    /// transfer.
    mutating func startTrial(_ trial: LeadershipTrial, leader: Int) {
        let others = peers.indices.filter { $0 != leader }.shuffled(using: &generator)
        switch trial {
        case .firstStart: break
        case .kill: cluster.crashPeer(leader, .process)
        case .silence: cluster.crashPeer(leader, .host)
        case .restart:
            cluster.crashPeer(leader, .process)
            cluster.scheduleRestart(of: leader, after: 200_000)
        case .restartAll:
            for index in peers.indices { cluster.crashPeer(index, .process) }
            for index in peers.indices { cluster.scheduleRestart(of: index, after: 1_000) }
        case .transfer: cluster.sendQuery(.transfer(to: nil), to: leader)
        case .transferAfterDeath:
            cluster.crashPeer(others[0], .process)
            cluster.run(for: .microseconds(generator.number(in: 1_000...250_000)))
            cluster.sendQuery(.transfer(to: nil), to: leader)
        case .higherTerm: depose(leader, by: others[0])
        case .restartBesideDeaf:
            restartFollowers(others.dropFirst(), deafPeer: others[0], leader: leader)
        case .reload: rotateKeys()
        case .deafLeader: for other in others { cluster.network[other, leader].cutUntil = .never }
        case .forgedRefusals:
            minimizeLatency(between: others)
            for victim in others.prefix(quorum) where peers[victim].isRunning {
                cluster.handle(.refused(by: cluster.network.addresses[leader]), at: victim)
            }
        }
    }

    /// Takes every machine through the three stages of a key rotation, reloading one machine at a
    /// time.
    private mutating func rotateKeys() {
        for _ in 0..<3 {
            for index in peers.indices where hasNoViolations {
                cluster.keyFiles.advanceRotation(of: index)
                while hasNoViolations, !cluster.keyFiles.hasLoadedCurrentKeys(index) {
                    if peers[index].isRunning { cluster.handle(.signal(.hangUp), at: index) }
                    cluster.run(for: .microseconds(generator.number(in: 10_000...500_000)))
                    if !settings.hasKeys { break }
                }
            }
        }
    }

    /// Makes the latency between the followers much lower than their latency to the leader.
    private mutating func minimizeLatency(between followers: [Int]) {
        for one in followers {
            for other in followers where other != one {
                cluster.network[one, other] = Link(latency: 25...30)
            }
        }
    }

    /// Cuts the link from the leader to the peer `deaf`, and then restarts the given followers one
    /// after another.
    private mutating func restartFollowers(
        _ followers: ArraySlice<Int>, deafPeer deaf: Int, leader: Int
    ) {
        cluster.network[leader, deaf].cutUntil = .never
        cluster.run(for: settings.timing.electionTimeout.upperBound * 2)
        for follower in followers where hasNoViolations {
            cluster.crashPeer(follower, .process)
            cluster.startDaemon(follower)
            cluster.run(for: settings.timing.electionTimeout.upperBound)
        }
    }

    /// Makes the leader step down because it sees a higher term.
    ///
    /// The leader hands over to `successor`, whose messages reach only the leader. As soon as the
    /// leader has stepped down, `successor` is powered off.
    private mutating func depose(_ leader: Int, by successor: Int) {
        for other in peers.indices where other != leader && other != successor {
            cluster.network[successor, other].cutUntil = .never
        }
        cluster.sendQuery(.transfer(to: NodeID(at: successor)), to: leader)
        cluster.run(within: Self.trialTimeout) { !$0.peers[leader].node.isLeader }
        cluster.crashPeer(successor, .host)
    }

    /// Waits for the next election to be won, and returns how many microseconds that took.
    ///
    /// The result is 0 if the old leader stays in office, and `nil` if there is no leader in time.
    private mutating func awaitElection() -> Int64? {
        let start = now
        let won = cluster.statistics[.won]
        while hasNoViolations, now - start < Self.trialTimeout {
            cluster.runNextAction()
            if cluster.statistics[.won] > won { return now - start }
            if now - start >= leaderSurvivalTime, cluster.leader != nil { return 0 }
        }
        return nil
    }

    /// Checks that the leader of a healthy cluster renews its lease in time, so that its service is
    /// never stopped.
    ///
    /// The cluster is observed for a few seconds. The check is skipped if the timeouts are too
    /// short for the network's latency.
    private mutating func verifyLeaseIsRenewed() {
        let before = cluster.checker.commands.lateRenewals
        cluster.runForAFewSeconds()
        guard hasNoViolations, cluster.checker.commands.lateRenewals > before,
            settings.leaseFitsService
        else { return }
        cluster.reportViolation("a command is stopped because of its lease in a healthy cluster")
    }

    /// Runs the cluster until the leader's round-trip estimates are back to normal.
    ///
    /// Earlier faults may have inflated the estimates. When a leader is deposed, its followers wait
    /// for one estimated round trip before they start an election. An inflated estimate would
    /// therefore distort the failover time that a trial measures.
    private mutating func awaitNormalRoundTripEstimates() {
        let end = now + Self.trialTimeout
        let usual = settings.longestRoundTrip + 10_000
        while hasNoViolations, now < end, let leader = peers.first(where: \.isLeading)?.node {
            let roundTrips = leader.others.map { leader.roundTrip(to: $0)?.microseconds ?? 0 }
            guard roundTrips.contains(where: { $0 > usual }) else { return }
            cluster.run(for: .seconds(1))
        }
    }

    /// Runs this seed's trial, such as a crash of the leader, and checks that the cluster has a
    /// leader again within the trial's limits.
    mutating func runAndVerifyTrial() {
        guard hasNoViolations, settings.timingFitsLatency, let trial = settings.trial,
            trial.applies(toPeers: peers.count), awaitLogConvergence()
        else { return }
        verifyLeaderCommits()
        verifyLeaseIsRenewed()
        if trial == .higherTerm { awaitNormalRoundTripEstimates() }
        guard hasNoViolations, let leader = cluster.leader, !mustYieldToHigherPriority(leader)
        else {
            return
        }
        cluster.record(.custom(.trial, "goes through the trial \(trial)"))
        let unfailed = eligibleMachines.filter { peers[$0].node.host.fitness.failure == nil }
        let limit = settings.failoverLimits(for: trial, haveAllSparesFailed: unfailed == [leader])
        let result = run(trial)
        let leaderlessTime = result.leaderlessTime ?? .max
        let exceedsLimit = result.terms > limit.terms || leaderlessTime > limit.leaderlessTime
        guard hasNoViolations, exceedsLimit else { return }
        let period = result.leaderlessTime.map { "for \($0 / 1_000) ms" } ?? "at the end"
        cluster.reportViolation(
            """
            the trial \(trial) took \(result.terms) terms, and there was no leader \(period); \
            the limits are \(limit.terms) terms and \(limit.leaderlessTime / 1_000) ms at this distance
            """)
    }
}
