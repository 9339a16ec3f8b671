import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

/// Tests of what clients learn about a systemd unit that crashes or is slow to stop.
@Suite struct UnitReportTests {
    private func leader() -> Rig {
        let plan = GuardPlan(hasCleanup: true, service: .units)
        var rig = Rig(command: CommandSettings(name: "app", exitPolicy: .resign, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    @Test(
        "a crash after which systemd restarts the unit is counted, but the service stays on the leader"
    )
    func crashHandledBySystemd() {
        var rig = leader()
        let crash = CommandEnd(.signal(11), because: .itself, cause: "failed (signal)")
        rig.take(.guardReport(.crashed(Term(5), crash)))
        #expect(rig.messages(of: "commandEnded") == ["app failed (signal)"])
        #expect(rig.state()?.command?.exits == 1)
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.metric("raft_command_exits_total") == "1")
    }

    @Test(
        "a repeatedly crashing unit is reported as failing until it has run for twice as long as before"
    )
    func repeatedCrashes() {
        var rig = leader()
        let crash = CommandEnd(.signal(11), because: .itself, cause: "failed (signal)")
        for expected: UInt64? in [nil, 2] {
            rig.leadOn(for: .seconds(10))
            rig.take(.guardReport(.crashed(Term(5), crash)))
            #expect(rig.state()?.command?.failures == expected)
        }
        rig.leadOn(for: .seconds(15))
        #expect(rig.state()?.command?.failures == 2)
        rig.leadOn(for: .seconds(6))
        #expect(rig.state()?.command?.failures == nil)
    }

    @Test(
        "a former leader reports its unit as stuck if the unit is still running after the lease has ended"
    )
    func unitOutlivesLease() {
        var rig = leader()
        rig.hear(.probe(Probe(term: Term(9))), from: 2, sequence: 1)
        #expect(rig.state()?.command?.failing == nil)
        rig.run(for: .milliseconds(600))
        #expect(rig.state()?.command?.state == .stopping)
        #expect(rig.state()?.command?.failing == .stuck)
    }

    @Test("a peer that still leads reports its unit as stuck if ExecStop= outlasts the run's lease")
    func stopOutlastsLease() throws {
        var rig = leader()
        // The followers reply so late that the guard has already begun to stop the unit.
        let lease = try #require(rig.server.node.lease(at: rig.now))
        rig.pass(lease - .milliseconds(10))
        rig.replyAsPeers()
        // The unit gets 1 s after the kill, and the cleanup gets 10 s.
        rig.leadOn(for: .milliseconds(10_500))
        #expect(rig.server.node.isLeader && rig.state()?.command?.health.blocker == nil)
        rig.leadOn(for: .seconds(1))
        #expect(rig.state()?.command?.health.blocker == .stuck)
    }
}
