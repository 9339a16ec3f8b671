import Raft
import Testing

@Suite("An empty peer that may only join")
struct JoiningTests {
    /// An empty peer that may not bootstrap, and that these empty peers have answered.
    private func joining(among peers: [NodeID]) -> Scenario {
        var peer = Scenario(peers: peers, restoring: .empty)
        peer.reconfigure(.bootstrap(false))
        peer.step(.clockAdvanced)
        for other in peers.dropFirst() { peer.receive(.told(0, isEmpty: true), from: other) }
        return peer
    }

    @Test("it gets no vote, however many peers are empty", arguments: [[0], [0, 1], [0, 1, 2]])
    func foundsNothing(_ peers: [NodeID]) {
        var peer = joining(among: peers)
        for _ in 1...20 { peer.waitForDeadline() }
        #expect(!peer.node.mayVote)
        #expect(peer.disk == .empty)
    }

    @Test("it refuses the pre-vote of a founder")
    func refusesFounder() {
        var peer = joining(among: [0, 1, 2])
        let outcome = peer.receive(.preVote(1, for: 1), from: 1)
        #expect(outcome.observations == [.preVoteRefused(1, 1, .noVotingRights)])
    }

    @Test("it keeps asking, and votes above the term of a cluster that the others have founded")
    func joinsLater() {
        var peer = joining(among: [0, 1, 2])
        #expect(peer.waitForDeadline().messages == peer.requests(.probe(0), to: [1, 2]))
        let outcome = peer.receive(.told(1), from: 1)
        #expect(outcome.observations.contains(.votingRightsRecovered(above: 1)))
    }

    @Test("it founds a cluster when that is allowed again")
    func allowedAgain() {
        var peer = joining(among: [0, 1, 2])
        peer.reconfigure(.bootstrap(true))
        #expect(peer.waitForDeadline().observations == [.bootstrapped])
    }

    @Test("a bootstrap that is under way ends when it is forbidden")
    func forbiddenLater() {
        var peer = Scenario.recovering()
        peer.receive(.told(0, isEmpty: true), from: 1)
        #expect(peer.node.mayVote)
        peer.reconfigure(.bootstrap(false))
        #expect(!peer.node.mayVote)
    }
}
