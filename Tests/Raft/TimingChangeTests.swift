import Raft
import Testing

@Suite("A promise under a longer timeout outlasts a restart")
struct TimingChangeTests {
    @Test("a peer refuses votes and keeps the longer span on its disk until that has passed")
    func shorterTimeout() {
        var peer = Scenario()
        var saved = SavedPromiseDuration(.seconds(2))
        peer.keepEarlierPromises(of: .seconds(2))
        peer.wait(.milliseconds(1_999))
        let refusal = peer.receive(.vote(6, for: 1), from: 1).observations.last
        #expect(refusal == .voteRefused(1, 6, .leaderIsAlive(nil)))
        #expect(saved.changeToSave(for: peer.node) == nil)
        peer.wait(.milliseconds(1))
        let present = peer.node.timing.electionTimeout.lowerBound
        #expect(saved.changeToSave(for: peer.node)?.promiseDuration == present)
    }

    @Test("a peer saves a longer span at once, and only once")
    func longerTimeout() {
        let node = Scenario().node
        var saved = SavedPromiseDuration(.milliseconds(1))
        #expect(
            saved.changeToSave(for: node)?.promiseDuration == node.timing.electionTimeout.lowerBound
        )
        #expect(saved.changeToSave(for: node) == nil)
    }

    @Test("without a saved span, a peer abstains until all others have answered")
    func assumedSpan() {
        var peer = Scenario()
        peer.keepEarlierPromises(of: nil)
        peer.receive(.told(5), from: 1)
        #expect(peer.node.abstention == .earlierPromise)
        peer.receive(.told(5), from: 2)
        #expect(peer.node.abstention == nil)
    }

    @Test("no leader shortens a saved span, and meanwhile the peer answers no probe")
    func savedSpan() {
        var peer = Scenario()
        peer.keepEarlierPromises(of: .seconds(2))
        #expect(peer.receive(.probe(5), from: 2) == .nothing)
        peer.receive(.append(5, by: 1), from: 1)
        #expect(peer.node.abstention == .earlierPromise)
    }
}
