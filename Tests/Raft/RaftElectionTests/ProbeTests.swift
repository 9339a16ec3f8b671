import Raft
import Testing

@testable import RaftTestKit

@Suite("Probing: a follower probes a late leader before suspecting it")
struct ProbeTests {
    /// Returns a follower with probing enabled that has just received a heartbeat from leader 1.
    private func probingFollower(_ id: NodeID = 0, peers: [NodeID] = [0, 1, 2]) -> Scenario {
        .following(1, id, peers: peers, timing: Timing())
    }

    @Test(
        "a follower probes when a heartbeat is 8 ms late, then every 20 ms, four times in all",
        arguments: [NodeID(0), 3])
    func silent(_ id: NodeID) {
        var follower = probingFollower(id, peers: [id, 1, 2])
        let lastContact = follower.now
        for (count, milliseconds) in [110, 130, 150, 170].enumerated() {
            let outcome = follower.waitForDeadline()
            #expect(follower.now - lastContact == .milliseconds(milliseconds))
            #expect(outcome.messages(to: 1) == [.probe(5)])
            #expect(
                outcome.messages(to: 2) == (count == 0 ? [.probe(5, isLeaderLate: true)] : []),
                "the other followers are warned once")
            #expect(outcome.observations == (count == 0 ? [.heartbeatLate(leader: 1)] : []))
        }
        let outcome = follower.waitForDeadline()
        #expect(follower.now - lastContact == .milliseconds(190))
        #expect(outcome == Outcome(observations: [.leaderSuspected(1, .silent)]))
        #expect(follower.node.leader == 1, "a suspicion is a hint, never a proof")
    }

    @Test("a follower treats the leader's reply to a probe as a heartbeat")
    func answered() {
        var follower = probingFollower()
        follower.waitForDeadline()
        let outcome = follower.receive(.probeReply(5, isLeader: true), from: 1)
        #expect(outcome == .nothing)
        #expect(follower.timeUntilDeadline >= .milliseconds(110))
        follower.now = follower.now + .milliseconds(299)
        let refused = follower.receive(.preVote(6, for: 2), from: 2)
        #expect(refused.observations.first == .preVoteRefused(2, 6, .leaderIsAlive(1)))
    }

    @Test("a follower gives up on its leader when the leader replies that it has stepped down")
    func deposed() {
        var follower = probingFollower()
        follower.waitForDeadline()
        let outcome = follower.receive(.probeReply(5, isLeader: false), from: 1)
        #expect(outcome == Outcome(observations: [.leaderSuspected(1, .deposed)]))
    }

    @Test("a reply to a probe from before the last heartbeat is ignored")
    func lateAnswer() {
        var follower = probingFollower()
        let before = follower.node
        let asked = follower.now - .microseconds(1)
        #expect(follower.receive(.probeReply(5), from: 1, asked: asked) == .nothing)
        #expect(follower.receive(.probeReply(4, isLeader: true), from: 1) == .nothing)
        #expect(follower.receive(.probeReply(5, isLeader: true), from: 2) == .nothing)
        #expect(follower.node == before)
    }

    @Test(
        "pitfall 28: a follower suspects that the leader is dead on the first connection-refused error"
    )
    func refused() {
        var follower = probingFollower()
        let outcome = follower.step(.connectionRefused(by: 1))
        let request = follower.requests(.probe(5), to: [1])
        #expect(
            outcome == Outcome(messages: request, observations: [.leaderSuspected(1, .refused)]))
        #expect(follower.step(.connectionRefused(by: 1)) == .nothing, "one suspicion is enough")
    }

    @Test(
        "after a connection-refused error, the leader has a round trip plus 1 ms to show that it is alive"
    )
    func forgedRefusal() {
        var follower = probingFollower()
        follower.step(.connectionRefused(by: 1))
        #expect(follower.timeUntilDeadline == .milliseconds(1))
        let outcome = follower.receive(.probeReply(5, isLeader: true), from: 1)
        #expect(outcome == Outcome(observations: [.suspicionLifted(leader: 1)]))
    }

    @Test(
        "only a connection-refused error from a follower's own leader makes the follower suspect a crash"
    )
    func otherRefusals() {
        var follower = probingFollower()
        let before = follower.node
        #expect(follower.step(.connectionRefused(by: 2)) == .nothing)
        #expect(follower.node == before)
        for var scenario in [
            Scenario.following(1), .waiting(timing: Timing()), .campaigning(timing: Timing()),
            .leading(timing: Timing()),
        ] {
            let unmoved = scenario.node
            #expect(scenario.step(.connectionRefused(by: 1)) == .nothing)
            #expect(scenario.node == unmoved)
        }
    }

    @Test("a follower stops suspecting its leader when a heartbeat arrives")
    func lifted() {
        var follower = probingFollower()
        follower.step(.connectionRefused(by: 1))
        let outcome = follower.receive(.append(5, by: 1), from: 1)
        #expect(outcome.messages == follower.reply(.appended(true, 5), to: 1))
        #expect(outcome.observations == [.suspicionLifted(leader: 1)])
        #expect(follower.timeUntilDeadline == .milliseconds(110))
    }

    @Test("a follower allows extra time for heartbeats after a late one, but not after a lost one")
    func jitter() {
        var follower = probingFollower()
        follower.now = follower.now + .milliseconds(107)
        follower.receive(.append(5, by: 1), from: 1)
        #expect(follower.timeUntilDeadline == .milliseconds(102 + 5 + 4))
        follower = probingFollower()
        follower.now = follower.now + .milliseconds(204)
        follower.receive(.append(5, by: 1), from: 1)
        #expect(follower.timeUntilDeadline == .milliseconds(110))
    }

    @Test("a follower probes its leader at once when another peer warns that a heartbeat is late")
    func warned() {
        for asker: NodeID in [0, 2] {
            var follower = probingFollower(3, peers: [0, 1, 2, 3])
            let heard = follower.now
            follower.now = follower.now + .milliseconds(20)
            let outcome = follower.receive(.probe(5, isLeaderLate: true), from: asker)
            #expect(outcome.messages(to: 1) == [.probe(5)])
            #expect(outcome.messages(to: asker) == [.probeReply(5, isLeader: false)])
            #expect(outcome.messages.count == 2)
            #expect(outcome.observations.isEmpty)
            for _ in 1...3 { #expect(follower.waitForDeadline().messages(to: 1) == [.probe(5)]) }
            let suspected = follower.waitForDeadline()
            #expect(suspected.observations == [.leaderSuspected(1, .silent)])
            #expect(follower.now - heard == .milliseconds(20 + 4 * 20))
        }
    }

    @Test(
        "if the round-trip time is unknown, a follower gives up on its leader only after a heartbeat is overdue"
    )
    func warnedAtUnknownDistance() {
        var follower = Scenario.waiting(timing: Timing())
        follower.receive(.append(5, by: 1), from: 1)
        let heard = follower.now
        follower.receive(.probe(5, isLeaderLate: true), from: 2)
        for _ in 1...3 { #expect(follower.waitForDeadline().messages(to: 1) == [.probe(5)]) }
        #expect(follower.waitForDeadline().observations == [.leaderSuspected(1, .silent)])
        #expect(follower.now - heard == .milliseconds(110))
    }

    @Test(
        "another peer's probe makes a follower check on its leader only if it warns of a late heartbeat in this term"
    )
    func notWarned() {
        var follower = probingFollower()
        for probe in [Message.probe(4, isLeaderLate: true), .probe(5)] {
            #expect(follower.receive(probe, from: 2).messages(to: 1) == [])
        }
        var waiting = Scenario.waiting(timing: Timing())
        #expect(waiting.receive(.probe(5, isLeaderLate: true), from: 2).messages.count == 1)
        var leader = Scenario.leading(timing: Timing())
        #expect(leader.receive(.probe(5, isLeaderLate: true), from: 2).messages.count == 1)
    }

    @Test("a follower that was warned of a late heartbeat stops probing once the leader replies")
    func contradicted() {
        var follower = probingFollower()
        follower.receive(.probe(5, isLeaderLate: true), from: 2)
        #expect(follower.receive(.probeReply(5, isLeader: true), from: 1) == .nothing)
        #expect(follower.timeUntilDeadline == .milliseconds(110))
    }

    @Test(
        "a follower allows at most 50 ms for heartbeat jitter, even with a long heartbeat interval")
    func slowHeartbeats() {
        let timing = Timing(
            heartbeatInterval: .seconds(1), electionTimeout: .seconds(3) ... .seconds(5))
        var follower = Scenario.following(1, timing: timing)
        follower.now = follower.now + .milliseconds(1_020 + 400)
        follower.receive(.append(5, by: 1, roundTrip: .zero), from: 1)
        #expect(follower.timeUntilDeadline == .milliseconds(1_020 + 50 + 4))
    }

    @Test("a follower's allowance for jitter returns to normal after 200 punctual heartbeats")
    func fading() {
        var follower = probingFollower()
        follower.now = follower.now + .milliseconds(102 + 40)
        follower.receive(.append(5, by: 1), from: 1)
        #expect(follower.timeUntilDeadline == .milliseconds(102 + 40 + 4))
        for _ in 1...200 {
            follower.now = follower.now + .milliseconds(102)
            follower.receive(.append(5, by: 1), from: 1)
        }
        #expect(follower.timeUntilDeadline < .milliseconds(111))
    }

    @Test("a follower extends its wait for a probe reply by twice the recent heartbeat jitter")
    func probesAllowForJitter() {
        var follower = probingFollower()
        follower.now = follower.now + .milliseconds(102 + 20)
        follower.receive(.append(5, by: 1), from: 1)
        let lastContact = follower.now
        for milliseconds in [102 + 20 + 4, 174, 222, 270] {
            follower.waitForDeadline()
            #expect(follower.now - lastContact == .milliseconds(milliseconds))
        }
    }

    @Test(
        "a probe reply reports the peer's term, its last log entry, and whether it leads or has no leader"
    )
    func replyContents() {
        for (scenario, isLeader) in [
            (Scenario.leading(log: Log(terms: [1, 3])), true),
            (.waiting(log: Log(terms: [1, 3])), false),
            (.campaigning(log: Log(terms: [1, 3])), false),
        ] {
            var peer = scenario
            let answer = Message.probeReply(
                5, isLeader: isLeader, log: .at(2, term: 3), isLeaderless: !isLeader)
            let outcome = peer.receive(.probe(5), from: 2)
            #expect(outcome == Outcome(messages: peer.reply(answer, to: 2)))
            #expect(peer.node == scenario.node, "a probe is no heartbeat")
        }
    }
}
