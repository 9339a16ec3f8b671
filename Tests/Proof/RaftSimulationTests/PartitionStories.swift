import Raft
@testable import RaftSimulation
import Testing

@Suite("Scenarios with pre-votes, quorum checks and network partitions")
struct PartitionStories {
    @Test("a peer that missed some terms does not block an election (pitfall 21)")
    func missedTerms() {
        var cluster = threePeers()
        cluster.isolate(3)
        for leader in [1, 2, 1, 2] {
            cluster.run(for: .milliseconds(150))
            cluster.transferLeadership(from: leader)
            cluster.run(for: .milliseconds(150))
        }
        _ = cluster.story
        cluster.restoreAllLinks()
        cluster.powerOff(1)
        cluster.run(for: .milliseconds(700))
        expect(
            &cluster,
            tells: """
                1250 peer 1 * loses its power
                1396 peer 2 suspects leader 1: the leader stopped answering
                1399 peer 2 starts an election in term 6, because the previous leader stopped \
                answering
                1400 peer 3 votes for peer 2 in term 6
                1401 peer 2 leads term 6 with 2 of 3 votes, because the previous leader stopped \
                answering
                1402 peer 3 follows peer 2, the leader of term 6, elected because the previous \
                leader stopped answering
                """)
    }

    @Test("a leader that lost its majority can be elected again (pitfall 23)")
    func formerLeader() {
        var cluster = threePeers()
        cluster.powerOff(3)
        cluster.cutLink(1, 2)
        cluster.propose(at: 1)
        cluster.run(for: .milliseconds(450))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(300))
        expect(
            &cluster,
            tells: """
                50 peer 3 * loses its power
                198 peer 2 suspects leader 1: the leader stopped answering
                313 peer 1 no longer leads term 1: no majority answered in time
                518 peer 2 suspects leader 1: the leader stepped down
                615 peer 1 starts an election in term 2, because the previous leader stepped down
                616 peer 2 votes for peer 1 in term 2
                617 peer 1 leads term 2 with 2 of 3 votes, because the previous leader stepped down
                618 peer 2 follows peer 1, the leader of term 2, elected because the previous \
                leader stepped down
                """)
    }

    @Test("if two peers ask for pre-votes at the same time, one of them is elected (pitfall 24)")
    func twoPreCandidates() {
        var cluster = threePeers()
        cluster.powerOff(1)
        cluster.cutLink(2, 3)
        cluster.run(for: .milliseconds(600))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(150))
        expect(
            &cluster,
            tells: """
                50 peer 1 * loses its power
                198 peer 2 suspects leader 1: the leader stopped answering
                208 peer 3 suspects leader 1: the leader stopped answering
                676 peer 2 starts an election in term 2, because the previous leader stopped \
                answering
                677 peer 3 votes for peer 2 in term 2
                678 peer 2 leads term 2 with 2 of 3 votes, because the previous leader stopped \
                answering
                679 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader stopped answering
                """)
    }

    @Test("a leader that can reach only one of its four followers is replaced (pitfall 25)")
    func partialPartition() {
        var cluster = fivePeers()
        cluster.cutAllLinks(except: [(1, 2), (2, 3), (2, 4), (2, 5), (3, 4), (3, 5), (4, 5)])
        cluster.run(for: .seconds(3))
        expect(
            &cluster,
            tells: """
                198 peer 3 suspects leader 1: the leader stopped answering
                198 peer 4 suspects leader 1: the leader stopped answering
                208 peer 5 suspects leader 1: the leader stopped answering
                221 peer 3 starts an election in term 2, because the previous leader stopped \
                answering
                222 peer 2 refuses peer 3 its vote in term 2: leader 1 was heard just now
                222 peer 4 votes for peer 3 in term 2
                222 peer 5 votes for peer 3 in term 2
                223 peer 3 leads term 2 with 3 of 5 votes, because the previous leader stopped \
                answering
                224 peer 4 follows peer 3, the leader of term 2, elected because the previous \
                leader stopped answering
                224 peer 2 follows peer 3, the leader of term 2, elected because the previous \
                leader stopped answering
                224 peer 5 follows peer 3, the leader of term 2, elected because the previous \
                leader stopped answering
                308 peer 1 no longer leads term 1: peer 2 is in term 2
                """)
    }

    @Test(
        "a follower that receives nothing for a minute does not depose the leader (pitfall 26)",
        .long)
    func deafPeer() {
        var cluster = threePeers()
        cluster.cutLink(from: 1, to: 3)
        cluster.cutLink(from: 2, to: 3)
        cluster.run(for: .seconds(60))
        expect(
            &cluster,
            tells: """
                208 peer 3 suspects leader 1: the leader stopped answering
                """)
        #expect(cluster.node(1).isLeader)
    }

    @Test(
        "a leader in the middle of a chain topology stays leader (pitfall 27)",
        .long)
    func chain() {
        var cluster = fivePeers()
        cluster.cutAllLinks(except: [(1, 2), (1, 3), (2, 4), (3, 5)])
        cluster.run(for: .seconds(60))
        expect(
            &cluster,
            tells: """
                198 peer 4 suspects leader 1: the leader stopped answering
                208 peer 5 suspects leader 1: the leader stopped answering
                """)
        #expect(cluster.node(1).isLeader)
    }

    @Test("a leader that is known to be dead is replaced at once (pitfall 28)")
    func knownDeath() {
        var cluster = fivePeers()
        // The leader has measured the round trips and sent them in its second heartbeat.
        cluster.run(for: .milliseconds(150))
        cluster.kill(1)
        for peer in 2...5 { cluster.reportConnectionRefused(to: peer, by: 1) }
        cluster.run(for: .milliseconds(50))
        expect(
            &cluster,
            tells: """
                200 peer 1 * is killed
                200 peer 2 suspects leader 1: the leader's process died
                200 peer 3 suspects leader 1: the leader's process died
                200 peer 4 suspects leader 1: the leader's process died
                200 peer 5 suspects leader 1: the leader's process died
                203 peer 2 starts an election in term 2, because the previous leader's process died
                204 peer 3 votes for peer 2 in term 2
                204 peer 4 votes for peer 2 in term 2
                204 peer 5 votes for peer 2 in term 2
                205 peer 2 leads term 2 with 3 of 5 votes, because the previous leader's process \
                died
                206 peer 4 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                206 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                206 peer 5 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                """)
    }

    @Test("a forged connection refusal from the leader's port does not depose the leader")
    func forgedRefusal() {
        var cluster = fivePeers()
        cluster.reportConnectionRefused(to: 2, by: 1)
        cluster.reportConnectionRefused(to: 3, by: 1)
        cluster.run(for: .seconds(1))
        expect(
            &cluster,
            tells: """
                50 peer 2 suspects leader 1: the leader's process died
                50 peer 3 suspects leader 1: the leader's process died
                52 peer 2 leader 1 is heard again
                52 peer 3 leader 1 is heard again
                """)
        #expect(cluster.node(1).isLeader)
    }

    @Test(
        "forged connection refusals do not depose a leader that is briefly cut off from a distant follower"
    )
    func forgedRefusalsAtTwoDistances() {
        var cluster = threePeers()
        for (follower, microseconds) in [(1, 40_000), (2, 4_000)] as [(Int, Int64)] {
            cluster.cluster.network[0, follower] = Link(latency: microseconds...microseconds)
            cluster.cluster.network[follower, 0] = Link(latency: microseconds...microseconds)
        }
        cluster.run(for: .seconds(1))
        // The leader's answers do not reach the distant follower in time.
        cluster.cutLink(from: 1, to: 2)
        cluster.run(for: .milliseconds(40))
        for peer in [2, 3] { cluster.reportConnectionRefused(to: peer, by: 1) }
        cluster.run(for: .milliseconds(150))
        cluster.restoreAllLinks()
        cluster.run(for: .seconds(1))
        #expect(cluster.story.contains("peer 3 leader 1 is heard again"))
        #expect(cluster.cluster.agreedLeader == LeaderIndexAndTerm(peer: 0, term: Term(1)))
    }
}
