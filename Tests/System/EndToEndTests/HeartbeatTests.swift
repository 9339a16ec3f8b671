import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Heartbeats on the wire")
    struct HeartbeatTests {
        @Test("a follower gets at most ten heartbeats in any one second")
        func rate() throws {
            let cluster = try startedCluster(3, proxied: true)
            let proxy = try #require(cluster.proxy)
            let leadership = try cluster.waitForLeader()
            _ = proxy.takeCapturedDatagrams()
            try cluster.expectUnchanged(leadership, for: .seconds(10))
            for follower in cluster.others(than: leadership.leader) {
                let sent = proxy.heartbeats(from: leadership.leader, to: follower)
                #expect((80...102).contains(sent.count))
                for window in zip(sent, sent.dropFirst(10)) {
                    #expect(window.1 - window.0 > .seconds(1))
                }
            }
        }

        @Test(
            "a new leader sends a heartbeat to all peers without waiting for its timer",
            arguments: [3, 5])
        func first(peers: Int) throws {
            let cluster = try startedCluster(peers, proxied: true)
            let proxy = try #require(cluster.proxy)
            let old = try cluster.waitForLeader()
            try cluster[old.leader].kill()
            let winner = try cluster.waitForCondition("a peer to win", upTo: .seconds(10)) {
                reports in
                reports.values.first { $0.isLeader && $0.term > old.term }
            }
            // The winner may have sent that report in the same step as its heartbeats, just ahead
            // of them. Its reply to a second query is certain to follow the heartbeats.
            try cluster.waitForCondition("the winner to answer again", upTo: .seconds(10)) {
                reports in
                reports[winner.id]
            }
            for follower in cluster.others(than: winner.id) {
                #expect(proxy.hasSeenHeartbeat(from: winner.id, to: follower, in: winner.term))
            }
        }
    }
}

extension DatagramProxy {
    /// Returns the times at which a leader sent its heartbeats to a follower, according to their
    /// sequence numbers.
    ///
    /// Only the differences are meaningful, and only within one run of the leader.
    func heartbeats(from leader: NodeID, to follower: NodeID) -> [Instant] {
        captured.compactMap { datagram in
            guard datagram.route == Route(from: leader, to: follower),
                case .appendEntries = datagram.message
            else { return nil }
            return datagram.sequence.map { Instant(microseconds: $0) }
        }
    }

    /// Whether a heartbeat of this term to a follower has reached the proxy.
    fileprivate func hasSeenHeartbeat(
        from leader: NodeID, to follower: NodeID, in term: Term
    ) -> Bool {
        captured.contains { datagram in
            guard datagram.route == Route(from: leader, to: follower),
                case .appendEntries(let request) = datagram.message
            else { return false }
            return request.term == term
        }
    }
}
