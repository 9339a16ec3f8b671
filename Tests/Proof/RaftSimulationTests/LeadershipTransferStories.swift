import Raft
@testable import RaftSimulation
import Testing

@Suite("Leadership transfer scenarios")
struct LeadershipTransferStories {
    @Test("the leader resends a TimeoutNow that was lost (pitfall 30)")
    func lostOrder() {
        var cluster = threePeers()
        cluster.interceptNextDatagram(.timeoutNow, from: 1, to: 2, .isLost)
        cluster.transferLeadership(from: 1, to: 2)
        cluster.run(for: .milliseconds(100))
        expect(
            &cluster,
            tells: """
                50 peer 1 hands term 1 over to peer 2
                61 peer 2 starts an election in term 2, because the previous leader handed over
                62 peer 1 no longer leads term 1: handed over to peer 2
                62 peer 1 votes for peer 2 in term 2
                62 peer 3 votes for peer 2 in term 2
                63 peer 2 leads term 2 with 2 of 3 votes, because the previous leader handed over
                64 peer 1 follows peer 2, the leader of term 2, elected because the previous \
                leader handed over
                64 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader handed over
                """)
    }

    @Test("a peer ignores a TimeoutNow that arrives in a later term (pitfall 30)")
    func lateOrder() {
        var cluster = threePeers()
        cluster.interceptNextDatagram(.timeoutNow, from: 1, to: 2, .isLate(by: .seconds(4)))
        cluster.transferLeadership(from: 1, to: 2)
        cluster.run(for: .seconds(2))
        _ = cluster.story
        cluster.run(for: .seconds(4))
        expect(&cluster, tells: "")
        #expect(cluster.node(2).isLeader)
    }

    @Test(
        "a heartbeat that overtakes a TimeoutNow does not cancel the leadership transfer (pitfall 30)"
    )
    func heartbeatInBetween() {
        var cluster = threePeers()
        cluster.run(for: .milliseconds(52))
        cluster.interceptNextDatagram(.timeoutNow, from: 1, to: 2, .isLate(by: .milliseconds(5)))
        cluster.transferLeadership(from: 1, to: 2)
        cluster.run(for: .milliseconds(50))
        expect(
            &cluster,
            tells: """
                102 peer 1 hands term 1 over to peer 2
                108 peer 2 starts an election in term 2, because the previous leader handed over
                109 peer 1 no longer leads term 1: handed over to peer 2
                109 peer 1 votes for peer 2 in term 2
                109 peer 3 votes for peer 2 in term 2
                110 peer 2 leads term 2 with 2 of 3 votes, because the previous leader handed over
                111 peer 1 follows peer 2, the leader of term 2, elected because the previous \
                leader handed over
                111 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader handed over
                """)
    }

    @Test("a leader whose chosen successor never answers hands over to another follower")
    func nextSuccessor() {
        var cluster = threePeers()
        cluster.cutLink(1, 2)
        cluster.transferLeadership(from: 1, to: 2)
        cluster.run(for: .milliseconds(700))
        expect(
            &cluster,
            tells: """
                50 peer 1 hands term 1 over to peer 2
                80 peer 1 hands term 1 over to peer 3
                81 peer 3 starts an election in term 2, because the previous leader handed over
                82 peer 1 no longer leads term 1: handed over to peer 3
                82 peer 1 votes for peer 3 in term 2
                82 peer 2 votes for peer 3 in term 2
                83 peer 3 leads term 2 with 2 of 3 votes, because the previous leader handed over
                84 peer 1 follows peer 3, the leader of term 2, elected because the previous \
                leader handed over
                84 peer 2 follows peer 3, the leader of term 2, elected because the previous \
                leader handed over
                """)
    }

    @Test(
        "a wiped leader that is re-elected sends at most ten heartbeats a second (3 peers, seed 63688)"
    )
    func forgottenHeartbeats() {
        var cluster = threePeers()
        cluster.run(for: .seconds(1))
        cluster.kill(1)
        cluster.wipeDisk(of: 1)
        cluster.start(1)
        for peer in [2, 3] { cluster.reportConnectionRefused(to: peer, by: 1) }
        cluster.run(for: .milliseconds(30))
        cluster.transferLeadership(from: 2, to: 1)
        cluster.run(for: .seconds(1))
        expect(
            &cluster,
            tells: """
                1050 peer 1 * is killed
                1050 peer 1 * gets a new, empty disk
                1050 peer 1 * starts with an empty disk
                1050 peer 2 suspects leader 1: the leader's process died
                1050 peer 3 suspects leader 1: the leader's process died
                1052 peer 1 heard from every other peer; may now vote in terms above 1
                1053 peer 2 starts an election in term 2, because the previous leader's process died
                1054 peer 1 votes for peer 2 in term 2
                1054 peer 3 votes for peer 2 in term 2
                1055 peer 2 leads term 2 with 2 of 3 votes, because the previous leader's process \
                died
                1056 peer 1 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                1056 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                1080 peer 2 hands term 2 over to peer 1
                1081 peer 1 starts an election in term 3, because the previous leader handed over
                1082 peer 2 no longer leads term 2: handed over to peer 1
                1082 peer 2 votes for peer 1 in term 3
                1082 peer 3 votes for peer 1 in term 3
                1083 peer 1 leads term 3 with 2 of 3 votes, because the previous leader handed over
                1155 peer 2 follows peer 1, the leader of term 3, elected because the previous \
                leader handed over
                1155 peer 3 follows peer 1, the leader of term 3, elected because the previous \
                leader handed over
                """)
    }
}
