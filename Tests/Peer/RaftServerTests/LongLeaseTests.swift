import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("A peer under a long lease")
struct LongLeaseTests {
    private var rig = Rig(
        Rig.settings(peers: [Rig.peer(1)], timing: Timing(shortestTimeout: .seconds(3))))

    init() { rig.run(for: .seconds(10)) }

    @Test("a successor waits only for the part of the lease that a client was told")
    mutating func told() {
        #expect(rig.lease()?.lease == .milliseconds(300))
        #expect(rig.server.peer.reportedLeaseEnd == rig.now + .milliseconds(400))
        #expect(rig.metric("raft_lease_seconds").flatMap { Double($0) } == 2.97)
    }

    @Test("work in the peer's own process has a sixth of the timeout to return")
    mutating func notice() {
        var work = LeaderWorkController()
        var step = ServerStep(at: rig.now, seed: 1)
        work.markWaiting()
        #expect(
            work.update(rig.server.node, isWanted: true, mayStart: true, &step)
                == .start(Term(5), cancelAt: rig.now + .milliseconds(2_470)))
    }
}
