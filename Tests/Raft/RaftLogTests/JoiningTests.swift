import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer with an empty disk that may join a cluster but not bootstrap one")
struct JoiningTests {
    /// Returns a peer with an empty disk that may not bootstrap, after all other peers have replied
    /// that their disks are empty too.
    private func joining(among peers: [NodeID]) -> Scenario {
        var peer = Scenario(peers: peers, restoring: .empty)
        peer.reconfigure(.bootstrap(.never))
        peer.step(.clockAdvanced)
        for other in peers.dropFirst() { peer.receive(.probeReply(0, isEmpty: true), from: other) }
        return peer
    }

    @Test(
        "a peer that may not bootstrap a cluster does not start voting, even if all peers have empty disks",
        arguments: [[0], [0, 1], [0, 1, 2]])
    func doesNotBootstrap(_ peers: [NodeID]) {
        var peer = joining(among: peers)
        for _ in 1...20 { peer.waitForDeadline() }
        #expect(!peer.node.mayVote)
        #expect(peer.disk == .empty)
    }

    @Test("a peer that may not bootstrap refuses a pre-vote from a peer that is bootstrapping")
    func refusesBootstrappingPeer() {
        var peer = joining(among: [0, 1, 2])
        let outcome = peer.receive(.preVote(1, for: 1), from: 1)
        #expect(outcome.observations == [.preVoteRefused(1, 1, .noVotingRights)])
    }

    @Test(
        "a peer that may not bootstrap a cluster starts voting once the other peers have formed one"
    )
    func joinsLater() {
        var peer = joining(among: [0, 1, 2])
        #expect(peer.waitForDeadline().messages == peer.requests(.probe(0), to: [1, 2]))
        let outcome = peer.receive(.probeReply(1), from: 1)
        #expect(outcome.observations.contains(.votingRightsRecovered(above: 1)))
    }

    @Test("a peer with an empty disk bootstraps a cluster once bootstrapping is allowed again")
    func allowedAgain() {
        var peer = joining(among: [0, 1, 2])
        peer.reconfigure(.bootstrap(.majority))
        #expect(peer.waitForDeadline().observations == [.bootstrapped])
    }

    @Test("a peer that needs all peers bootstraps with the last reply, and not with a majority")
    func needsAllPeers() {
        var peer = Scenario(peers: [0, 1, 2], restoring: .empty)
        peer.reconfigure(.bootstrap(.allPeers))
        for _ in 1...20 {
            peer.waitForDeadline()
            peer.receive(.probeReply(0, isEmpty: true), from: 1)
        }
        #expect(peer.node.awaitedPeers == [2])
        #expect(
            peer.receive(.probeReply(0, isEmpty: true), from: 2).observations == [.bootstrapped])
    }

    @Test("a peer that has fallen silent no longer counts as empty when bootstrapping is allowed")
    func emptyReplyExpires() {
        var peer = joining(among: [0, 1, 2])
        for _ in 1...20 {
            peer.waitForDeadline()
            peer.receive(.probeReply(0, isEmpty: true), from: 1)
        }
        peer.reconfigure(.bootstrap(.allPeers))
        peer.waitForDeadline()
        #expect(peer.node.awaitedPeers == [2])
    }

    @Test(
        "a bootstrapping peer loses its voting rights when its rule becomes stricter",
        arguments: [BootstrapRule.never, .allPeers])
    func forbiddenLater(rule: BootstrapRule) {
        var peer = Scenario.recovering()
        peer.receive(.probeReply(0, isEmpty: true), from: 1)
        #expect(peer.node.mayVote)
        peer.reconfigure(.bootstrap(rule))
        #expect(!peer.node.mayVote)
    }
}
