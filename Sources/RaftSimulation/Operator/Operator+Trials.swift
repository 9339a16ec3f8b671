internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

extension Operator {
    /// The time limit of a trial, in microseconds.
    private static let patience: Int64 = 30_000_000

    /// A leader that still leads after this many microseconds has survived the trial.
    private static let tenure: Int64 = 3_000_000

    /// Runs a trial until a peer is elected or the leader has survived.
    ///
    /// - Precondition: one peer leads, unless the trial is ``Trial/firstStart``.
    mutating func run(_ trial: Trial) -> TrialResult {
        let (elections, term) = (cluster.statistics[.elections], cluster.highestTerm)
        begin(trial, cluster.peers.firstIndex(where: \.isLeading) ?? 0)
        let vacancy = awaitElection()
        return TrialResult(
            vacancy: vacancy, elections: cluster.statistics[.elections] - elections,
            terms: Int(cluster.highestTerm.number - term.number))
    }

    private mutating func begin(_ trial: Trial, _ leader: Int) {
        let others = cluster.peers.indices.filter { $0 != leader }.shuffled(
            using: &cluster.chance.faults)
        switch trial {
        case .firstStart: break
        case .kill: cluster.crash(leader, .process)
        case .silence: cluster.crash(leader, .host)
        case .restart:
            cluster.crash(leader, .process)
            cluster.planRestart(of: leader, after: 200_000)
        case .restartAll:
            for index in cluster.peers.indices { cluster.crash(index, .process) }
            for index in cluster.peers.indices { cluster.planRestart(of: index, after: 1_000) }
        case .transfer: cluster.ask(.transfer(to: nil), at: leader)
        case .transferAfterDeath:
            cluster.crash(others[0], .process)
            run(for: .microseconds(cluster.chance.faults.number(in: 1_000...250_000)))
            cluster.ask(.transfer(to: nil), at: leader)
        case .higherTerm: depose(leader, by: others[0])
        case .restartBesideDeaf: restart(others.dropFirst(), beside: others[0], not: leader)
        case .reload: changeKeys()
        case .deafLeader: for other in others { cluster.network[other, leader].cutUntil = .never }
        case .forgedRefusals:
            bringTogether(others)
            for victim in others.prefix(quorum) where cluster.peers[victim].process == .running {
                cluster.take(.refused(by: cluster.network.addresses[leader]), at: victim)
            }
        }
    }

    /// Performs a full key rotation.
    private mutating func changeKeys() {
        for _ in 0..<3 {
            for index in cluster.peers.indices where violations.isEmpty {
                cluster.keyFiles.change(of: index)
                while violations.isEmpty, !cluster.keyFiles.isRead(by: index) {
                    if cluster.peers[index].process == .running {
                        cluster.take(.signal(.hangUp), at: index)
                    }
                    run(for: .microseconds(cluster.chance.faults.number(in: 10_000...500_000)))
                    if !cluster.settings.hasKeys { break }
                }
            }
        }
    }

    private var quorum: Int { cluster.peers.count / 2 + 1 }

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
        run(for: cluster.settings.timing.electionTimeout.upperBound * 2)
        for follower in followers where violations.isEmpty {
            cluster.crash(follower, .process)
            cluster.start(follower)
            run(for: cluster.settings.timing.electionTimeout.upperBound)
        }
    }

    /// Transfers leadership to a follower that only the leader can hear, then kills the follower.
    private mutating func depose(_ leader: Int, by usurper: Int) {
        for other in cluster.peers.indices where other != leader && other != usurper {
            cluster.network[usurper, other].cutUntil = .never
        }
        cluster.ask(.transfer(to: cluster.peers[usurper].node.id), at: leader)
        let end = cluster.now + Self.patience
        while violations.isEmpty, cluster.now < end, cluster.peers[leader].node.isLeader {
            advance()
        }
        cluster.crash(usurper, .host)
    }

    /// How long the next election takes: 0 if the leader stays, `nil` if there is no leader in time.
    private mutating func awaitElection() -> Int64? {
        let (start, won) = (cluster.now, cluster.statistics[.won])
        while violations.isEmpty, cluster.now - start < Self.patience {
            advance()
            if cluster.statistics[.won] > won { return cluster.now - start }
            if cluster.now - start >= Self.tenure, cluster.peers.contains(where: \.isLeading) {
                return 0
            }
        }
        return nil
    }

    /// Runs without faults, and checks that no command loses its lease if the timing fits the
    /// distance.
    private mutating func leadInPeace(for span: Duration) {
        let before = cluster.checker.commands.lateRenewals
        run(for: span)
        var timing = cluster.settings.timing
        timing.leaseNotice = cluster.guardPlan.noticeBeforeEnd
        guard violations.isEmpty, cluster.checker.commands.lateRenewals > before,
            timing.fits(roundTrip: .microseconds(cluster.settings.longestRoundTrip))
        else { return }
        cluster.report(["a command is stopped because of its lease in a healthy cluster"])
    }

    /// Runs until the leader no longer remembers round trips that were slow because of the faults.
    ///
    /// The followers of a deposed leader wait for that round trip before they stand for election.
    private mutating func forgetSlowRoundTrips() {
        let (end, usual) = (cluster.now + Self.patience, cluster.settings.longestRoundTrip + 10_000)
        while violations.isEmpty, cluster.now < end,
            let leader = cluster.peers.first(where: \.isLeading)?.node,
            leader.others.contains(where: { leader.roundTrip(to: $0)?.microseconds ?? 0 > usual })
        {
            run(for: .seconds(1))
        }
    }

    /// Runs the seed's trial on the healed cluster, and checks the result against its limit.
    mutating func proveTrial() {
        guard violations.isEmpty, cluster.settings.isTimingFit, let trial = cluster.settings.trial,
            trial.applies(toPeers: cluster.peers.count)
        else { return }
        guard levelLogs() else { return }
        proveCommit()
        leadInPeace(for: .microseconds(cluster.chance.faults.number(in: 3_000_000...4_000_000)))
        if trial == .higherTerm { forgetSlowRoundTrips() }
        guard violations.isEmpty, let leader = cluster.peers.firstIndex(where: \.isLeading),
            !mayGiveWay(leader)
        else { return }
        cluster.trace.add(
            .told(.trial, "goes through the trial \(trial)"), by: nil, at: cluster.now)
        let result = run(trial)
        let limit = TrialLimit(trial, cluster.settings)
        guard violations.isEmpty else { return }
        if result.terms > limit.terms || result.vacancy ?? .max > limit.vacancy {
            let vacancy = result.vacancy.map { "for \($0 / 1_000) ms" } ?? "at the end"
            cluster.report(
                [
                    """
                    the trial \(trial) took \(result.terms) terms, and there was no leader \(vacancy); \
                    the limits are \(limit.terms) terms and \(limit.vacancy / 1_000) ms at this distance
                    """
                ])
        }
    }
}
