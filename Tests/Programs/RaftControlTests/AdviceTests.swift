import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftVerdict

@Suite("Advice acts on the right machine, wherever it is run")
struct AdviceTests {
    private let failed = CommandReport(
        state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)

    private func remedy(_ code: Finding.Code, _ view: ClusterView) -> String? {
        view.verdict.findings.first { $0.code == code }.map {
            view.verdict.sentence(for: $0).remedy
        }
    }

    @Test("the advice to test a fix names the machine on which the service has failed")
    func transfer() throws {
        let view = try servingView { $0[2].command = failed }
        #expect(remedy(.failedBefore, view)?.hasSuffix("raftctl transfer --to 3") == true)
    }

    @Test("while the service is down, the advice is to undrain the drained machine")
    func undrain() throws {
        let view = try servingView {
            $0[0].command = failed
            $0[2].isDrained = true
        }
        #expect(
            remedy(.drained, view)
                == "the service is down, so if it can run there, run raftctl undrain 3")
        let machines = MachineNames(try cluster(of: 3) { "db\($0)" })
        #expect(
            machines.undrainCommand(for: [NodeID(2), NodeID(3)])
                == "raftctl undrain db2 && raftctl undrain db3")
    }

    @Test("wait --ready does not call a cluster ready whose service has failed on every follower")
    func readiness() throws {
        let verdict = try servingView { for index in 1...2 { $0[index].command = failed } }.verdict
        #expect(verdict.isReady)
        #expect(verdict.readinessMessage.contains("may not survive"))
        #expect(!verdict.readinessMessage.contains("ready"))
        #expect(try servingView().verdict.readinessMessage.hasPrefix("demo is ready: "))
    }

    @Test("after a failed rollout, nobody is told to restart the last machine that works")
    func restart() throws {
        let view = try servingView {
            $0[0].restartKeys = "service"
            for index in 1...2 { $0[index].command = failed }
        }
        #expect(remedy(.needsRestart, view)?.hasPrefix("do not restart peer 1 until") == true)
    }
}
