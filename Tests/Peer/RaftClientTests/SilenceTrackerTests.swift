import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Remembering a silent peer")
struct SilenceTrackerTests {
    private func tracker(askingAt times: [UInt64]) -> SilenceTracker {
        var tracker = SilenceTracker()
        for time in times { tracker.recordRequest(to: 0, at: instant(time)) }
        return tracker
    }

    @Test("a silence lasts only while the client keeps asking")
    func pause() {
        let asking = tracker(askingAt: [10, 200, 400, 600])
        #expect(asking.startOfSilence(of: 0, at: instant(900)) == instant(10))
        #expect(asking.startOfSilence(of: 0, at: instant(901)) == nil)
        #expect(asking.startOfSilence(of: 1, at: instant(900)) == nil)
        let resumed = tracker(askingAt: [10, 200, 5_000])
        #expect(resumed.startOfSilence(of: 0, at: instant(5_001)) == instant(5_000))
    }

    @Test("anything from the peer's machine ends its silence, even the reply to an old query")
    func signOfLife() {
        let old = Reply.state(report(NodeID(1), .follower, 1, leader: nil))
        let events: [PeerQuery.TransportEvent] = [
            .reply(old, from: 0, sequence: 1), .unsigned(0), .unreachable(.refused, 0),
            .unreachable(.noRoute, 0), .unsigned(1),
        ]
        let areSilent = events.map { event in
            var tracker = tracker(askingAt: [0, 200])
            tracker.record(event)
            return tracker.startOfSilence(of: 0, at: instant(300)) != nil
        }
        #expect(areSilent == [false, false, false, true, true])
    }
}
