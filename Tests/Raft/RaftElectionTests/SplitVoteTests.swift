import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("§5.2 Split votes end quickly and do not repeat")
struct SplitVoteTests {
    @Test(
        "a peer that lost an election waits two round trips before competing with another candidate",
        arguments: UInt64(1)...10)
    func loserYields(_ seed: UInt64) {
        var loser = Scenario.campaigning(timing: Timing(), seed: seed)
        let asked = loser.now
        loser.now = asked + .milliseconds(80)
        loser.receive(.voted(false, 5), from: 1, asked: asked)
        loser.receive(.voted(false, 5), from: 2, asked: asked)
        #expect(loser.node.state == .follower)
        let lost = loser.now
        loser.receive(.preVote(6, for: 2), from: 2)
        var outcome = Outcome.nothing
        while outcome.observations.isEmpty { outcome = loser.waitForDeadline() }
        #expect(outcome.observations == [.preVoteStarted(6, .timeout)])
        #expect(loser.now - lost >= .milliseconds(2 * 80 + 20))
    }

    @Test(
        "a follower postpones its election only once when another peer requests pre-votes"
    )
    func timerYields() {
        var follower = Scenario.following(1)
        follower.now = follower.node.deadline - .milliseconds(5)
        follower.receive(.preVote(6, for: 2), from: 2)
        #expect(follower.timeUntilDeadline == .milliseconds(20))
        follower.wait(.milliseconds(19))
        follower.receive(.preVote(6, for: 2), from: 2)
        #expect(follower.waitForDeadline().observations == [.preVoteStarted(6, .timeout)])
    }

    @Test(
        "the first peer in the election order abandons its pre-vote only for a candidate with a newer log",
        arguments: [false, true])
    func newerLog(isNewer: Bool) {
        var first = Scenario.requestingPreVotes(log: Log(terms: [1]))
        let last = LogPosition(term: 1, index: isNewer ? 2 : 1)
        first.receive(.preVote(6, for: 2, log: last), from: 2)
        #expect((first.node.role.follower?.preVote == nil) == isNewer)
    }

    @Test(
        "a candidate with an older log does not shorten a peer's random backoff after a lost election"
    )
    func backoffStays() {
        var loser = Scenario.campaigning(log: Log(terms: [1]), timing: Timing())
        let asked = loser.now
        loser.now = asked + .milliseconds(250)
        for peer: NodeID in [1, 2] { loser.receive(.voted(false, 5), from: peer, asked: asked) }
        let end = loser.node.deadline
        loser.receive(.preVote(6, for: 2), from: 2)
        #expect(loser.node.deadline == end)
    }

    @Test(
        "a heartbeat resets the limit on how often a follower postpones its election for another candidate"
    )
    func yieldsAgain() {
        var follower = Scenario.following(1)
        for _ in 1...2 {
            follower.now = follower.node.deadline - .milliseconds(5)
            follower.receive(.preVote(6, for: 2), from: 2)
            #expect(follower.timeUntilDeadline == .milliseconds(20))
            follower.receive(.append(5, by: 1), from: 1)
        }
    }

    @Test("a pre-vote request does not postpone an election timer that has enough time left")
    func timerStays() {
        var follower = Scenario.following(1)
        let end = follower.node.deadline
        follower.now = end - .milliseconds(20)
        follower.receive(.preVote(6, for: 2), from: 2)
        #expect(follower.node.deadline == end)
        follower.now = end - .milliseconds(5)
        follower.receive(.preVote(6, for: 2), from: 2)
        #expect(follower.timeUntilDeadline == .milliseconds(20), "it has not yielded before")
    }

    @Test(
        "after one refusal, a candidate waits only a round trip plus 100 ms for the missing votes"
    )
    func split() {
        var candidate = Scenario.campaigning(peers: [0, 1, 2, 3, 4], timing: Timing())
        let asked = candidate.now
        candidate.now = asked + .milliseconds(8)
        candidate.receive(.voted(true, 5), from: 1, asked: asked)
        candidate.receive(.voted(false, 5), from: 2, asked: asked)
        candidate.wait(.milliseconds(2 * 8 + 100 - 8 - 1))
        #expect(candidate.node.state == .candidate, "the disks of 3 and 4 may be slow")
        candidate.wait(.milliseconds(1))
        #expect(candidate.node.state == .follower)
        #expect(candidate.node.durable.term == 5, "its next try is not at once")
    }

    @Test("each lost election doubles the time that a candidate waits for silent peers")
    func splitAgain() {
        var candidate = Scenario.campaigning(peers: [0, 1, 2, 3, 4], timing: Timing())
        candidate.receive(.voted(false, 5), from: 2)
        candidate.wait(.milliseconds(100))
        candidate.campaignAgain(with: [1, 2])
        candidate.receive(.voted(false, 6), from: 2)
        candidate.wait(.milliseconds(199))
        #expect(candidate.node.state == .candidate)
        candidate.wait(.milliseconds(1))
        #expect(candidate.node.state == .follower)
    }

    @Test("if no peer refuses, a candidate keeps waiting for peers that might be saving a vote")
    func silent() {
        var candidate = Scenario.campaigning(peers: [0, 1, 2, 3, 4], timing: Timing())
        candidate.receive(.voted(true, 5), from: 1)
        candidate.wait(.milliseconds(4_999))
        #expect(candidate.node.state == .candidate)
        candidate.receive(.voted(true, 5), from: 2)
        #expect(candidate.node.isLeader)
    }

    @Test("a candidate refuses pre-votes until its own vote is saved")
    func savingVote() throws {
        var peer = Scenario.following(1)
        let timeoutNow = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 3)
        let change = try #require(peer.stepWithoutDisk(timeoutNow).saved)
        let refusal = Observation.preVoteRefused(2, 7, .alreadyVoted(for: 0))
        #expect(peer.receive(.preVote(7, for: 2), from: 2).observations == [refusal])
        _ = peer.step(.persisted(change))
        #expect(peer.receive(.preVote(7, for: 2), from: 2).observations == [])
    }
}
