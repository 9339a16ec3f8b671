import Raft
import Testing

@testable import RaftTestKit

@Suite("A leader that is deposed by a later term is replaced at once")
struct DeposedLeaderTests {
    @Test(
        "a leader that is deposed by a higher term requests pre-votes at once if it still had a majority"
    )
    func leader() {
        var leader = Scenario.leading()
        leader.receive(.appended(true, 5), from: 1)
        let outcome = leader.receive(.probeReply(8), from: 2)
        #expect(
            outcome.observations == [
                .leadershipLost(5, .higherTerm(8, 2)), .termAdvanced(8, by: 2),
            ])
        #expect(leader.timeUntilDeadline <= .microseconds(2_500))
        #expect(leader.waitForDeadline().observations == [.preVoteStarted(9, .deposed)])
    }

    @Test(
        "a deposed leader without recent replies from a majority waits for a normal election timeout"
    )
    func withoutQuorum() {
        var leader = Scenario.leading()
        leader.receive(.appended(true, 5), from: 1)
        leader.now = leader.now + .milliseconds(300)
        leader.receive(.probeReply(8), from: 2)
        #expect(leader.timeUntilDeadline >= .milliseconds(300))
    }

    @Test("a leader deposed by a candidate or by another leader does not campaign at once")
    func replaced() {
        for message in [
            Message.append(8, by: 2), .vote(8, for: 2, isLeadershipTransfer: true),
        ] {
            var leader = Scenario.leading()
            leader.receive(.appended(true, 5), from: 1)
            leader.receive(message, from: 2)
            #expect(leader.node.durable.term == 8)
            #expect(leader.timeUntilDeadline > .milliseconds(100))
        }
    }

    @Test("a follower votes at once if the candidate is its own current leader")
    func voter() {
        var voter = Scenario.following(1)
        let preVote = voter.receive(.preVote(9, for: 1), from: 1)
        #expect(preVote.messages == voter.reply(.preVoted(true, 5), to: 1))
        let other = voter.receive(.preVote(9, for: 2), from: 2)
        #expect(other.observations == [.preVoteRefused(2, 9, .leaderIsAlive(1))])
        let vote = voter.receive(.vote(9, for: 1), from: 1)
        #expect(vote.messages == voter.reply(.voted(true, 9), to: 1))
    }

    @Test(
        "a follower campaigns early when it learns that a higher term has deposed its leader"
    )
    func follower() {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.probeReply(8), from: 1)
        #expect(Duration.milliseconds(10)...Duration.milliseconds(33) ~= follower.timeUntilDeadline)
        #expect(follower.waitForDeadline().observations == [.preVoteStarted(9, .deposed)])
    }

    @Test(
        "a follower waits an extra round trip before replacing a deposed leader, which may have handed over"
    )
    func handedOver() {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.append(5, by: 1, roundTrip: .milliseconds(80)), from: 1)
        follower.receive(.probeReply(8), from: 1)
        #expect(
            Duration.milliseconds(90)...Duration.milliseconds(113) ~= follower.timeUntilDeadline)
    }

    @Test(
        "a follower campaigns early on a reply from its deposed leader, even if it already knew the new term"
    )
    func secondHand() {
        for (isLeader, peer) in [(false, NodeID(1)), (true, 1), (false, 2)] {
            var follower = Scenario.following(1, timing: Timing())
            let asked = follower.now
            follower.receive(.probe(8), from: 2)
            #expect(follower.timeUntilDeadline > .milliseconds(200))
            follower.receive(.probeReply(8, isLeader: isLeader), from: peer, asked: asked)
            let isDeposed = peer == 1 && !isLeader
            #expect((follower.timeUntilDeadline <= .milliseconds(33)) == isDeposed)
            guard isDeposed else { continue }
            #expect(follower.waitForDeadline().observations == [.preVoteStarted(9, .deposed)])
        }
    }

    @Test(
        "a follower does not campaign early to replace a deposed leader if it has voted in the new term"
    )
    func voted() {
        var follower = Scenario.following(1, timing: Timing())
        let asked = follower.now
        follower.receive(.vote(8, for: 2, isLeadershipTransfer: true), from: 2)
        #expect(follower.node.durable.vote == 2)
        follower.receive(.probeReply(8), from: 1, asked: asked)
        #expect(follower.timeUntilDeadline > .milliseconds(200))
    }

    @Test(
        "a follower does not campaign early to replace a deposed leader if it has heard from the new leader"
    )
    func succeeded() {
        var follower = Scenario.following(1, timing: Timing())
        let asked = follower.now
        follower.receive(.append(8, by: 2), from: 2)
        follower.receive(.probeReply(8), from: 1, asked: asked)
        #expect(follower.node.leader == 2)
        #expect(follower.timeUntilDeadline > .milliseconds(100))
    }

    @Test(
        "when a peer returns with a higher term, a new leader is elected within about one heartbeat interval"
    )
    func returning() throws {
        for seed in UInt64(1)...20 {
            var cluster = Cluster(5, seed: seed)
            let old = try cluster.elect().leader
            cluster.run(for: .seconds(1))
            let stray = try #require(cluster.others(than: old).first)
            cluster.kill(stray)
            cluster[stray].disk = .remembering(50)
            cluster.start(stray)
            let began = cluster.now
            cluster.run(until: began + .seconds(5)) { $0.elections == 2 }
            // It takes at most one heartbeat for the leader to learn the term, and then two rounds
            // of votes.
            #expect(cluster.now - began < .milliseconds(102 + 10))
        }
    }
}
