import Raft
import Testing

@testable import RaftTestKit

/// "If election timeout elapses without receiving AppendEntries RPC from current leader or granting
/// vote to candidate: convert to candidate" (Figure 2, Followers).
///
/// These tests run without probes, so a follower's deadline is always its election timer.
@Suite("§5.2 The election timer is reset in three cases only")
struct ElectionTimerTests {
    static let log = Log(terms: [1, 4])

    @Test("an AppendEntries from the current leader resets the timer", arguments: [Term(5), 6])
    func heartbeat(_ term: Term) {
        var follower = Scenario.following(1, log: Self.log)
        follower.now = follower.node.deadline - .milliseconds(1)
        follower.receive(.append(term, by: 1, after: .at(2, term: 4)), from: 1)
        expectReset(follower)
    }

    @Test("an AppendEntries that fails the log check resets the timer")
    func failedHeartbeat() {
        var follower = Scenario.following(1, log: Self.log)
        follower.now = follower.node.deadline - .milliseconds(1)
        let outcome = follower.receive(.append(5, by: 1, after: .at(9, term: 5)), from: 1)
        #expect(
            outcome.messages
                == follower.reply(.appended(false, 5, conflict: Self.log.last.index.next), to: 1))
        expectReset(follower)
    }

    @Test(
        "pitfall 13: granting a vote resets the timer, even before the vote is saved",
        arguments: [Term(5), 6])
    func grantedVote(_ term: Term) {
        var follower = Scenario.waiting(log: Self.log)
        follower.now = follower.node.deadline - .milliseconds(1)
        let request = Message.vote(term, for: 1, log: .at(2, term: 4))
        follower.stepWithoutDisk(.received(request, from: 1, sequence: 3))
        expectReset(follower)
    }

    @Test("starting a pre-vote or an election resets the timer")
    func ownElection() {
        var candidate = Scenario.requestingPreVotes()
        expectElectionDeadline(candidate, in: 300...600)
        candidate = .campaigning()
        expectElectionDeadline(candidate, in: 5_000...5_000)
    }

    /// A message that must not reset the timer of a follower of leader 1 in term 5.
    ///
    /// Includes the sender and the time since the last heartbeat.
    struct NonResettingMessage: Sendable {
        let name: String
        let message: Message
        var from: NodeID = 2
        var after = Duration.milliseconds(1)
        var vote: NodeID?
    }

    static let nonResettingMessages = [
        NonResettingMessage(
            name: "a vote denied: the leader is alive",
            message: .vote(6, for: 2, log: .at(2, term: 4))),
        NonResettingMessage(
            name: "a vote denied: another has it",
            message: .vote(5, for: 2, log: .at(2, term: 4)), after: .milliseconds(300), vote: 1),
        NonResettingMessage(
            name: "a vote of a stale term", message: .vote(4, for: 2, log: .at(9, term: 4)),
            after: .milliseconds(300)),
        NonResettingMessage(name: "an AppendEntries of a stale term", message: .append(4, by: 2)),
        NonResettingMessage(
            name: "a pre-vote granted", message: .preVote(6, for: 2, log: .at(2, term: 4)),
            after: .milliseconds(300)),
        NonResettingMessage(
            name: "a pre-vote refused: the leader is alive",
            message: .preVote(6, for: 2, log: .at(2, term: 4))),
        NonResettingMessage(name: "a pre-vote of a stale term", message: .preVote(5, for: 2)),
        NonResettingMessage(name: "a higher term in a reply", message: .appended(false, 9)),
        NonResettingMessage(name: "a higher term in a probe", message: .probe(9)),
        NonResettingMessage(
            name: "a higher term, so late that any new timeout would end later",
            message: .probe(9), after: .milliseconds(300)),
        NonResettingMessage(name: "a late grant", message: .voted(true, 5)),
        NonResettingMessage(name: "a probe", message: .probe(5)),
        NonResettingMessage(
            name: "a probe's answer by a peer that does not lead", message: .probeReply(5)),
    ]

    @Test(
        "pitfall 12: refused votes, pre-votes, probes, replies and stale requests do not reset the election timer",
        arguments: nonResettingMessages)
    func notReset(_ row: NonResettingMessage) {
        var follower = Scenario.following(1, vote: row.vote, log: Self.log)
        let before = follower.node.deadline
        follower.now = min(follower.now + row.after, before - .milliseconds(1))
        follower.receive(row.message, from: row.from)
        #expect(follower.node.deadline == before, "\(row.name)")
    }

    @Test(
        "pitfall 12: a peer with an outdated log that keeps requesting votes does not delay a follower's election"
    )
    func staleCampaigner() {
        var follower = Scenario.following(1, log: Self.log)
        let deadline = follower.node.deadline
        var term = Term(6)
        while follower.now + .milliseconds(150) < deadline {
            follower.now = follower.now + .milliseconds(150)
            follower.receive(.vote(term, for: 2), from: 2)
            term = term.next
        }
        follower.waitForDeadline()
        #expect(follower.now <= deadline)
        let outcome = follower.receive(.preVoted(true, follower.node.durable.term), from: 1)
        #expect(follower.node.state == .candidate)
        #expect(outcome.messages.map(\.to) == [1, 2])
    }

    /// Expects that the timer has just restarted.
    private func expectReset(_ scenario: Scenario) {
        #expect(scenario.node.state == .follower)
        let duration = scenario.node.deadline - scenario.now
        #expect(Duration.milliseconds(300) ... .milliseconds(600) ~= duration)
    }

    /// Expects the current election to time out within this range, not on the previous timer.
    private func expectElectionDeadline(
        _ scenario: Scenario, in milliseconds: ClosedRange<Int>
    ) {
        var scenario = scenario
        let began = scenario.now
        var isOver = false
        for _ in 0..<100 where !isOver {
            isOver = !scenario.waitForDeadline().observations.isEmpty
        }
        let duration = Int((scenario.now - began).milliseconds)
        #expect(milliseconds ~= duration)
    }
}
