import Raft
import Testing

@testable import RaftTestKit

@Suite("Priorities decide which peer campaigns first, which takes over, and which never leads")
struct PriorityTests {
    /// Returns a leader whose heartbeats the `live` peers have answered for `duration`.
    private func leading(
        _ priorities: [NodeID: Int], for duration: Duration = .zero,
        answeredBy live: [NodeID] = [1, 2],
        log: Log = Log()
    ) -> Scenario {
        var node = Scenario.leading(priorities: priorities, log: log)
        lead(&node, for: duration, live)
        return node
    }

    private func lead(_ node: inout Scenario, for duration: Duration, _ live: [NodeID]) {
        let end = node.now + duration
        repeat {
            for peer in live { node.receive(.appended(true, 5), from: peer) }
            node.waitForDeadline()
        } while node.now < end
        for peer in live { node.receive(.appended(true, 5), from: peer) }
    }

    private func preemptingPeer(_ node: Scenario) -> NodeID? {
        node.node.preferredSuccession(at: node.now, isPreempting: true)?.successor
    }

    @Test("a peer's priority defaults to 1, and an unknown peer's is 0")
    func configured() {
        let membership = Membership([3, 0, 2], priorities: [3: 100, 2: 0])
        #expect([0, 2, 3, 9].map { membership.priority(of: $0) } == [1, 0, 100, 0])
        #expect(Membership([1, 2]) == Membership([2, 1], priorities: [1: 1]))
    }

    /// Returns the peer's election slot, which is the delay from suspecting the leader to
    /// requesting pre-votes, in units of 10 ms.
    private func electionSlot(_ id: NodeID, _ priorities: [NodeID: Int], leader: NodeID = 0)
        -> Int64
    {
        var node = Scenario.following(
            leader, id, peers: [0, 1, 2, 3], priorities: priorities, timing: Timing())
        node.step(.connectionRefused(by: leader))
        let suspected = node.now
        while true {
            let outcome = node.waitForDeadline()
            if outcome.observations.contains(.preVoteStarted(6, .refused)) { break }
        }
        return (node.now - suspected).milliseconds / 10
    }

    @Test(
        "among the peers that suspect the leader, the peer with the highest priority campaigns first"
    )
    func order() {
        #expect([1, 2, 3].map { electionSlot($0, [:]) } == [0, 1, 2])
        #expect([1, 2, 3].map { electionSlot($0, [3: 9]) } == [1, 2, 0])
        #expect([1, 2, 3].map { electionSlot($0, [2: 5, 3: 9]) } == [2, 1, 0])
        #expect(
            [1, 2, 3].map { electionSlot($0, [0: 9]) } == [0, 1, 2], "nobody waits for the leader")
        #expect([2, 3].map { electionSlot($0, [1: 0]) } == [0, 1], "nor for a witness")
    }

    @Test(
        "if two peers request pre-votes at once, the one with lower priority yields",
        arguments: [1, 9])
    func yields(_ priority: Int) {
        var node = Scenario.following(0, 1, peers: [0, 1, 2], priorities: [2: priority])
        node.waitForDeadline()
        let asked = node.receive(.preVote(6, for: 2), from: 2)
        #expect(asked.messages == node.reply(.preVoted(true, 5), to: 2))
        node.receive(.preVoted(true, 5), from: 2)
        #expect(node.node.state == (priority == 1 ? .candidate : .follower))
    }

    @Test(
        "a witness (priority 0) neither campaigns when it suspects the leader nor accepts a hand-over"
    )
    func witness() {
        var node = Scenario.following(0, 1, priorities: [1: 0], timing: Timing())
        node.step(.connectionRefused(by: 0))
        let end = node.now + .seconds(10)
        var messages: [Message] = []
        while node.now < end { messages += node.waitForDeadline().messages.map(\.message) }
        #expect(messages.allSatisfy { $0 == .probe(5) })
        let declined = node.receive(.timeoutNow(5, from: 0), from: 0)
        #expect(declined.messages == node.reply(.timeoutNowReply(5), to: 0))
        #expect(node.node.state == .follower)
    }

    @Test("a witness (priority 0) votes, and tells the leader that it is unwilling to lead")
    func witnessVotes() {
        var node = Scenario.following(0, 1, priorities: [1: 0])
        let heard = node.receive(.append(5, by: 0), from: 0)
        #expect(heard.messages == node.reply(.appended(true, 5, isWilling: false), to: 0))
        node.now = node.now + .seconds(1)
        let outcome = node.receive(.vote(6, for: 2), from: 2)
        #expect(outcome.messages == node.reply(.voted(true, 6), to: 2))
    }

    @Test("a witness (priority 0) does not campaign even if it is the only peer")
    func onlyWitnesses() {
        var alone = Scenario(0, peers: [0], priorities: [0: 0])
        for _ in 0..<100 { #expect(alone.waitForDeadline() == .nothing) }
    }

    @Test(
        "a leader prefers the successor with the highest priority, and never hands over to a witness (priority 0)"
    )
    func successor() {
        var node = leading([2: 2])
        #expect(node.node.successors(at: node.now) == [2, 1])
        node = leading([1: 0])
        #expect(node.node.successors(at: node.now) == [2])
        #expect(node.node.transferRefusal(to: 1, at: node.now) == .unwilling(1))
    }

    @Test(
        "a leader prefers a successor with an up-to-date log over a successor with a higher priority"
    )
    func logFirst() {
        var node = Scenario.leading(priorities: [2: 100], log: Log(terms: [1]))
        node.receive(.appended(true, 5), from: 1)
        node.receive(.appended(false, 5), from: 2)
        #expect(node.node.successors(at: node.now) == [1, 2])
    }

    @Test(
        "when a leader ranks successors, answering recent heartbeats counts for more than priority"
    )
    func recentFirst() {
        var node = leading([2: 100])
        lead(&node, for: .milliseconds(200), [1])
        #expect(node.node.successors(at: node.now) == [1, 2])
    }

    @Test("a peer with higher priority preempts the leader after 30 s of contact")
    func preempts() {
        var node = leading([2: 5], for: .seconds(29))
        #expect(preemptingPeer(node) == nil)
        lead(&node, for: .seconds(1), [1, 2])
        #expect(preemptingPeer(node) == 2)
        #expect(node.node.preferredSuccession(at: node.now, isPreempting: false) == nil)
    }

    @Test("a witness or a peer with equal or lower priority never preempts the leader")
    func noReason() {
        for priorities: [NodeID: Int] in [[:], [0: 5, 1: 4], [1: 0, 2: 0]] {
            #expect(preemptingPeer(leading(priorities, for: .seconds(31))) == nil)
        }
    }

    @Test(
        "a higher-priority follower that falls silent must be back for 30 s before it preempts the leader"
    )
    func silenceRestartsWait() {
        var node = leading([2: 5], for: .seconds(20))
        lead(&node, for: .milliseconds(400), [1])
        lead(&node, for: .seconds(20), [1, 2])
        #expect(preemptingPeer(node) == nil)
        lead(&node, for: .seconds(11), [1, 2])
        #expect(preemptingPeer(node) == 2)
        lead(&node, for: .milliseconds(400), [1])
        #expect(preemptingPeer(node) == nil, "it is not heard now")
    }

    @Test(
        "one lost heartbeat does not delay a higher-priority follower's takeover from the leader"
    )
    func lost() {
        var node = leading([2: 5], for: .seconds(20))
        lead(&node, for: .milliseconds(100), [1])
        lead(&node, for: .seconds(11), [1, 2])
        #expect(preemptingPeer(node) == 2)
    }

    @Test(
        "a higher-priority follower preempts the leader only after it has been willing to lead for 30 s"
    )
    func resigned() {
        var node = leading([2: 5], for: .seconds(29))
        node.receive(.appended(true, 5, isWilling: false), from: 2)
        lead(&node, for: .seconds(29), [1, 2])
        #expect(preemptingPeer(node) == nil)
        lead(&node, for: .seconds(2), [1, 2])
        #expect(preemptingPeer(node) == 2)
    }

    @Test("a higher-priority follower that lacks an entry does not preempt the leader")
    func behind() {
        var node = Scenario.leading(priorities: [2: 5], log: Log(terms: [1]))
        for _ in 0..<400 {
            node.receive(.appended(true, 5), from: 1)
            node.receive(.appended(false, 5), from: 2)
            node.waitForDeadline()
        }
        node.receive(.appended(false, 5), from: 2)
        #expect(node.node.successors(at: node.now) == [1, 2])
        #expect(preemptingPeer(node) == nil)
    }
}
