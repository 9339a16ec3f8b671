import Raft
import Testing

@testable import RaftTestKit

/// "The leader would use the normal heartbeat mechanism to maintain a lease" (dissertation §6.4.1).
@Suite("Dissertation §6.4.1: a lease starts when a heartbeat that a majority answers is sent")
struct LeaseTests {
    /// Returns the lease time that is left the given number of milliseconds after a round of
    /// heartbeats was sent.
    ///
    /// A lease lasts the minimum election timeout minus 1 % for clock drift.
    private func lease(sent milliseconds: Int) -> Duration { .milliseconds(297 - milliseconds) }

    /// Returns a leader that has sent `rounds` rounds of heartbeats, 102 ms apart, of which the
    /// last is still unanswered.
    private func leader(
        peers: [NodeID] = [0, 1, 2], rounds: Int = 3, answeredBy live: [NodeID] = [1, 2]
    ) -> Scenario {
        var leader = Scenario.leading(0, peers: peers)
        for _ in 0..<rounds {
            for peer in live { leader.receive(.appended(true, 5), from: peer) }
            leader.waitForDeadline()
        }
        return leader
    }

    @Test("a lease begins 303 ms after the election, when every earlier lease has expired")
    func begins() {
        var node = leader(rounds: 2)
        node.receive(.appended(true, 5), from: 1)
        let elected = node.now - .milliseconds(204)
        #expect(node.node.lease(at: elected + .microseconds(302_999)) == nil)
        #expect(node.node.lease(at: elected + .milliseconds(303)) == lease(sent: 99))
    }

    @Test("a lease is measured from when the heartbeat was sent, however late the reply is")
    func fromSending() {
        var node = leader()
        let round = node.now
        node.now = round + .milliseconds(50)
        node.receive(.appended(true, 5), from: 1, asked: round)
        #expect(node.node.lease(at: node.now) == lease(sent: 50))
        #expect(node.node.lease(at: round + .microseconds(296_999)) == .microseconds(1))
        #expect(node.node.lease(at: round + .milliseconds(297)) == nil)
    }

    @Test("a reply to an older heartbeat does not extend the lease")
    func lateAnswer() {
        var node = leader()
        let older = node.now
        node.waitForDeadline()
        node.receive(.appended(true, 5), from: 1)
        node.receive(.appended(true, 5), from: 2, asked: older)
        #expect(node.node.lease(at: node.now) == lease(sent: 0))
    }

    @Test("an out-of-order reply does not shorten the lease")
    func reordered() {
        var node = leader()
        let older = node.now
        node.waitForDeadline()
        node.receive(.appended(true, 5), from: 1)
        node.receive(.appended(true, 5), from: 1, asked: older)
        #expect(node.node.lease(at: node.now) == lease(sent: 0))
    }

    @Test("a leader of five peers needs replies from two followers to renew its lease")
    func majority() {
        var node = leader(peers: [0, 1, 2, 3, 4], answeredBy: [1, 2])
        node.receive(.appended(true, 5), from: 4)
        #expect(node.node.lease(at: node.now) == lease(sent: 102), "since the round before")
        node.receive(.appended(true, 5), from: 3)
        #expect(node.node.lease(at: node.now) == lease(sent: 0))
    }

    @Test("a leader has no lease without an acknowledgement in its term")
    func noAnswer() {
        var node = leader(answeredBy: [])
        node.receive(.appended(true, 4), from: 1)
        node.receive(.probeReply(5), from: 1)
        #expect(node.node.lease(at: node.now) == nil)
    }

    @Test("a lease ends when the leader steps down or begins a transfer")
    func ends() {
        for isLeadershipTransfer in [true, false] {
            var node = leader()
            node.receive(.appended(true, 5), from: 1)
            #expect(node.node.lease(at: node.now) != nil)
            if isLeadershipTransfer {
                node.step(.transferRequested(to: 1))
            } else {
                node.receive(.appended(false, 6), from: 2)
            }
            #expect(node.node.lease(at: node.now) == nil)
        }
    }

    @Test("TimeoutNow tells the successor how long it must wait before it may claim a lease")
    func transfer() {
        var early = leader(rounds: 1)
        let before = early.step(.transferRequested(to: 1))
        #expect(before.messages(to: 1) == [.timeoutNow(5, from: 0, lease: 201)])
        var late = leader(rounds: 3)
        let after = late.step(.transferRequested(to: 1))
        #expect(after.messages(to: 1) == [.timeoutNow(5, from: 0, isLeaseFree: true)])
    }

    @Test(
        "a successor claims a lease at once only if TimeoutNow says that no earlier lease remains",
        arguments: [true, false])
    func successor(_ isLeaseFree: Bool) {
        var node = Scenario.following(1)
        node.receive(.timeoutNow(5, from: 1, isLeaseFree: isLeaseFree), from: 1)
        node.receive(.voted(true, 6), from: 2)
        node.receive(.appended(true, 6), from: 2)
        #expect(node.node.lease(at: node.now) == (isLeaseFree ? lease(sent: 0) : nil))
        #expect(node.node.lease(at: node.now + .milliseconds(303)) == nil)
    }

    /// Returns the leader's observations over `rounds` rounds of heartbeats, if a majority takes
    /// `roundTrip` to reply.
    private func leaderObservations(
        roundTrip: Duration, rounds: Int = 20, notice: Duration = .zero
    ) -> [Observation] {
        var timing = Timing.withoutProbes
        timing.leaseNotice = notice
        var node = Scenario.leading(timing: timing)
        var sent: [Instant] = []
        var observations: [Observation] = []
        for _ in 0..<rounds {
            if node.waitForDeadline().messages.contains(where: { $0.message.brief == "append5" }) {
                sent.append(node.now)
            }
            for round in sent where round + roundTrip <= node.now + .milliseconds(101) {
                let now = node.now
                node.now = max(now, round + roundTrip)
                observations += node.receive(.appended(true, 5), from: 1, asked: round).observations
                sent.removeAll { $0 == round }
            }
        }
        return observations
    }

    @Test(
        "a leader warns once if its followers reply too slowly to keep its lease from lapsing"
    )
    func outOfReach() {
        #expect(leaderObservations(roundTrip: .milliseconds(190)) == [])
        #expect(
            leaderObservations(roundTrip: .milliseconds(250))
                == [
                    .leaseOutOfReach(
                        roundTrip: .milliseconds(250),
                        timeoutToConfigure: .milliseconds(1_050) ... .milliseconds(2_100))
                ])
        #expect(leaderObservations(roundTrip: .milliseconds(400)).count == 1)
        #expect(
            leaderObservations(roundTrip: .milliseconds(400), rounds: 9) == [],
            "a few late rounds are not reported")
        let late = leaderObservations(roundTrip: .milliseconds(190), notice: .milliseconds(60))
        #expect(late.count == 1, "too late for a service that needs time to stop")
    }

    @Test("only a leader has a lease")
    func others() {
        for scenario in [Scenario.following(1), .campaigning(), .requestingPreVotes(), .waiting()] {
            #expect(scenario.node.lease(at: scenario.now) == nil)
        }
    }

    @Test("a successor waits out the remaining lease time that TimeoutNow reports")
    func waitsOutReportedLease() {
        for (reported, wait) in [(100, 102), (0, 0), (9_000, 303)] as [(Int64, UInt64)] {
            var node = Scenario.following(1)
            let request = TimeoutNow(
                term: Term(5), leader: NodeID(1), lease: .milliseconds(reported))
            node.receive(.timeoutNow(request), from: 1)
            node.receive(.voted(true, 6), from: 2)
            let free = node.now + .milliseconds(Int64(wait))
            #expect(node.node.leaseFreeFrom == free, "reported \(reported) ms")
        }
    }

    @Test("a peer lists possible successors only while it leads and no transfer is in progress")
    func successors() {
        var node = leader(rounds: 1)
        #expect(node.node.successors(at: node.now).first == NodeID(1))
        node.step(.transferRequested(to: 1))
        #expect(node.node.successors(at: node.now) == [])
        let follower = Scenario.following(1)
        #expect(follower.node.successors(at: follower.now) == [])
    }
}
