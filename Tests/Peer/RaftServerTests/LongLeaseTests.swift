import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("A leader with a long lease")
struct LongLeaseTests {
    private var rig = Rig(
        Rig.settings(peers: [Rig.peer(1)], timing: Timing(shortestTimeout: .seconds(3))))

    init() { rig.run(for: .seconds(10)) }

    @Test(
        "a leader with a 3 s lease tells clients that the lease lasts only 300 ms, to keep hand-overs fast"
    )
    mutating func reportedLease() {
        #expect(rig.lease()?.lease == .milliseconds(300))
        #expect(rig.server.peer.reportedLeaseEnd == rig.now + .milliseconds(400))
        #expect(rig.metric("raft_lease_seconds").flatMap { Double($0) } == 2.97)
    }

    @Test(
        "the leader's work is cancelled before the lease ends, with a margin of one sixth of the election timeout"
    )
    mutating func cancellationTime() {
        var work = LeaderWorkController()
        var step = ServerStep(at: rig.now, seed: 1)
        work.markWorkWaitingForLease()
        #expect(
            work.decideNextOrder(rig.server.node, isWanted: true, mayStart: true, &step)
                == .start(Term(5), cancelAt: rig.now + .milliseconds(2_470)))
    }
}
