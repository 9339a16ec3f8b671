import Raft
import Testing

@testable import RaftTestKit

@Suite("Dissertation §3.10: the leader hands over")
struct LeadershipTransferTests {
    /// Returns a leader of term 5 whose heartbeat the `live` peers have just answered.
    private func leader(
        _ id: NodeID = 0, peers: [NodeID] = [0, 1, 2], answeredBy live: [NodeID] = [1, 2]
    ) -> Scenario {
        var leader = Scenario.leading(id, peers: peers)
        for peer in live { leader.receive(.appended(true, 5), from: peer) }
        return leader
    }

    @Test(
        "the leader gives up its lease and tells the named follower to take over",
        arguments: [NodeID(0), 3])
    func sendsTimeoutNow(_ id: NodeID) {
        var node = leader(id, peers: [id, 1, 2])
        let outcome = node.step(.transferRequested(to: 2))
        #expect(outcome.messages == node.requests(.timeoutNow(5, from: id, lease: 303), to: [2]))
        #expect(outcome.observations == [.transferStarted(to: 2, 5)])
        #expect(outcome.saved == nil)
        #expect(node.node.lease(at: node.now) == nil)
        #expect(node.node.isLeader)
    }

    @Test(
        "if no target is named, the leader hands over to the most up-to-date follower that replied recently",
        arguments: [(NodeID(1), NodeID(2)), (2, 1)])
    func mostUpToDate(_ best: NodeID, _ other: NodeID) {
        var node = Scenario.leading(log: Log(terms: [1, 2]))
        node.receive(.appended(false, 5), from: other)
        node.receive(.appended(true, 5), from: best)
        let outcome = node.step(.transferRequested(to: nil))
        #expect(outcome.observations == [.transferStarted(to: best, 5)])
    }

    @Test(
        "a leader refuses to transfer leadership to a peer that has not replied recently"
    )
    func live() {
        var node = leader(answeredBy: [1])
        for target in [NodeID(2), 7, 0] {
            let outcome = node.step(.transferRequested(to: target))
            let refusal = Observation.transferRefused(.noLiveFollower(target))
            #expect(outcome == Outcome(observations: [refusal]))
        }
        node.now = node.now + .milliseconds(300)
        let outcome = node.step(.transferRequested(to: nil))
        #expect(outcome == Outcome(observations: [.transferRefused(.noLiveFollower(nil))]))
    }

    @Test("a transfer is refused if the peer is not the leader or another transfer is in progress")
    func refused() {
        var follower = Scenario.following(1)
        let refused = follower.step(.transferRequested(to: 2))
        #expect(refused == Outcome(observations: [.transferRefused(.notLeader(1))]))
        var node = leader()
        node.step(.transferRequested(to: 2))
        let again = node.step(.transferRequested(to: 1))
        #expect(again == Outcome(observations: [.transferRefused(.underWay(to: 2))]))
    }

    @Test(
        "pitfall 30: a leader repeats an unanswered TimeoutNow every 10 ms and keeps sending heartbeats"
    )
    func repeated() {
        var node = leader(answeredBy: [2])
        let began = node.now
        var requests = node.step(.transferRequested(to: 2)).messages.count
        var heartbeats = 0
        while node.now < began + .milliseconds(290) {
            let outcome = node.waitForDeadline()
            let request = Message.timeoutNow(
                5, from: 0, lease: 303 - (node.now - began).milliseconds)
            requests += outcome.messages.count { $0.message == request && $0.to == 2 }
            heartbeats += outcome.messages.count { $0.message.brief == "append5" && $0.to == 2 }
        }
        #expect(requests == 30)
        #expect(heartbeats == 2)
    }

    @Test("pitfall 30: a leader repeats TimeoutNow after 10 ms even when probing is enabled")
    func repeatedInTime() {
        var node = Scenario.leading(timing: Timing())
        for peer: NodeID in [1, 2] { node.receive(.appended(true, 5), from: peer) }
        node.step(.transferRequested(to: 2))
        #expect(node.timeUntilDeadline == .milliseconds(10))
    }

    @Test("a leader steps down and stops sending TimeoutNow if the transfer times out")
    func failed() {
        var node = leader(answeredBy: [2])
        let began = node.now
        node.step(.transferRequested(to: 2))
        var lost: [Observation] = []
        for _ in 0..<100 where node.node.isLeader { lost += node.waitForDeadline().observations }
        #expect(lost == [.leadershipLost(5, .transferFailed(to: 2))])
        #expect(node.now - began == .milliseconds(300))
        #expect(node.waitForDeadline().messages.allSatisfy { $0.message.brief == "preVote6" })
    }

    @Test(
        "after a failed transfer, the former leader campaigns again without waiting for an election timeout"
    )
    func campaignsAgain() {
        var node = leader(answeredBy: [2])
        node.step(.transferRequested(to: 2))
        for _ in 0..<100 where node.node.isLeader { node.waitForDeadline() }
        let lost = node.now
        #expect(node.waitForDeadline().observations == [.preVoteStarted(6, .deposed)])
        #expect(node.now - lost <= .microseconds(2_500))
    }

    @Test(
        "after a failed transfer, the former leader does not campaign if it is in an election cooldown"
    )
    func cooldownAfterFailure() {
        var node = leader(answeredBy: [2])
        node.step(.electionCooldown(for: .seconds(10)))
        node.step(.transferRequested(to: 2))
        for _ in 0..<100 where node.node.isLeader { node.waitForDeadline() }
        #expect(node.waitForDeadline() == .nothing)
    }

    @Test("a leader skips a successor that ignores three TimeoutNow requests, and retries it later")
    func passedOver() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        var targets: [NodeID] = [2]
        for _ in 1...8 {
            targets += node.waitForDeadline().messages.filter { $0.message.brief == "timeoutNow5" }
                .map(\.to)
        }
        #expect(targets == [2, 2, 2, 1, 1, 1, 2, 2, 2])
    }

    @Test("a leader tries the next successor at once if TimeoutNow fails with connection refused")
    func connectionRefused() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        #expect(node.step(.connectionRefused(by: 1)) == .nothing, "peer 1 is not the target")
        let outcome = node.step(.connectionRefused(by: 2))
        #expect(outcome.messages == node.requests(.timeoutNow(5, from: 0, lease: 303), to: [1]))
        #expect(outcome.observations == [.transferStarted(to: 1, 5)])
        let taken = node.receive(.vote(6, for: 1, isLeadershipTransfer: true), from: 1)
        #expect(taken.observations.first == .leadershipLost(5, .transferred(to: 1)))
    }

    @Test(
        "a leader does not try another successor after a connection-refused error if the transfer has timed out"
    )
    func lateRefusal() {
        var node = leader()
        let began = node.now
        node.step(.transferRequested(to: 2))
        node.now = began + .milliseconds(299)
        for peer: NodeID in [1, 2] { node.receive(.appended(true, 5), from: peer) }
        node.now = began + .milliseconds(301)
        #expect(node.step(.connectionRefused(by: 2)) == .nothing)
        let outcome = node.step(.clockAdvanced)
        #expect(outcome.observations == [.leadershipLost(5, .transferFailed(to: 2))])
    }

    @Test(
        "if every successor refuses the connection, the leader paces its retries until the transfer times out"
    )
    func allRefuse() {
        var node = leader()
        let began = node.now
        var messages = node.step(.transferRequested(to: 2)).messages
        var observations: [Observation] = []
        var attempts = 0
        while node.node.isLeader, attempts < 100 {
            while attempts < 100,
                let target = messages.last(where: { $0.message.brief == "timeoutNow5" })?.to
            {
                attempts += 1
                let outcome = node.step(.connectionRefused(by: target))
                messages = outcome.messages
                observations += outcome.observations
            }
            let outcome = node.waitForDeadline()
            messages = outcome.messages
            observations += outcome.observations
        }
        #expect(node.now - began == .milliseconds(300))
        #expect((30...62).contains(attempts), "each successor gets at most one request in 10 ms")
        #expect(observations.first == .transferStarted(to: 1, 5), "each is logged once")
        guard case .leadershipLost(5, .transferFailed) = observations.last else {
            Issue.record("\(observations)")
            return
        }
        #expect(observations.count == 2)
    }

    @Test("the leader steps down at once if all successors decline")
    func nobodyCan() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        node.receive(.timeoutNowReply(5), from: 2)
        let outcome = node.receive(.timeoutNowReply(5), from: 1)
        #expect(outcome == Outcome(observations: [.leadershipLost(5, .transferFailed(to: 1))]))
    }

    @Test(
        "a leader gives a distant successor an extra round trip to answer before it tries the next follower"
    )
    func farSuccessor() {
        var node = Scenario.leading()
        let asked = node.now
        node.now = asked + .milliseconds(80)
        for peer: NodeID in [1, 2] { node.receive(.appended(true, 5), from: peer, asked: asked) }
        let began = node.now
        node.step(.transferRequested(to: 2))
        var last = Instant.zero
        while node.now < began + .milliseconds(200), last < began {
            let outcome = node.waitForDeadline()
            if outcome.messages(to: 1).contains(where: { $0.brief == "timeoutNow5" }) {
                last = node.now
            }
        }
        #expect(last - began == .milliseconds(110))
    }

    @Test("a leader prefers a successor that answered one of the last two heartbeats")
    func recent() {
        var node = leader(answeredBy: [1, 2])
        for _ in 1...2 {
            node.waitForDeadline()
            node.receive(.appended(true, 5), from: 2)
        }
        #expect(node.node.successors(at: node.now) == [2, 1])
    }

    @Test("a leader that is handing over steps down and votes for its successor when asked")
    func stepsDown() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        let outcome = node.receive(.vote(6, for: 2, isLeadershipTransfer: true), from: 2)
        #expect(outcome.messages == node.reply(.voted(true, 6), to: 2))
        #expect(
            outcome.observations == [
                .leadershipLost(5, .transferred(to: 2)), .termAdvanced(6, by: 2),
                .voteGranted(2, 6),
            ])
    }

    @Test("if a successor declines a TimeoutNow, the leader tries the next successor")
    func incapable() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        #expect(node.receive(.timeoutNowReply(5), from: 1) == .nothing, "not the successor")
        let next = node.receive(.timeoutNowReply(5), from: 2)
        #expect(next.observations == [.transferStarted(to: 1, 5)])
    }

    @Test("the leader steps down if its only possible successor declines")
    func nobodyElse() {
        var node = leader(answeredBy: [2])
        node.step(.transferRequested(to: 2))
        let outcome = node.receive(.timeoutNowReply(5), from: 2)
        #expect(outcome.observations == [.leadershipLost(5, .transferFailed(to: 2))])
    }

    @Test("a successor's reply in the next term completes the transfer")
    func acknowledged() {
        var node = leader()
        node.step(.transferRequested(to: 2))
        let outcome = node.receive(.timeoutNowReply(6), from: 2)
        #expect(
            outcome.observations == [
                .leadershipLost(5, .transferred(to: 2)), .termAdvanced(6, by: 2),
            ])
        #expect(outcome.messages.isEmpty)
        #expect(node.node.state == .follower)
        #expect(
            node.timeUntilDeadline >= .milliseconds(300), "it does not run against its successor")
    }

    @Test(
        "TimeoutNow tells the successor how long a client may still rely on the old leader's lease")
    func leaseInUse() {
        var peer = Scenario.leading()
        peer.now = peer.now + .seconds(1)
        peer.receive(.appended(true, 5), from: 1)
        peer.report(.leaseUsage(.until(peer.now + .milliseconds(70))))
        let request = TimeoutNow(term: 5, leader: 0, lease: .milliseconds(70))
        #expect(peer.step(.transferRequested(to: 1)).messages(to: 1) == [.timeoutNow(request)])
    }
}
