import Raft
import Testing

@testable import RaftTestKit

@Suite("Dissertation §3.10: a follower takes over")
struct TakeOverTests {
    @Test(
        "a follower that receives TimeoutNow starts an election at once, without a pre-vote",
        arguments: [NodeID(0), 3])
    func obeys(_ id: NodeID) {
        var target = Scenario.following(1, id, peers: [id, 1, 2])
        let outcome = target.receive(.timeoutNow(5, from: 1), from: 1)
        let request = Message.vote(6, for: id, isLeadershipTransfer: true)
        #expect(
            outcome.messages
                == target.requests(request, to: [1, 2]) + target.reply(.timeoutNowReply(6), to: 1))
        #expect(outcome.observations == [.electionStarted(6, .leadershipTransfer)])
        #expect(outcome.saved == DurableChange(state: .remembering(6, vote: id), log: nil))
    }

    @Test(
        "a TimeoutNow sent on behalf of a crashed leader starts an election attributed to a refused connection"
    )
    func deadLeader() {
        var target = Scenario.following(1)
        let request = TimeoutNow(term: 5, leader: 1, lease: nil, isLeaderDead: true)
        let outcome = target.receive(.timeoutNow(request), from: 1)
        #expect(outcome.observations == [.electionStarted(6, .refused)])
        target.receive(.voted(true, 6), from: 2)
        #expect(target.node.cause == .refused)
    }

    @Test("pitfall 30: a duplicated TimeoutNow starts only one election")
    func duplicate() {
        var target = Scenario.following(1)
        target.receive(.timeoutNow(5, from: 1), from: 1)
        for _ in 1...3 {
            let outcome = target.receive(.timeoutNow(5, from: 1), from: 1)
            #expect(outcome == Outcome(messages: target.reply(.timeoutNowReply(6), to: 1)))
        }
    }

    @Test(
        "pitfall 30: a TimeoutNow that arrives ten timeouts late, in a later term, starts no election"
    )
    func late() {
        var target = Scenario.following(1)
        target.receive(.append(6, by: 2), from: 2)
        for _ in 0..<60 {
            target.now = target.now + .milliseconds(100)
            target.receive(.append(6, by: 2), from: 2)
        }
        let outcome = target.receive(.timeoutNow(5, from: 1), from: 1)
        #expect(outcome == Outcome(messages: target.reply(.timeoutNowReply(6), to: 1)))
        #expect(target.node.leader == 2)
    }

    @Test("pitfall 30: heartbeats from the old leader do not cancel its successor's election")
    func heartbeatBetween() {
        var target = Scenario.following(1)
        target.receive(.append(5, by: 1), from: 1)
        let outcome = target.receive(.timeoutNow(5, from: 1), from: 1)
        #expect(outcome.observations == [.electionStarted(6, .leadershipTransfer)])
        let stale = target.receive(.append(5, by: 1), from: 1)
        #expect(stale.messages == target.reply(.appended(false, 6), to: 1))
        target.receive(.voted(true, 6), from: 2)
        #expect(target.node.isLeader)
    }

    @Test(
        "a successor gives up its election if one peer refuses to vote and the old leader's process is gone"
    )
    func split() {
        var target = Scenario.following(1, timing: Timing())
        target.receive(.timeoutNow(5, from: 1), from: 1)
        #expect(target.receive(.voted(false, 6), from: 2) == .nothing)
        #expect(target.step(.connectionRefused(by: 2)) == .nothing)
        let outcome = target.step(.connectionRefused(by: 1))
        #expect(outcome.observations == [.electionLost(6)])
        #expect(target.timeUntilDeadline <= .milliseconds(40), "the next election is near")
    }

    @Test(
        "a successor still counts the old leader's vote after a connection-refused error from that leader"
    )
    func refusalBeforeVotes() {
        var target = Scenario.following(1, timing: Timing())
        target.receive(.timeoutNow(5, from: 1), from: 1)
        #expect(target.step(.connectionRefused(by: 1)) == .nothing)
        target.receive(.voted(true, 6), from: 1)
        #expect(target.node.isLeader)
    }

    @Test("a follower declines a TimeoutNow from a peer that is not its leader")
    func notTheLeader() {
        var target = Scenario.following(1)
        let outcome = target.receive(.timeoutNow(5, from: 2), from: 2)
        #expect(outcome == Outcome(messages: target.reply(.timeoutNowReply(5), to: 2)))
    }

    @Test(
        "a follower votes for the target of a leadership transfer even if it has just heard from the leader"
    )
    func voters() {
        var voter = Scenario.following(1, 2)
        let outcome = voter.receive(.vote(6, for: 0, isLeadershipTransfer: true), from: 0)
        #expect(outcome.messages == voter.reply(.voted(true, 6), to: 0))
    }

    @Test("a successor can lose its election like any other candidate")
    func lost() {
        var target = Scenario.following(1)
        target.receive(.timeoutNow(5, from: 1), from: 1)
        target.receive(.voted(false, 6), from: 1)
        let outcome = target.receive(.voted(false, 6), from: 2)
        #expect(outcome == Outcome(observations: [.electionLost(6)]))
    }
}
