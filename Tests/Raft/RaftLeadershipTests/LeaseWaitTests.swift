import Raft
import Testing

@testable import RaftTestKit

/// A new leader's wait for earlier leases starts when one of its voters last acknowledged an
/// earlier leader, not when the new leader wins.
@Suite("A vote reports the time left on any lease that the voter supported")
struct LeaseWaitTests {
    /// Requests a vote from `voter`, and returns the remaining lease time that it reports with the
    /// vote.
    private func leaseReported(by voter: inout Scenario, in term: Term = 6) -> Duration? {
        let outcome = voter.receive(.vote(term, for: 2, isLeadershipTransfer: true), from: 2)
        #expect(outcome.messages.last?.message == .voted(true, term))
        return voter.reportedLease
    }

    @Test(
        "a voter assumes that each of its replies, even a rejection, renewed the leader's lease for 300 ms"
    )
    func acknowledged() {
        for isFitting in [true, false] {
            var voter = Scenario.following(1)
            voter.now = voter.now + .seconds(1)
            let previous = isFitting ? LogPosition.zero : .at(3, term: 3)
            voter.receive(.append(5, by: 1, after: previous), from: 1)
            voter.now = voter.now + .milliseconds(80)
            #expect(leaseReported(by: &voter) == .milliseconds(220))
        }
    }

    @Test("the remaining lease time that a voter reports counts down to zero")
    func silent() {
        var voter = Scenario.following(1)
        voter.now = voter.now + .milliseconds(299)
        #expect(leaseReported(by: &voter) == .milliseconds(1))
        voter.now = voter.now + .milliseconds(1)
        #expect(leaseReported(by: &voter) == .zero)
    }

    @Test("a restarted voter assumes that it renewed a leader's lease just before the restart")
    func restarted() {
        var voter = Scenario(restoring: .remembering(5))
        voter.now = voter.now + .milliseconds(120)
        #expect(leaseReported(by: &voter) == .milliseconds(180))
    }

    @Test("a voter in a new cluster reports no remaining lease until it has acknowledged a leader")
    func bootstrapping() {
        var voter = Scenario(restoring: .empty)
        voter.receive(.probeReply(0, isEmpty: true), from: 1)
        #expect(leaseReported(by: &voter, in: 1) == .zero)
        voter.receive(.append(1, by: 2), from: 2)
        #expect(leaseReported(by: &voter, in: 2) == .milliseconds(300))
    }

    @Test("a voter with a new disk assumes that a leader's lease may still be running")
    func newDisk() {
        var voter = Scenario(restoring: .empty)
        for peer: NodeID in [1, 2] { voter.receive(.probeReply(5), from: peer) }
        voter.now = voter.now + .milliseconds(100)
        #expect(leaseReported(by: &voter) == .milliseconds(200))
    }

    @Test("a leader that steps down to vote reports that its lease may last another 300 ms")
    func formerLeader() {
        var voter = Scenario.leading()
        voter.receive(.appended(true, 5), from: 1)
        voter.now = voter.now + .milliseconds(90)
        #expect(leaseReported(by: &voter) == .milliseconds(300))
    }

    @Test("a voter reports no lease time when it refuses a vote or grants a pre-vote")
    func refused() {
        var voter = Scenario.waiting(vote: 1)
        let no = voter.receive(.vote(5, for: 2), from: 2)
        #expect(no.messages == voter.reply(.voted(false, 5), to: 2))
        #expect(voter.reportedLease == nil)
        let perhaps = voter.receive(.preVote(6, for: 2), from: 2)
        #expect(perhaps.messages == voter.reply(.preVoted(true, 5), to: 2))
        #expect(voter.reportedLease == nil)
    }

    /// Returns a candidate in term 5 among five peers, 300 ms after its last possible
    /// acknowledgement.
    private func candidate() -> Scenario { .campaigning(peers: [0, 1, 2, 3, 4]) }

    private func leaseWait(_ votes: [(NodeID, Duration?)]) -> Duration? {
        var node = candidate()
        for (voter, lease) in votes { node.receive(.voted(true, 5, lease: lease), from: voter) }
        #expect(node.node.isLeader)
        return node.node.leaseFreeFrom.map { $0 - node.now }
    }

    @Test(
        "a new leader waits out the longest lease that its voters report, plus 2 % for clock drift")
    func longest() {
        #expect(leaseWait([(1, .milliseconds(200)), (2, .milliseconds(50))]) == .milliseconds(204))
        #expect(leaseWait([(1, .milliseconds(50)), (2, .milliseconds(200))]) == .milliseconds(204))
        #expect(leaseWait([(1, .zero), (2, .zero)]) == .zero)
    }

    @Test(
        "a new leader assumes the longest possible old lease if a voter's lease report is missing or too large"
    )
    func missingOrExcessive() {
        #expect(leaseWait([(1, .zero), (2, nil)]) == .milliseconds(303))
        #expect(leaseWait([(1, .seconds(9)), (2, .zero)]) == .milliseconds(303))
    }

    @Test(
        "a candidate counts the old leader's remaining lease from the arrival of the vote that reports it"
    )
    func slowVote() {
        var node = candidate()
        let asked = node.now
        node.receive(.voted(true, 5, lease: .milliseconds(200)), from: 1)
        node.now = asked + .milliseconds(40)
        node.receive(.voted(true, 5, lease: .milliseconds(100)), from: 2, asked: asked)
        #expect(node.node.leaseFreeFrom == node.now + .milliseconds(164))
        #expect(node.node.isLeader)

        node = candidate()
        let sent = node.now
        node.now = sent + .milliseconds(40)
        for peer: NodeID in [1, 2] {
            node.receive(.voted(true, 5, lease: .milliseconds(100)), from: peer, asked: sent)
        }
        #expect(node.node.leaseFreeFrom == node.now + .milliseconds(102))
    }

    @Test(
        "a new leader waits out the old leader's lease even if only its own acknowledgement renewed that lease"
    )
    func own() {
        var node = Scenario.following(1, timing: Timing())
        node.receive(.timeoutNow(5, from: 1), from: 1)
        node.receive(.voted(true, 6, lease: .zero), from: 2)
        #expect(node.node.leaseFreeFrom == node.now + .milliseconds(303))
    }

    @Test(
        "a successor that knows the old leader released its lease passes that on when it votes"
    )
    func failedSuccessor() {
        var voter = Scenario.following(1)
        voter.receive(.timeoutNow(5, from: 1, isLeaseFree: true), from: 1)
        #expect(leaseReported(by: &voter, in: 7) == .zero)
    }

    @Test(
        "the first leader of a new cluster has a lease as soon as a majority answers its heartbeat")
    func firstLeader() {
        var node = Scenario(restoring: .empty)
        for peer: NodeID in [1, 2] { node.receive(.probeReply(0, isEmpty: true), from: peer) }
        while node.node.state == .follower {
            node.waitForDeadline()
            node.receive(.preVoted(true, 0), from: 1)
        }
        node.receive(.voted(true, 1, lease: .zero), from: 1)
        #expect(node.node.lease(at: node.now) == nil)
        node.receive(.appended(true, 1), from: 1)
        #expect(node.node.lease(at: node.now) == .milliseconds(297))
    }
}
