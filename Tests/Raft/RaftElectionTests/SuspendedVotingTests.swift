import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer does not vote if its configuration might be stale or its disk was rolled back")
struct SuspendedVotingTests {
    /// Returns one of five peers, in term 5, that has stopped voting because it remembers other
    /// members than its cluster file lists.
    private func peerWithMismatch(_ state: DurableState = .remembering(5, vote: 2)) -> Scenario {
        var peer = Scenario(peers: [0, 1, 2, 3, 4], restoring: state)
        peer.suspendVoting()
        peer.now = peer.now + .seconds(1)
        return peer
    }

    @Test(
        "a peer whose member list may be outdated neither votes nor campaigns"
    )
    func waits() {
        var peer = peerWithMismatch()
        #expect(!peer.node.mayVote)
        let vote = peer.receive(.vote(6, for: 1), from: 1)
        #expect(vote.observations.last == .voteRefused(1, 6, .noVotingRights))
        #expect(vote.messages == peer.reply(.voted(false, 6), to: 1))
        var observations: [Observation] = []
        for _ in 0..<50 { observations += peer.waitForDeadline().observations }
        #expect(observations == [.votingRightsAwaited([1, 2, 3, 4])])
    }

    @Test("a peer whose member list may be outdated votes again after a heartbeat from a leader")
    func hearsLeader() {
        var peer = peerWithMismatch()
        let heartbeat = peer.receive(.append(6, by: 1), from: 1)
        #expect(heartbeat.messages.last?.message == .appended(true, 6))
        #expect(peer.node.mayVote)
        peer.now = peer.now + .seconds(1)
        #expect(
            peer.receive(.vote(7, for: 2), from: 2).messages == peer.reply(.voted(true, 7), to: 2))
    }

    @Test(
        "a follower that has lost entries is not relied on for the next election until it has them back"
    )
    func demandsEntries() {
        let entry = LogEntry(term: 5, index: LogIndex(1), command: [1])
        let rights = VotingRights(floor: 5, log: entry.position)
        var peer = Scenario(restoring: DurableState(term: 5, vote: nil, votingRights: rights))
        #expect(peer.node.hasFullVote, "without a leader, it votes for any peer that has them")
        peer.receive(.append(5, by: 1), from: 1)
        #expect(!peer.node.hasFullVote)
        let request = AppendEntries(
            term: 5, leader: 1, previous: .zero, entries: [entry], commit: .zero)
        peer.receive(.appendEntries(request), from: 1)
        #expect(peer.node.hasFullVote)
    }

    @Test(
        "a peer whose member list may be outdated votes again after a leader replies to its probe")
    func hearsProbedLeader() {
        var peer = peerWithMismatch()
        peer.receive(.probeReply(6, isLeader: true), from: 1)
        #expect(peer.node.mayVote)
    }

    @Test(
        "a peer whose member list may be outdated does not resume voting after a heartbeat from an earlier term"
    )
    func oldLeader() {
        var peer = peerWithMismatch()
        peer.receive(.append(4, by: 1), from: 1)
        #expect(!peer.node.mayVote)
    }

    @Test(
        "a peer whose member list may be outdated votes again once all other peers have replied"
    )
    func everybodyAnswers() {
        var peer = peerWithMismatch()
        for other: NodeID in [1, 2, 3] { peer.receive(.probeReply(5), from: other) }
        #expect(!peer.node.mayVote)
        let last = peer.receive(.probeReply(8, log: .at(2, term: 7)), from: 4)
        #expect(last.observations.first == .votingRightsRecovered(above: 8))
        let votingRights = VotingRights(floor: 8, log: .at(2, term: 7))
        #expect(peer.disk == DurableState(term: 8, vote: nil, votingRights: votingRights))
        peer.now = peer.now + .seconds(1)
        #expect(
            peer.receive(.vote(9, for: 1), from: 1).observations.last
                == .voteRefused(1, 9, .logBehind(.at(2, term: 7))))
    }

    @Test(
        "a peer does not vote until it hears from a leader if the members removed from its list could form a majority"
    )
    func outvoted() {
        var peer = Scenario(restoring: .remembering(5))
        peer.suspendVoting(.resolvedByLeader)
        for other in peer.node.others { peer.receive(.probeReply(5), from: other) }
        #expect(!peer.node.mayVote)
        peer.receive(.append(5, by: 1), from: 1)
        #expect(peer.node.mayVote)
    }

    @Test(
        "a peer that has become the only member of its cluster leads only after the operator confirms the change"
    )
    func alone() {
        var peer = Scenario(peers: [0], restoring: .remembering(5))
        peer.suspendVoting(.resolvedByLeader)
        for _ in 0..<20 { #expect(peer.waitForDeadline() == .nothing) }
        peer.step(.firstRunVouched)
        #expect(
            peer.waitForDeadline().observations.last == .leadershipWon(6, votes: 1, of: 1, .timeout)
        )
    }

    @Test(
        "a peer keeps its earlier vote when the operator allows it to resume voting"
    )
    func vouched() {
        var peer = peerWithMismatch()
        #expect(peer.step(.firstRunVouched).observations == [.votingRightsVouched])
        #expect(peer.disk == .remembering(5, vote: 2))
        #expect(peer.node.mayVote)
    }

    @Test(
        "a peer with an empty disk can bootstrap a cluster even if its member list may be outdated"
    )
    func empty() {
        var peer = Scenario.recovering()
        peer.suspendVoting()
        for other in peer.node.others { peer.receive(.probeReply(0, isEmpty: true), from: other) }
        #expect(peer.node.mayVote)
    }

    @Test("after a disk rollback, a peer forgets its vote and recovers its voting rights")
    func rolledBack() {
        var peer = Scenario(restoring: .remembering(5, vote: 2))
        let outcome = peer.step(.promisesForgotten)
        #expect(outcome.messages == peer.requests(.probe(5), to: [1, 2]))
        #expect(peer.disk == DurableState(term: 5, vote: nil, votingRights: nil))
        peer.receive(.append(7, by: 1), from: 1)
        #expect(!peer.node.mayVote, "a leader proves nothing about forgotten votes")
        peer.receive(.probeReply(7), from: 1)
        peer.receive(.probeReply(6), from: 2)
        #expect(peer.disk.votingRights == VotingRights(floor: 7, log: .zero))
        #expect(peer.step(.promisesForgotten).saved?.state?.votingRights == nil)
    }

    @Test("a candidate whose disk was rolled back abandons its election")
    func rolledBackCandidate() {
        var peer = Scenario.campaigning()
        let outcome = peer.step(.promisesForgotten)
        #expect(outcome.observations == [.electionLost(5)])
        peer.receive(.voted(true, 5), from: 1)
        #expect(peer.node.state == .follower)
    }

    @Test("a leader whose disk was rolled back does not step down at once")
    func rolledBackLeader() {
        var peer = Scenario.leading()
        #expect(peer.step(.promisesForgotten) == .nothing)
        #expect(peer.node.isLeader)
    }
}
