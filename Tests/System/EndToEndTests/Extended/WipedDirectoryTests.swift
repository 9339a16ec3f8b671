import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("A disk that was replaced")
    struct WipedDirectoryTests {
        @Test(
            "a follower whose data directory was wiped rejoins the cluster, and votes in the next election"
        )
        func follower() throws {
            let cluster = try startedCluster(3, proxied: true)
            let first = try cluster.waitForLeader()
            let wiped = try #require(cluster.others(than: first.leader).first)
            try expectRecovery(of: wiped, in: cluster, under: first)
        }

        @Test(
            "a leader whose data directory was wiped follows its successor, and votes in the next election"
        )
        func leader() throws {
            let cluster = try startedCluster(3, proxied: true)
            let first = try cluster.waitForLeader()
            try cluster[first.leader].kill()
            let second = try cluster.waitForLeader(after: first.term)
            try expectRecovery(of: first.leader, in: cluster, under: second)
        }

        /// Wipes the disk of one of three peers, and then kills the leader, so that the next leader
        /// needs the vote of the wiped peer.
        private func expectRecovery(
            of wiped: NodeID, in cluster: Cluster, under leadership: LeaderAndTerm
        ) throws {
            try cluster[wiped].kill()
            cluster.wipe(wiped)
            try cluster[wiped].start()
            #expect(try cluster.waitForLeader() == leadership)
            try cluster.waitUntilAllMayVote(upTo: .seconds(5))
            try cluster[leadership.leader].kill()
            let next = try cluster.waitForLeader(upTo: .seconds(5), after: leadership.term)
            expectVotes(of: wiped, for: next, cluster)
        }

        private func expectVotes(
            of wiped: NodeID, for leadership: LeaderAndTerm, _ cluster: Cluster
        ) {
            var checker = TrafficChecker()
            checker.peersWithWipedDisks = [wiped]
            for datagram in cluster.proxy?.captured ?? [] { checker.record(datagram) }
            checker.expectNoViolations()
            #expect(checker.vote(of: wiped, in: leadership.term) == leadership.leader)
        }
    }
}
