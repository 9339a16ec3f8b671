import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("Pitfall 47: a connection-refused error counts only after the leader has had time to reply")
struct ConnectionRefusedTests {
    /// Returns a follower of leader 1, which is 80 ms away and whose host has just answered with
    /// "connection refused".
    private func refused() -> Scenario {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.append(5, by: 1, roundTrip: .milliseconds(80)), from: 1)
        follower.step(.connectionRefused(by: 1))
        return follower
    }

    @Test(
        "if the leader's host refuses a connection, a follower grants pre-votes at once but delays its vote"
    )
    func voter() {
        var voter = refused()
        let early = voter.receive(.preVote(6, for: 2), from: 2)
        #expect(early.messages == voter.reply(.preVoted(true, 5), to: 2))
        voter.now = voter.now + .microseconds(90_999)
        let refusal = voter.receive(.vote(6, for: 2), from: 2)
        #expect(refusal.messages.first == voter.reply(.voted(false, 5), to: 2).first)
        voter.now = voter.now + .microseconds(1)
        let vote = voter.receive(.vote(6, for: 2), from: 2)
        #expect(vote.messages == voter.reply(.voted(true, 6), to: 2))
    }

    @Test(
        "a follower stops suspecting that its leader is dead if the leader's pre-vote reply says it still leads"
    )
    func contradictsItself() {
        for isLeader in [true, false] {
            var follower = refused()
            follower.waitForDeadline()
            follower.receive(.preVoted(false, 5, isLeader: isLeader), from: 1)
            follower.receive(.preVoted(true, 5), from: 2)
            follower.wait(.milliseconds(100))
            #expect(follower.node.state == (isLeader ? .follower : .candidate))
        }
        var leader = Scenario.leading()
        let outcome = leader.receive(.preVote(6, for: 1), from: 1)
        #expect(outcome.messages.last?.message == .preVoted(false, 5, isLeader: true))
    }

    @Test(
        "a leader's reply to an outdated pre-vote request does not stop a follower from campaigning"
    )
    func olderRefusal() {
        var follower = refused()
        follower.waitForDeadline()
        let before = follower.now - .seconds(1)
        follower.receive(.preVoted(false, 5, isLeader: true), from: 1, asked: before)
        follower.receive(.preVoted(true, 5), from: 2)
        follower.wait(.milliseconds(100))
        #expect(follower.node.state == .candidate)
    }

    @Test(
        "a peer with enough pre-votes gives a possibly dead leader time to reply before it campaigns"
    )
    func candidate() {
        var follower = refused()
        let refusedAt = follower.now
        #expect(follower.waitForDeadline().observations == [.preVoteStarted(6, .refused)])
        #expect(follower.receive(.preVoted(true, 5), from: 2) == .nothing)
        while follower.node.state == .follower { follower.waitForDeadline() }
        #expect(follower.now - refusedAt == .milliseconds(91))
        #expect(follower.node.state == .candidate)
    }

    @Test(
        "a voter can retract its pre-vote while the requester is still waiting for the old leader to reply"
    )
    func grantTakenBack() {
        var follower = refused()
        follower.waitForDeadline()
        follower.receive(.preVoted(true, 5), from: 2)
        #expect(follower.waitForDeadline().messages.map(\.to) == [1, 2])
        follower.receive(.preVoted(false, 5), from: 2)
        follower.wait(.milliseconds(100))
        #expect(follower.node.state == .follower)
        follower.receive(.preVoted(true, 5), from: 2)
        #expect(follower.node.state == .candidate)
    }

    @Test("a peer that finds its leader by probing also learns the round-trip time to that leader")
    func foundLeader() {
        var node = Scenario(timing: Timing())
        let asked = node.now
        node.now = asked + .milliseconds(200)
        node.receive(.probeReply(5, isLeader: true), from: 1, asked: asked)
        #expect(node.node.leader == 1)
        let found = node.now
        for _ in 0..<20 {
            let outcome = node.waitForDeadline()
            if outcome.observations.contains(.leaderSuspected(1, .silent)) { break }
        }
        // Four probes, 20 ms apart. After the last one, the peer waits about twice the round trip
        // for replies.
        #expect(Duration.milliseconds(110 + 450) ... .milliseconds(110 + 510) ~= node.now - found)
    }

    @Test("a new candidate sends only vote requests, even if a pre-vote retry was due")
    func noPreVote() {
        var follower = refused()
        follower.waitForDeadline()
        follower.receive(.preVoted(true, 5), from: 2)
        follower.now = follower.now + .milliseconds(100)
        let outcome = follower.step(.clockAdvanced)
        #expect(outcome.messages.map(\.message) == [.vote(6, for: 0), .vote(6, for: 0)])
    }

    /// Returns a follower that knows the round-trip time, received a heartbeat `late` milliseconds
    /// late, and then got "connection refused" from its leader.
    private func refused(roundTrip: Int64, late: Int64) -> Scenario {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.append(5, by: 1, roundTrip: .milliseconds(roundTrip)), from: 1)
        follower.now = follower.now + .milliseconds(102 + late)
        follower.receive(.append(5, by: 1, roundTrip: .milliseconds(roundTrip)), from: 1)
        follower.step(.connectionRefused(by: 1))
        return follower
    }

    /// The wait is a round trip plus an eighth, plus 1 ms, plus the jitter (at most a round trip).
    @Test(
        "a follower waits up to one extra round trip before replacing a leader whose heartbeats have jitter",
        arguments: [(80, 6, 97_000), (20, 40, 43_500)])
    func jitter(roundTrip: Int64, late: Int64, expectedWait: Int64) {
        var follower = refused(roundTrip: roundTrip, late: late)
        let refusedAt = follower.now
        #expect(follower.waitForDeadline().observations == [.preVoteStarted(6, .refused)])
        follower.receive(.preVoted(true, 5), from: 2)
        for _ in 1...20 where follower.node.state == .follower { follower.waitForDeadline() }
        #expect(follower.node.state == .candidate)
        #expect(follower.now - refusedAt == .microseconds(expectedWait))
    }

    @Test(
        "heartbeat jitter does not delay a follower's vote after a connection-refused error from the leader"
    )
    func jitterOfVoters() {
        var follower = refused(roundTrip: 80, late: 6)
        follower.wait(.microseconds(90_999))
        let early = follower.receive(.vote(6, for: 2), from: 2)
        #expect(early.messages.contains { $0.message.brief == "no5" })
        follower.wait(.microseconds(1))
        let granted = follower.receive(.vote(6, for: 2), from: 2)
        #expect(granted.messages.contains { $0.message.brief == "yes6" })
    }

    @Test(
        "if the round-trip time is unknown, a possibly dead leader gets about one heartbeat interval to reply"
    )
    func unmeasured() {
        var follower = Scenario.waiting(timing: Timing())
        follower.receive(.append(5, by: 1), from: 1)
        follower.step(.connectionRefused(by: 1))
        follower.waitForDeadline()
        #expect(follower.receive(.preVoted(true, 5), from: 2) == .nothing)
        follower.wait(.milliseconds(87))
        #expect(follower.node.state == .follower)
        follower.wait(.milliseconds(2))
        #expect(follower.node.state == .candidate)
    }

    @Test(
        "a follower ignores further connection-refused errors from a leader that has proved to be alive"
    )
    func contradicted() {
        var follower = refused()
        follower.waitForDeadline()
        follower.receive(.preVoted(true, 5), from: 2)
        let outcome = follower.receive(.probeReply(5, isLeader: true), from: 1)
        #expect(outcome == Outcome(observations: [.suspicionLifted(leader: 1)]))
        let before = follower.node
        #expect(follower.step(.connectionRefused(by: 1)) == .nothing)
        #expect(follower.node == before)
        follower.receive(.append(6, by: 2), from: 2)
        #expect(
            follower.step(.connectionRefused(by: 2)).observations == [.leaderSuspected(2, .refused)]
        )
    }

    @Test("after a false alarm, a connection-refused error counts once the leader is silent too")
    func crashAfterFalseAlarm() {
        var follower = Scenario.following(1, timing: Timing(shortestTimeout: .seconds(3)))
        follower.step(.connectionRefused(by: 1))
        follower.receive(.probeReply(5, isLeader: true), from: 1)
        let suspicions = (1...4).map { _ in
            follower.waitForDeadline()
            return follower.step(.connectionRefused(by: 1)).observations
        }
        #expect(suspicions == [[], [], [], [.leaderSuspected(1, .refused)]])
    }

    @Test(
        "a peer that is not first in the election order yields to a competing pre-vote request only once"
    )
    func yields() {
        var follower = refused()
        follower.waitForDeadline()
        let yielded = follower.now
        let granted = follower.receive(.preVote(6, for: 2), from: 2)
        #expect(granted.messages == follower.reply(.preVoted(true, 5), to: 2))
        follower.now = follower.now + .milliseconds(100)
        #expect(follower.receive(.preVoted(true, 5), from: 2, asked: yielded) == .nothing)
        var outcome = Outcome.nothing
        while outcome.observations.isEmpty { outcome = follower.waitForDeadline() }
        #expect(outcome.observations == [.preVoteStarted(6, .refused)])
        #expect(follower.now - yielded == .milliseconds(2 * 80 + 20))
        follower.receive(.preVote(6, for: 2), from: 2)
        follower.receive(.preVoted(true, 5), from: 2)
        #expect(follower.node.state == .candidate, "it yields once")
    }

    @Test("the first peer in the election order does not yield to a competing pre-vote request")
    func first() {
        var follower = Scenario.following(2, timing: Timing())
        follower.suspect(2, .refused)
        follower.waitForDeadline()
        follower.receive(.preVote(6, for: 1), from: 1)
        follower.receive(.preVoted(true, 5), from: 1)
        #expect(follower.node.state == .candidate)
    }
}
