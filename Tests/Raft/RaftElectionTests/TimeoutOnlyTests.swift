import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("Without the fast failover, the random timeouts decide who starts an election")
struct TimeoutOnlyTests {
    @Test("a follower waits for its timeout although the leader's port is closed, and remembers it")
    func lostLeader() {
        var timeouts = Set<Duration>()
        for seed in UInt64(1)...20 {
            var peer = Scenario.following(1, timing: .timeoutOnly, seed: seed)
            let lastHeartbeat = peer.now
            #expect(peer.step(.connectionRefused(by: 1)) == .nothing)
            #expect(peer.waitForDeadline().observations == [.preVoteStarted(6, .timeout)])
            let timeout = peer.now - lastHeartbeat
            #expect(Timing.timeoutOnly.electionTimeout.contains(timeout))
            peer.receive(.preVoted(true, 5), from: 2)
            #expect(peer.node.expiredElectionTimeout == timeout)
            timeouts.insert(timeout)
        }
        #expect(timeouts.count == 20)
    }

    @Test("the first election of a new cluster waits for a timeout too")
    func firstElection() {
        var peer = Scenario(restoring: .empty, timing: .timeoutOnly)
        peer.step(.clockAdvanced)
        for other: NodeID in [1, 2] { peer.receive(.probeReply(0, isEmpty: true), from: other) }
        #expect(peer.waitForDeadline().observations == [.preVoteStarted(1, .timeout)])
        #expect(Timing.timeoutOnly.electionTimeout.contains(peer.now - Scenario.start))
    }

    @Test("the election after a split vote follows a backoff, and so names no timeout")
    func splitVote() {
        var peer = Scenario.campaigning(timing: .timeoutOnly)
        #expect(peer.node.expiredElectionTimeout != nil)
        for other: NodeID in [1, 2] { peer.receive(.voted(false, 5), from: other) }
        peer.waitForDeadline()
        peer.receive(.preVoted(true, 5), from: 1)
        #expect(peer.node.state == .candidate)
        #expect(peer.node.expiredElectionTimeout == nil)
    }
}
