import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What a peer does after its guard has given up on a silent systemd")
struct SilentSystemdTests {
    private func leaderWithoutRun(_ policy: ExitPolicy, isPaused: Bool = false) -> Rig {
        let plan = GuardPlan(service: .units)
        var rig = Rig(command: CommandSettings(name: "app", exitPolicy: policy, plan: plan))
        rig.lead()
        rig.take(.guardReport(.activating(Term(5))))
        rig.leadOn(for: .seconds(10))
        if isPaused { _ = rig.sendControlRequest(.pause(true)) }
        rig.take(.guardReport(.systemd(isSilent: true)))
        // A paused guard does not give up, but it may be killed.
        let end = CommandEnd(nil, because: .systemdSilent)
        let inputs: [ServiceInput] =
            isPaused ? [.guardGone, .guardReport(.ready)] : [.guardReport(.ended(Term(5), end))]
        for input in inputs { rig.take(input) }
        return rig
    }

    @Test(
        "the leader hands over under any exit policy, and says why",
        arguments: [ExitPolicy.restart, .resign, .exit])
    func handsOver(policy: ExitPolicy) throws {
        var rig = leaderWithoutRun(policy)
        rig.leadOn(for: .milliseconds(10))
        #expect(rig.messages(of: "transferStarted").count == 1)
        #expect(!rig.server.peer.isStopping && rig.server.command?.run == nil)
        let report = try #require(rig.state()?.command)
        #expect(report.state == .cannotStart && report.reason == "systemd does not answer")
        #expect(report.isSystemdSilent && report.exits == 0)
    }

    @Test(
        "a service without its main process may be down until systemd answers, unless its check passes",
        arguments: [false, true])
    func lostMainProcess(hasCheck: Bool) {
        let plan = GuardPlan(check: hasCheck ? HealthCheckPlan() : nil, service: .units)
        var rig = Rig(command: CommandSettings(name: "app", exitPolicy: .resign, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 7)))
        if hasCheck { rig.take(.guardReport(.checked(.passing))) }
        let steps: [(GuardReport, mayBeDown: Bool)] = [
            (.systemd(isSilent: true), false), (.mainProcessEnded, !hasCheck),
            (.systemd(isSilent: false), false),
        ]
        for (report, mayBeDown) in steps {
            rig.take(.guardReport(report))
            rig.leadOn(for: .seconds(1))
            #expect(rig.state()?.command?.mayBeDown == mayBeDown, "\(report)")
        }
        #expect(rig.messages(of: "transferStarted") == [])
    }

    @Test("a paused leader stays, and orders no start")
    func paused() {
        var rig = leaderWithoutRun(.resign, isPaused: true)
        rig.leadOn(for: .seconds(5))
        #expect(rig.messages(of: "transferStarted") == [] && rig.server.command?.run == nil)
    }

    @Test("the peer is unfit for as long as systemd is silent, and no longer")
    func recovers() {
        var rig = leaderWithoutRun(.resign)
        rig.run(for: .seconds(60))
        #expect(rig.server.node.host.fitness.mustNotPreempt)
        #expect(rig.server.node.host.fitness.rank == .lastResort)
        rig.take(.guardReport(.systemd(isSilent: false)))
        #expect(rig.server.node.host.fitness == Fitness())
        #expect(rig.state()?.command?.problem == nil)
        #expect(rig.messages(of: "systemdAnswers") == ["systemd answers again"])
    }
}
