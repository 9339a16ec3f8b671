import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer that is unwilling to lead says so, and no leader hands over to it")
struct WillingnessTests {
    /// Returns a leader of term 5 whose heartbeat all followers have just answered, some of them as
    /// unwilling to lead.
    private func leader(
        peers: [NodeID] = [0, 1, 2], unwilling: [NodeID] = [], log: Log = Log()
    ) -> Scenario {
        var leader = Scenario.leading(0, peers: peers, log: log)
        for peer in peers.dropFirst() {
            leader.receive(.appended(true, 5, isWilling: !unwilling.contains(peer)), from: peer)
        }
        return leader
    }

    private func answer(_ node: inout Scenario) -> Message? {
        node.receive(.append(5, by: 1), from: 1).messages(to: 1).last
    }

    @Test(
        "a drained follower tells the leader in its heartbeat replies that it is unwilling to lead")
    func drained() {
        var node = Scenario.following(1)
        #expect(answer(&node) == .appended(true, 5))
        node.step(.willingness(false))
        #expect(answer(&node) == .appended(true, 5, isWilling: false))
        #expect(node.node.isDrained)
        node.step(.willingness(true))
        #expect(answer(&node) == .appended(true, 5))
    }

    @Test("a follower reports that it is unwilling to lead during its election cooldown")
    func cooldown() {
        var node = Scenario.following(1)
        node.step(.electionCooldown(for: .seconds(10)))
        #expect(answer(&node) == .appended(true, 5, isWilling: false))
        node.now = node.now + .seconds(10)
        #expect(answer(&node) == .appended(true, 5))
    }

    @Test(
        "a follower reports that it is unwilling to lead if it might have lost acknowledged entries"
    )
    func behind() {
        let state = DurableState(
            term: 5, vote: nil, votingRights: VotingRights(floor: 4, log: .at(1, term: 1)))
        var node = Scenario(restoring: state)
        #expect(answer(&node) == .appended(true, 5, isWilling: false))
    }

    @Test(
        "a drained follower neither requests pre-votes nor starts an election when its leader falls silent"
    )
    func neverCampaigns() {
        var node = Scenario.following(1, timing: Timing())
        node.step(.willingness(false))
        let end = node.now + .seconds(10)
        var messages: [Message] = []
        while node.now < end { messages += node.waitForDeadline().messages.map(\.message) }
        #expect(messages.allSatisfy { $0 == .probe(5) || $0 == .probe(5, isLeaderLate: true) })
        node.step(.willingness(true))
        #expect(!node.waitForDeadline().messages.isEmpty)
    }

    @Test("a drained peer still votes")
    func votes() {
        var node = Scenario.waiting()
        node.step(.willingness(false))
        let outcome = node.receive(.vote(6, for: 1), from: 1)
        #expect(outcome.messages == node.reply(.voted(true, 6), to: 1))
    }

    @Test("a drained peer declines a hand-over at once")
    func declinesTimeoutNow() {
        var node = Scenario.following(1)
        node.step(.willingness(false))
        let outcome = node.receive(.timeoutNow(5, from: 1), from: 1)
        #expect(outcome == Outcome(messages: node.reply(.timeoutNowReply(5), to: 1)))
    }

    @Test(
        "a peer abandons its pre-vote or election when it is drained or enters an election cooldown",
        arguments: [true, false])
    func takenBack(_ isDrained: Bool) {
        let event = isDrained ? Event.willingness(false) : .electionCooldown(for: .seconds(5))
        var asking = Scenario.requestingPreVotes()
        #expect(asking.step(event) == .nothing)
        asking.receive(.preVoted(true, 4), from: 1)
        #expect(asking.node.state == .follower)
        var candidate = Scenario.campaigning()
        #expect(candidate.step(event).observations == [.electionLost(5)])
        candidate.receive(.voted(true, 5), from: 1)
        #expect(candidate.node.state == .follower)
    }

    @Test(
        "a leader hands over to a willing follower even if an unwilling follower has a longer log")
    func bestOfTheWilling() {
        var node = Scenario.leading(log: Log(terms: [1]))
        node.receive(.appended(true, 5, isWilling: false), from: 1)
        node.receive(.appended(false, 5), from: 2)
        #expect(node.node.successors(at: node.now) == [2])
        let outcome = node.step(.transferRequested(to: nil))
        #expect(outcome.observations == [.transferStarted(to: 2, 5)])
    }

    @Test(
        "a leader judges a follower's willingness by its newest reply, even if replies arrive out of order"
    )
    func newest() {
        var node = leader()
        let older = node.now
        node.waitForDeadline()
        node.receive(.appended(true, 5, isWilling: false), from: 1)
        node.receive(.appended(true, 5), from: 1, asked: older)
        #expect(node.node.successors(at: node.now) == [2])
        node.waitForDeadline()
        node.receive(.appended(true, 5), from: 1)
        #expect(node.node.successors(at: node.now) == [1, 2])
    }

    @Test("if no follower is willing, the leader refuses the transfer and keeps leading")
    func nobody() {
        var node = leader(unwilling: [1, 2])
        #expect(node.node.transferRefusal(to: nil, at: node.now) == .unwilling(nil))
        let outcome = node.step(.transferRequested(to: nil))
        #expect(outcome == Outcome(observations: [.transferRefused(.unwilling(nil))]))
        let named = node.step(.transferRequested(to: 2))
        #expect(named == Outcome(observations: [.transferRefused(.unwilling(2))]))
        #expect(node.node.isLeader)
        node.waitForDeadline()
        #expect(!node.waitForDeadline().messages.isEmpty, "it goes on sending heartbeats")
    }

    @Test("a drained leader keeps leading until a successor is willing")
    func drainedLeader() {
        var node = leader(unwilling: [1, 2])
        #expect(node.node.preferredSuccession(at: node.now, isPreempting: false) == nil)
        #expect(node.step(.willingness(false)) == .nothing)
        #expect(node.node.isLeader)
        #expect(node.node.preferredSuccession(at: node.now, isPreempting: false) == nil)
        node.waitForDeadline()
        node.receive(.appended(true, 5), from: 2)
        #expect(node.node.preferredSuccession(at: node.now, isPreempting: false)?.successor == 2)
        node.step(.transferRequested(to: 2))
        #expect(node.node.preferredSuccession(at: node.now, isPreempting: false) == nil)
    }

    @Test("a drained peer still grants pre-votes")
    func allDrained() {
        var node = Scenario.following(1)
        node.step(.willingness(false))
        node.now = node.now + .seconds(1)
        let outcome = node.receive(.preVote(6, for: 2), from: 2)
        #expect(outcome.messages == node.reply(.preVoted(true, 5), to: 2))
    }
}
