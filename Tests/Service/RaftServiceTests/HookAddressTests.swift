import Raft
import RaftGuard
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("The leader-change hook in a cluster with a floating address")
struct HookAddressTests {
    private let addressAdded = ServiceInput.guardReport(.address(isHeld: true))
    private var rig = Self.makeRig(holdsAddress: true)

    private static func makeRig(holdsAddress: Bool) -> Rig {
        let plan = GuardPlan(holdsAddress: holdsAddress)
        let command = CommandSettings(name: "./svc", exitPolicy: .resign, plan: plan)
        return Rig(command: command, hasHook: true)
    }

    private var reportedLeaders: [UInt64?] { rig.notices.map(\.leader?.number) }

    /// Wins an election, but never reports a ready guard, so that no address is added.
    private mutating func leadWithoutGuard() {
        while !rig.server.node.isLeader { rig.leadOn(for: .milliseconds(10)) }
    }

    @Test("a new leader's hook waits for the address, but not for the service")
    mutating func waitsForAddress() {
        rig.lead()
        #expect(reportedLeaders == [])
        rig.take(addressAdded)
        #expect(reportedLeaders == [1])
        rig.take([.hookEnded, addressAdded])
        #expect(reportedLeaders == [1])
    }

    @Test("the hook does not wait on a follower, or without a floating address")
    mutating func noWait() {
        rig.heartbeat(from: 2)
        #expect(reportedLeaders == [2])
        rig = Self.makeRig(holdsAddress: false)
        leadWithoutGuard()
        #expect(reportedLeaders == [1])
    }

    @Test("if the address does not come, the hook runs after a bounded time")
    mutating func timeout() {
        leadWithoutGuard()
        rig.leadOn(for: .seconds(9))
        #expect(reportedLeaders == [])
        rig.leadOn(for: .seconds(1))
        #expect(reportedLeaders == [1])
    }

    @Test(
        "a held change is dropped when another peer leads, even if it only waits for a running hook",
        arguments: [false, true])
    mutating func replaced(hasAddress: Bool) {
        rig.heartbeat(from: 2)
        rig.lead()
        if hasAddress { rig.take(addressAdded) }
        rig.heartbeat(from: 3, term: 9)
        for _ in 1...3 { rig.take([.hookEnded, addressAdded]) }
        #expect(reportedLeaders == [2, 3])
    }

    @Test("an address that is left from an earlier term does not start the hook")
    mutating func earlierTerm() {
        rig.lead()
        rig.take(addressAdded)
        rig.take(.hookEnded)
        rig.heartbeat(from: 2, term: 6)
        rig.take(.hookEnded)
        rig.lead()
        #expect(reportedLeaders == [1, 2])
    }

    @Test("a leader that stops before it has the address does not report its election")
    mutating func shutdown() {
        rig.isWillingToLead = false
        leadWithoutGuard()
        rig.take(.signal(.terminate))
        rig.leadOn(for: .seconds(5))
        rig.take(.hookEnded)
        #expect(reportedLeaders == [nil])
        #expect(rig.actions.exitStatus == 0)
    }
}
