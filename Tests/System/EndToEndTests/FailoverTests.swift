import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Synchronization
import Testing

extension RealProcesses {
    @Suite("Failover when a leader is killed, frozen, stopped or cut off")
    struct FailoverTests {
        // This is the election of the paper and of MIT's lab, with `"fastFailover": false`.
        @Test(
            "after kill -9 of the leader, a follower times out and leads within 5 s, five times in a row",
            arguments: [3, 5])
        func killAndTimeOut(peers: Int) throws {
            let cluster = try startedCluster(peers, timing: .timeoutOnly)
            var known = try cluster.waitForLeader()
            for _ in 1...5 {
                let next = try cluster.killLeaderAndAwaitNext(known)
                #expect(next.leader != known.leader)
                #expect(try cluster.causeOfElection(of: next.leader) == .timeout)
                try cluster[known.leader].start()
                known = try cluster.waitForLeader()
            }
        }

        @Test(
            "with the fast failover, another peer leads within 5 s of kill -9, ten times in a row",
            arguments: [3, 5])
        func kill(peers: Int) throws {
            let cluster = try startedCluster(peers)
            var known = try cluster.waitForLeader()
            for _ in 1...10 {
                let next = try cluster.killLeaderAndAwaitNext(known)
                #expect(next.leader != known.leader)
                try cluster[known.leader].start()
                #expect(
                    try cluster.waitForLeader() == next,
                    "\(cluster.peers.map { $0.log.suffix(1_000) })")
                known = next
            }
        }

        // In the test above, the dead leader's guard process tells a follower to take over, so no
        // election timer has to expire. Here the timer is the only way to notice the death.
        @Test(
            "if the leader and its guard process are both killed, a new leader is elected after a timeout",
            arguments: [3, 5])
        func killWithGuard(peers: Int) throws {
            let cluster = try startedCluster(peers, timing: Timing(isProbing: false))
            var known = try cluster.waitForLeader()
            for _ in 1...3 {
                let guardProcess = try #require(cluster[known.leader].processID?.children.first)
                // Freeze raftd first, so that it cannot react to the loss of its guard by replacing
                // the guard or handing over.
                cluster[known.leader].send(.stop)
                try guardProcess.send(.kill)
                let next = try cluster.killLeaderAndAwaitNext(known)
                #expect(next.leader != known.leader)
                #expect(try cluster.causeOfElection(of: next.leader) == .timeout)
                try cluster[known.leader].start()
                known = try cluster.waitForLeader()
            }
        }

        @Test(
            "a leader that is cut off is replaced within 5 s, and the healing causes no election",
            arguments: [false, true])
        func cut(fastFailover: Bool) throws {
            let network = try ScriptNetwork(timing: fastFailover ? Timing() : .timeoutOnly)
            let cluster = network.cluster
            let first = try cluster.waitForLeader()
            try network.cutOff(first.leader)
            let second = try cluster.waitForLeader(
                upTo: .seconds(5), among: cluster.others(than: first.leader), after: first.term)
            let line = try cluster.waitForLogEvent("preVoteFailed", by: first.leader) {
                $0.numberField("term") == first.term.number
            }
            #expect(line.numberField("votes") == 1)
            network.heal()
            #expect(try cluster.waitForLeader() == second)
            try cluster.expectUnchanged(second, for: .seconds(1))
        }

        @Test("neither the last will nor the closed port of a dead leader is heard across a cut")
        func killBehindCut() throws {
            let network = try ScriptNetwork(timing: Timing())
            let first = try network.cluster.waitForLeader()
            try network.cutOff(first.leader)
            try network.cluster[first.leader].kill()
            let second = try network.cluster.waitForLeader(after: first.term)
            #expect(try network.cluster.causeOfElection(of: second.leader) != .refused)
        }

        @Test("a frozen leader is replaced, and becomes a follower when it resumes")
        func stop() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            cluster[first.leader].send(.stop)
            let second = try cluster.waitForLeader(
                among: cluster.others(than: first.leader), after: first.term)
            cluster[first.leader].send(.resume)
            #expect(try cluster.waitForLeader() == second)
            try cluster.expectUnchanged(second, for: .seconds(1))
        }

        @Test(
            "a frozen follower that resumes with heartbeats queued does not start an election (pitfall 17)",
            .long
        )
        func stoppedFollower() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            let follower = try #require(cluster.others(than: leadership.leader).first)
            for _ in 1...3 {
                cluster[follower].send(.stop)
                try cluster.expectUnchanged(
                    leadership, for: .seconds(2), among: cluster.others(than: follower))
                cluster[follower].send(.resume)
                try cluster.expectUnchanged(leadership, for: .milliseconds(300))
            }
        }

        @Test(
            "killing and restarting a follower changes neither the leader nor the term (pitfall 16)",
            .long)
        func restartedFollower() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            for id in cluster.others(than: leadership.leader) {
                for _ in 1...10 {
                    try cluster[id].kill()
                    try cluster[id].start()
                    #expect(try cluster.waitForLeader() == leadership)
                }
            }
        }

        @Test(
            "a peer exits with status 0 on SIGTERM and SIGINT, and a leader that exits is replaced")
        func terminate() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            cluster[first.leader].send(.terminate)
            #expect(try cluster.waitForExit(of: first.leader, upTo: .seconds(5)) == .status(0))
            let second = try cluster.waitForLeader(after: first.term)
            let follower = try #require(
                cluster.others(than: first.leader).first { $0 != second.leader })
            cluster[follower].send(.interrupt)
            #expect(try cluster.waitForExit(of: follower, upTo: .seconds(5)) == .status(0))
        }

        @Test("the leader of a single-peer cluster exits on SIGTERM, although it has no successor")
        func terminateAlone() throws {
            let cluster = try startedCluster(1)
            let leadership = try cluster.waitForLeader()
            #expect(leadership.leader == cluster.ids[0])
            cluster[leadership.leader].send(.terminate)
            let exit = try cluster.waitForExit(of: leadership.leader, upTo: .seconds(5))
            #expect(exit == .status(0))
        }

        @Test("a peer exits with status 0 even if SIGTERM is repeated while it exits", .long)
        func terminateRepeatedly() throws {
            for _ in 1...10 {
                let cluster = try startedCluster(1)
                let peer = cluster[try cluster.waitForLeader().leader]
                let end = Instant.now + .seconds(10)
                while try peer.reap() == nil, Instant.now < end {
                    peer.send(.terminate)
                    Poll.sleep(for: .microseconds(100))
                }
                #expect(try peer.reap() == .status(0))
            }
        }

        @Test("a leader that receives no datagrams steps down, and another peer becomes leader")
        func deafLeader() throws {
            let cluster = try startedCluster(3, proxied: true)
            let first = try cluster.waitForLeader()
            cluster.proxy?.cutIncomingLinks(of: first.leader)
            let second = try cluster.waitForLeader(
                among: cluster.others(than: first.leader), after: first.term)
            try cluster.waitForCondition("the deaf leader to step down", upTo: .seconds(5)) {
                reports in
                reports[first.leader].map { $0.isLeader ? nil : true } ?? nil
            }
            cluster.proxy?.setQualityOfAllLinks(.perfect)
            #expect(try cluster.waitForLeader() == second)
        }

        @Test("a follower that is cut off for 3 s rejoins without changing the leader or the term")
        func isolatedFollower() throws {
            try expectNobodyUnseated { proxy, follower in proxy.isolate([follower]) }
        }

        @Test(
            "a follower that receives no datagrams does not unseat the leader (pitfall 26)", .long)
        func deafFollower() throws {
            try expectNobodyUnseated { proxy, follower in proxy.cutIncomingLinks(of: follower) }
        }

        @Test("a follower that cannot send datagrams does not unseat the leader", .long)
        func muteFollower() throws {
            try expectNobodyUnseated { proxy, follower in proxy.cutOutgoingLinks(of: follower) }
        }

        private func expectNobodyUnseated(_ disturb: (DatagramProxy, NodeID) -> Void) throws {
            let cluster = try startedCluster(3, proxied: true)
            let proxy = try #require(cluster.proxy)
            let leadership = try cluster.waitForLeader()
            let follower = try #require(cluster.others(than: leadership.leader).first)
            disturb(proxy, follower)
            try cluster.expectUnchanged(
                leadership, for: .seconds(3), among: cluster.others(than: follower))
            proxy.setQualityOfAllLinks(.perfect)
            #expect(try cluster.waitForLeader() == leadership)
            try cluster.expectUnchanged(leadership, for: .seconds(1))
        }
    }
}

extension Cluster {
    /// Returns why `leader` says that it was elected.
    fileprivate func causeOfElection(of leader: NodeID) throws -> ElectionCause? {
        let cause = try waitForCondition("the election's cause", upTo: .seconds(5)) {
            $0[leader]?.cause
        }
        return ElectionCause(rawValue: cause)
    }

    /// Kills the leader, and expects the other peers to agree on a new leader within 5 s.
    ///
    /// The time that this takes appears in the last lines of the test run.
    fileprivate func killLeaderAndAwaitNext(_ known: LeaderAndTerm) throws -> LeaderAndTerm {
        let start = Instant.now
        var duration: Duration?
        defer { FailoverTimes.shared.withLock { $0.record(duration) } }
        try self[known.leader].kill()
        let next = try waitForLeader(upTo: FailoverTimes.limit, after: known.term)
        let elapsed = Instant.now - start
        duration = elapsed
        #expect(elapsed <= FailoverTimes.limit)
        return next
    }
}
