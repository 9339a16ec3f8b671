import Raft
@testable import RaftSimulation
import Testing

@Suite("Scenarios with timers")
struct TimerStories {
    @Test("a peer with a stale log that keeps campaigning does not block an election (pitfall 12)")
    func staleCandidate() {
        var cluster = ScriptedCluster(timeouts: [300, 600, 200], isProbing: false)
        cluster.isolate(3)
        cluster.propose(at: 1)
        cluster.run(for: .milliseconds(250))
        cluster.restoreAllLinks()
        cluster.isolate(1)
        cluster.run(for: .milliseconds(900))
        expect(
            &cluster,
            tells: """
                517 peer 1 no longer leads term 1: no majority answered in time
                814 peer 2 starts an election in term 2, because no leader was heard for an \
                election timeout
                815 peer 3 votes for peer 2 in term 2
                816 peer 2 leads term 2 with 2 of 3 votes, because no leader was heard for an \
                election timeout
                817 peer 3 follows peer 2, the leader of term 2, elected because no leader was heard \
                for an election timeout
                """)
        #expect(cluster.node(2).isLeader)
    }

    @Test("a peer that grants a vote resets its election timer (pitfall 13)")
    func voteResetsTimer() {
        var cluster = ScriptedCluster(timeouts: [300, 300, 300], isProbing: false)
        cluster.run(for: .milliseconds(90))
        cluster.transferLeadership(from: 1, to: 2)
        cluster.interceptNextDatagram(.heartbeat, from: 2, to: 3, .isLost)
        cluster.run(for: .milliseconds(3))
        cluster.powerOff(1)
        cluster.powerOff(2)
        cluster.run(for: .milliseconds(305))
        expect(
            &cluster, withDetails: true,
            tells: """
                140 peer 1 hands term 1 over to peer 2
                141 peer 2 starts an election in term 2, because the previous leader handed over
                142 peer 1 no longer leads term 1: handed over to peer 2
                142 peer 1 learns of term 2 from peer 2
                142 peer 1 votes for peer 2 in term 2
                142 peer 3 learns of term 2 from peer 2
                142 peer 3 votes for peer 2 in term 2
                143 peer 2 leads term 2 with 2 of 3 votes, because the previous leader handed over
                143 peer 1 * loses its power
                143 peer 2 * loses its power
                442 peer 3 asks if it could win term 3, because no leader was heard for an election \
                timeout
                """)
    }

    @Test("a follower that keeps restarting does not depose the leader (pitfall 16)")
    func restarts() {
        var cluster = threePeers()
        for _ in 0..<1_000 {
            cluster.kill(3)
            cluster.run(for: .milliseconds(7))
            cluster.start(3)
            cluster.run(for: .milliseconds(45))
        }
        #expect(cluster.node(1).isLeader)
        #expect(cluster.node(1).durable.term == Term(1))
    }

    @Test(
        "a peer that resumes after a suspension reads its queued datagrams before its timers fire (pitfall 17)"
    )
    func fullInbox() {
        var cluster = threePeers()
        cluster.suspend(3, for: .milliseconds(1_500))
        cluster.run(for: .seconds(3))
        expect(
            &cluster,
            tells: """
                50 peer 3 * is stopped
                1550 peer 3 * resumes, and reads what queued up
                """)
    }

    @Test(
        "a leader whose disk hangs keeps leading and commits what its followers have saved (pitfall 19)"
    )
    func slowDisk() {
        var cluster = threePeers()
        cluster.stallDisk(of: 1, for: .seconds(10))
        cluster.propose(at: 1)
        cluster.run(for: .seconds(9))
        #expect(cluster.story == "")
        #expect(cluster.node(1).commitIndex == LogIndex(1))
    }

    @Test("a peer that is powered off does not delay an election (pitfall 20)")
    func silentPeer() {
        var cluster = fivePeers()
        cluster.powerOff(5)
        cluster.run(for: .seconds(1))
        cluster.kill(1)
        cluster.run(for: .milliseconds(200))
        expect(
            &cluster,
            tells: """
                50 peer 5 * loses its power
                1050 peer 1 * is killed
                1074 peer 3 suspects leader 1: the leader's process died
                1075 peer 2 suspects leader 1: the leader's process died
                1075 peer 4 suspects leader 1: the leader's process died
                1078 peer 2 starts an election in term 2, because the previous leader's process died
                1079 peer 3 votes for peer 2 in term 2
                1079 peer 4 votes for peer 2 in term 2
                1080 peer 2 leads term 2 with 3 of 5 votes, because the previous leader's process \
                died
                1081 peer 4 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                1081 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader's process died
                """)
    }

    @Test("over many elections, every peer becomes leader equally often (pitfall 15)")
    func fairness() {
        var cluster = threePeers()
        var wins = [0, 0, 0]
        for _ in 0..<300 {
            guard let leader = (1...3).first(where: { cluster.node($0).isLeader }) else { continue }
            wins[leader - 1] += 1
            cluster.kill(leader)
            cluster.run(for: .milliseconds(400))
            cluster.start(leader)
            cluster.run(for: .milliseconds(300))
        }
        #expect(cluster.cluster.violations == [])
        #expect(wins == [100, 100, 100])
    }
}
