import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer

@Suite("Routine steps, which only replicate and leave the supervision for later")
struct RoutineStepTests {
    var rig = Rig.running()

    private var isPostponed: Bool { rig.server.peer.isSupervisionPostponed }

    /// Proposes a command, and lets both followers acknowledge it.
    private mutating func write() {
        rig.take(.command([1], ticket: 1))
        rig.replyAsPeers()
    }

    @Test("a write is routine, and the supervision follows within 10 ms")
    mutating func routine() {
        write()
        #expect(isPostponed)
        #expect(rig.server.deadline <= rig.now + .milliseconds(10))
        rig.run(for: .milliseconds(10))
        #expect(!isPostponed)
    }

    @Test("heartbeats and their replies are never routine, so an idle leader wakes no more often")
    mutating func idle() {
        rig.run(for: .milliseconds(500)) { rig in
            rig.replyAsPeers()
            #expect(!rig.server.peer.isSupervisionPostponed)
        }
    }

    @Test("an acknowledgement that extends the service's lease reaches the guard in the same step")
    mutating func leaseExtension() {
        rig.pass(.milliseconds(30))
        let end = rig.server.serviceLeaseEnd
        write()
        #expect(rig.server.serviceLeaseEnd > end)
        #expect(rig.orders.last == .extend(until: rig.server.serviceLeaseEnd))
    }

    @Test("an acknowledgement that also says something new about the follower is not routine")
    mutating func changedFollower() {
        write()
        rig.isWillingToLead = false
        write()
        #expect(!isPostponed)
    }
}
