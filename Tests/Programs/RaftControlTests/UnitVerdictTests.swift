import Raft
import RaftVerdict
import RaftWire
import Testing

@Suite struct UnitVerdictTests {
    @Test(arguments: [CommandReport.State.running, .idle])
    func aPauseHoldsARolloutAndFailsTheCheckOnlyWithoutTheService(state: CommandReport.State) throws
    {
        let verdict = try servingView {
            $0[0].isPaused = true
            $0[0].command?.state = state
            $0[0].command?.isUnchecked = true
        }.verdict
        #expect(verdict.findings.map(\.code) == [.paused])
        #expect(!verdict.isReady)
        #expect(verdict.passesCheck == (state == .running))
    }

    @Test func aPlannedStopIsCalledAStop() throws {
        let verdict = try servingView { $0[0].command?.state = .stopping }.verdict
        #expect("\(verdict)".contains("the service is stopping on"))
    }

    @Test func aFollowerThatStillStopsItsUnitFailsTheCheck() throws {
        let verdict = try servingView {
            $0[1].command?.state = .stopping
            $0[1].command?.failing = .stuck
        }.verdict
        #expect(verdict.findings.first?.code == .stillStopping)
        #expect(!verdict.passesCheck)
    }

    @Test func aGateThatRunsAsRootIsAWarningThatLetsItsRemedyRollOut() throws {
        let verdict = try servingView {
            $0[1].command?.hasOutdatedGate = true
            $0[2].command?.pathThatExposesRoot = "/home/app/.env"
        }.verdict
        #expect(verdict.findings.map(\.code) == [.gateOutdated, .gateExposesRoot])
        #expect(verdict.isReady)
        #expect(verdict.passesCheck)
    }

    @Test func anUmbrellaUnitFailsTheCheckButLetsItsRemedyRollOut() throws {
        let verdict = try servingView { $0[1].command?.ungatedUnit = "work.service" }.verdict
        #expect(verdict.isReady)
        #expect(!verdict.passesCheck)
    }
}
