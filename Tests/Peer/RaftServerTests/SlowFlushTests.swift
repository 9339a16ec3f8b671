import Testing

@testable import Raft
@testable import RaftServer

@Suite("A flush that is still under way")
struct SlowFlushTests {
    @Test("the node learns that a flush is slow once it has taken more than a heartbeat interval")
    func isReported() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        rig.server.peer.beginWrite(at: rig.now)
        rig.now = rig.now + rig.server.node.timing.heartbeatInterval
        rig.heartbeat(from: 2)
        #expect(!rig.server.node.host.isFlushSlow)
        rig.now = rig.now + .milliseconds(1)
        rig.heartbeat(from: 2)
        #expect(rig.server.node.host.isFlushSlow)
    }
}
