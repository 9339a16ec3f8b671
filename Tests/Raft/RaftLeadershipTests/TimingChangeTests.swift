import Raft
import Testing

@testable import RaftTestKit

@Suite("A promise not to vote that was made under a longer election timeout outlasts a restart")
struct TimingChangeTests {
    @Test(
        "a peer that restarts with a shorter election timeout refuses votes until its old timeout has passed"
    )
    func shorterTimeout() {
        var peer = Scenario()
        var saved = ElectionTimeoutSaver(.seconds(2))
        peer.restoreEarlierPromise(savedTimeout: .seconds(2))
        peer.wait(.milliseconds(1_999))
        let refusal = peer.receive(.vote(6, for: 1), from: 1).observations.last
        #expect(refusal == .voteRefused(1, 6, .leaderIsAlive(nil)))
        #expect(saved.changeToSave(for: peer.node) == nil)
        peer.wait(.milliseconds(1))
        let present = peer.node.timing.electionTimeout.lowerBound
        #expect(saved.changeToSave(for: peer.node)?.promiseDuration == present)
    }

    @Test(
        "a peer restarted with a longer election timeout saves that timeout at once, and only once")
    func longerTimeout() {
        let node = Scenario().node
        var saved = ElectionTimeoutSaver(.milliseconds(1))
        #expect(
            saved.changeToSave(for: node)?.promiseDuration == node.timing.electionTimeout.lowerBound
        )
        #expect(saved.changeToSave(for: node) == nil)
    }

    @Test(
        "a peer that does not know its previous election timeout waits for the longest one, even if all others reply"
    )
    func assumedTimeout() {
        var peer = Scenario()
        peer.restoreEarlierPromise(savedTimeout: nil)
        for other: NodeID in [1, 2] { peer.receive(.probeReply(5), from: other) }
        peer.wait(.milliseconds(3_332))
        #expect(peer.node.abstention == .earlierPromise)
        peer.wait(.milliseconds(1))
        #expect(peer.node.abstention == nil)
    }

    @Test(
        "neither a probe nor a heartbeat ends a restarted peer's wait for its old, longer election timeout"
    )
    func savedTimeout() {
        var peer = Scenario()
        peer.restoreEarlierPromise(savedTimeout: .seconds(2))
        #expect(peer.receive(.probe(5), from: 2) == .nothing)
        peer.receive(.append(5, by: 1), from: 1)
        #expect(peer.node.abstention == .earlierPromise)
    }
}
