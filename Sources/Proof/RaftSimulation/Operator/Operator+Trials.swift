internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire
internal import RaftService

extension Operator {
    /// The time limit of a trial, in microseconds.
    private static let patience: Int64 = 30_000_000

    /// A leader that still leads after this many microseconds has survived the trial.
    private var survival: Int64 { max(3_000_000, settings.longestTimeout) }

    /// Runs a trial until a peer is elected or the leader has survived.
    ///
    /// One peer must lead, unless the trial is ``Trial/firstStart``. The result has the microseconds
    /// without a leader, the elections (one for each candidate and term), and the terms they took.
    mutating func run(_ trial: Trial) -> (vacancy: Int64?, elections: Int, terms: Int) {
        let elections = cluster.statistics[.elections]
        let term = cluster.highestTerm.number
        begin(trial, cluster.leader ?? 0)
        let vacancy = awaitElection()
        return (
            vacancy, cluster.statistics[.elections] - elections,
            Int(cluster.highestTerm.number - term)
        )
    }

    mutating func begin(_ trial: Trial, _ leader: Int) {
        let others = peers.indices.filter { $0 != leader }.shuffled(using: &chance)
        switch trial {
        case .firstStart: break
        case .kill: cluster.crash(leader, .process)
        case .silence: cluster.crash(leader, .host)
        case .restart:
            cluster.crash(leader, .process)
            cluster.planRestart(of: leader, after: 200_000)
        case .restartAll:
            for index in peers.indices { cluster.crash(index, .process) }
            for index in peers.indices { cluster.planRestart(of: index, after: 1_000) }
        case .transfer: cluster.ask(.transfer(to: nil), at: leader)
        case .transferAfterDeath:
            cluster.crash(others[0], .process)
            cluster.run(for: .microseconds(chance.number(in: 1_000...250_000)))
            cluster.ask(.transfer(to: nil), at: leader)
        case .higherTerm: depose(leader, by: others[0])
        case .restartBesideDeaf: restart(others.dropFirst(), beside: others[0], not: leader)
        case .reload: changeKeys()
        case .deafLeader: for other in others { cluster.network[other, leader].cutUntil = .never }
        case .forgedRefusals:
            bringTogether(others)
            for victim in others.prefix(quorum) where peers[victim].isRunning {
                cluster.take(.refused(by: cluster.network.addresses[leader]), at: victim)
            }
        }
    }

    /// Performs a full key rotation.
    private mutating func changeKeys() {
        for _ in 0..<3 {
            for index in peers.indices where isSound {
                cluster.keyFiles.change(of: index)
                while isSound, !cluster.keyFiles.isRead(by: index) {
                    if peers[index].isRunning { cluster.take(.signal(.hangUp), at: index) }
                    cluster.run(for: .microseconds(chance.number(in: 10_000...500_000)))
                    if !settings.hasKeys { break }
                }
            }
        }
    }

    /// Moves the followers much closer to each other than to the leader.
    private mutating func bringTogether(_ followers: [Int]) {
        for one in followers {
            for other in followers where other != one {
                cluster.network[one, other] = Link(latency: 25...30)
            }
        }
    }

    private mutating func restart(_ followers: ArraySlice<Int>, beside deaf: Int, not leader: Int) {
        cluster.network[leader, deaf].cutUntil = .never
        cluster.run(for: settings.timing.electionTimeout.upperBound * 2)
        for follower in followers where isSound {
            cluster.crash(follower, .process)
            cluster.start(follower)
            cluster.run(for: settings.timing.electionTimeout.upperBound)
        }
    }

    /// Transfers leadership to a follower that only the leader can hear, then kills the follower.
    private mutating func depose(_ leader: Int, by usurper: Int) {
        for other in peers.indices where other != leader && other != usurper {
            cluster.network[usurper, other].cutUntil = .never
        }
        cluster.ask(.transfer(to: NodeID(at: usurper)), at: leader)
        cluster.run(within: Self.patience) { !$0.peers[leader].node.isLeader }
        cluster.crash(usurper, .host)
    }

    /// How long the next election takes: 0 if the leader stays, `nil` if there is no leader in time.
    private mutating func awaitElection() -> Int64? {
        let start = now
        let won = cluster.statistics[.won]
        while isSound, now - start < Self.patience {
            cluster.advance()
            if cluster.statistics[.won] > won { return now - start }
            if now - start >= survival, cluster.leader != nil { return 0 }
        }
        return nil
    }

    /// Runs without faults, and checks that no command loses its lease if the timing fits the
    /// distance.
    private mutating func leadInPeace() {
        let before = cluster.checker.commands.lateRenewals
        cluster.runForAWhile()
        var timing = settings.timing
        timing.leaseNotice = cluster.guardPlan.noticeBeforeEnd
        guard isSound, cluster.checker.commands.lateRenewals > before,
            timing.fits(roundTrip: .microseconds(settings.longestRoundTrip))
        else { return }
        cluster.report("a command is stopped because of its lease in a healthy cluster")
    }

    /// Runs until the leader no longer remembers round trips that were slow because of the faults.
    ///
    /// The followers of a deposed leader wait for that round trip before they stand for election.
    private mutating func forgetSlowRoundTrips() {
        let end = now + Self.patience
        let usual = settings.longestRoundTrip + 10_000
        while isSound, now < end, let leader = peers.first(where: \.isLeading)?.node,
            leader.others.contains(where: { leader.roundTrip(to: $0)?.microseconds ?? 0 > usual })
        {
            cluster.run(for: .seconds(1))
        }
    }

    /// Runs the seed's trial on the healed cluster, and checks the result against its limit.
    mutating func proveTrial() {
        guard isSound, settings.isTimingFit, let trial = settings.trial,
            trial.applies(toPeers: peers.count), levelLogs()
        else { return }
        proveCommit()
        leadInPeace()
        if trial == .higherTerm { forgetSlowRoundTrips() }
        guard isSound, let leader = cluster.leader, !mayGiveWay(leader) else { return }
        cluster.record(.told(.trial, "goes through the trial \(trial)"))
        let result = run(trial)
        let limit = settings.limit(of: trial)
        guard isSound, result.terms > limit.terms || result.vacancy ?? .max > limit.vacancy
        else { return }
        let vacancy = result.vacancy.map { "for \($0 / 1_000) ms" } ?? "at the end"
        cluster.report(
            """
            the trial \(trial) took \(result.terms) terms, and there was no leader \(vacancy); \
            the limits are \(limit.terms) terms and \(limit.vacancy / 1_000) ms at this distance
            """)
    }
}
