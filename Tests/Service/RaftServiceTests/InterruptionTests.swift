import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Interruptions of the service by an expired lease")
struct InterruptionTests {
    private let metric = "raft_command_interruptions_total"

    @Test(
        "an interruption of the service by a lease expiry stays in the state report for an hour"
    )
    func counted() {
        var rig = Rig.running()
        rig.leadOn(for: .milliseconds(250), [])
        rig.take(.commandEnded(143, .lease))
        #expect(rig.state()?.command?.interruptions == 1)
        #expect(rig.state()?.command?.suggestedElectionTimeout == nil)
        // The leader gives way, nobody else takes over, and it is elected again.
        rig.leadOn(for: .seconds(1))
        let report = rig.server.makeStateReport(at: rig.now + .seconds(3_590)).command
        #expect(report?.interruptions == 1)
        #expect(report?.suggestedElectionTimeout == .milliseconds(1_510))
        rig.pass(.seconds(3_600))
        #expect(rig.state()?.command?.interruptions == nil)
        #expect(rig.metric(metric) == "1")
    }

    @Test(
        "losing leadership during a freeze of the machine counts as an interruption of the service",
        arguments: [CommandEnd.RunEndReason.lease, .ordered, .itself], [1, 10])
    func frozen(reason: CommandEnd.RunEndReason, seconds: Int) {
        var rig = Rig.running()
        rig.pass(.seconds(seconds))
        rig.heartbeat(from: 2, term: 6)
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.signal(9), because: reason))))
        let report = rig.state()?.command
        #expect(report?.interruptions == 1)
        #expect(report?.suggestedElectionTimeout == (seconds == 1 ? .milliseconds(1_860) : nil))
    }

    @Test(
        "a planned stop does not count as an interruption, even if it outlasts the lease",
        arguments: 0...2)
    func planned(way: Int) {
        var rig = Rig.running()
        if way == 0 { rig.take(.signal(.terminate)) }
        if way > 0 { _ = rig.ask(way == 1 ? .drain : .transfer(to: nil)) }
        #expect(rig.state()?.command?.state == .stopping)
        rig.pass(.seconds(1))
        rig.take(.commandEnded())
        #expect(rig.metric(metric) == "0")
    }

    @Test(
        "a crash or a missed start of the service does not count as an interruption by lease expiry"
    )
    func others() {
        var crashed = Rig.running()
        var late = Rig.withService()
        crashed.take(.guardReport(.ended(Term(5), CommandEnd(.signal(9), because: .itself))))
        late.lead()
        late.take(.guardReport(.ended(Term(5), CommandEnd(nil, because: .lease))))
        #expect(crashed.metric(metric) == "0")
        #expect(late.metric(metric) == "0")
    }
}
