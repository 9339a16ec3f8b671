import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A killed service whose process does not exit")
struct LingeringTests {
    private static let lingers = ServiceInput.guardReport(.lingers(Term(5)))

    /// The remaining lease time in each TimeoutNow that the last input produced.
    private func handOvers(_ rig: Rig) -> [Duration?] {
        var leases: [Duration?] = []
        for sent in rig.sent {
            if case .timeoutNow(let order) = sent.message { leases.append(order.lease) }
        }
        return leases
    }

    @Test(
        "a hand-over keeps the rest of the lease if work may have survived the kill",
        arguments: [GuardReport.workMayRemain, .cannotEnd(process: 815, errno: 1)])
    func remainingWork(report: GuardReport) {
        var rig = Rig.running()
        rig.leadOn(for: .seconds(1))
        rig.take(.signal(.terminate))
        let rest = rig.server.serviceLeaseEnd - rig.now
        rig.take(.guardReport(report))
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.signal(9), because: .ordered))))
        #expect(rest > .zero)
        #expect(handOvers(rig) == [rest])
    }

    @Test("if a killed service does not exit, the leader hands over without releasing its lease")
    func byItself() {
        var rig = Rig.running()
        rig.leadOn(for: .seconds(1))
        rig.take(Self.lingers)
        #expect(handOvers(rig) == [nil])
        #expect(rig.messages(of: "commandLingers").count == 1)
        #expect(rig.state()?.command?.state == .stopping)
        #expect(rig.state()?.command?.reason?.hasPrefix("it was killed") == true)
    }

    @Test(
        "if a killed process does not exit, the log includes any reason that the guard process has found"
    )
    func reason() {
        let explanation = "process 815 (svc) is held by a debugger"
        let cases = [
            (explanation, "some of its processes are still there: \(explanation)"),
            ("", "some of its processes are still there"),
        ]
        for (reason, remainder) in cases {
            var rig = Rig.running()
            rig.take(.guardReport(.lingers(Term(5), because: reason)))
            #expect(
                rig.messages(of: "commandLingers") == [
                    "./svc was killed, but \(remainder); hands over, and starts nothing here until "
                        + "they are gone"
                ])
            #expect(rig.state()?.command?.reason == "it was killed, but \(remainder)")
        }
    }

    @Test(
        "a leader without a successor does not restart the service until the killed process has exited"
    )
    func alone() {
        var rig = Rig.running()
        rig.isWillingToLead = false
        rig.leadOn(for: .seconds(1))
        let orders = rig.orders.count
        rig.take(Self.lingers)
        rig.leadOn(for: .seconds(30))
        #expect(rig.server.node.isLeader)
        #expect(rig.orders.count == orders)
        #expect(rig.messages(of: "transferRefused").isEmpty)
        rig.take(.commandEnded(3, .itself))
        rig.leadOn(for: .milliseconds(200))
        #expect(rig.orders.count > orders)
    }

    @Test(
        "a leadership transfer proceeds after a timeout if the service does not stop",
        arguments: [false, true])
    func transfer(hasCleanup: Bool) {
        var rig = Rig.running(hasCleanup: hasCleanup)
        rig.leadOn(for: .seconds(1))
        _ = rig.ask(.transfer(to: NodeID(3)))
        rig.leadOn(for: .milliseconds(hasCleanup ? 12_999 : 2_999))
        #expect(handOvers(rig).isEmpty)
        rig.pass(.milliseconds(1))
        #expect(handOvers(rig) == [nil])
        #expect(rig.messages(of: "commandLingers").count == 1)
    }

    @Test("raftd shuts down even if its killed service does not exit")
    func stop() {
        var rig = Rig.running()
        rig.leadOn(for: .seconds(1))
        rig.take(.signal(.terminate))
        rig.take(.signal(.terminate))
        rig.leadOn(for: .milliseconds(1_001))
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 0)
    }
}
