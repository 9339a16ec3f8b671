import Raft
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews

@Suite("The health verdict for paused peers and for services that are systemd units")
struct UnitVerdictTests {
    @Test(
        "raftctl pause blocks a rolling restart, but fails raftctl check only if the service is not running",
        arguments: [CommandReport.State.running, .idle])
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

    @Test("the pause is named as the reason why a service that cannot start does not move")
    func failedStartDuringPause() throws {
        let verdict = try servingView {
            $0[0].isPaused = true
            $0[0].command?.state = .cannotStart
            $0[0].command?.reason = "no such file"
            $0.changeFollowers { $0.command?.passOverReason = .restartPolicy }
        }.verdict
        #expect(verdict.findings.map(\.code) == [.serviceFails, .paused] && !verdict.passesCheck)
        #expect(
            verdict.text(of: verdict.findings[0]).hasPrefix(
                """
                peer 1 cannot start the service (no such file), and does not hand over because it \
                is paused: fix that error or, to let another machine take over, run raftctl resume
                """))
    }

    enum HeldOutage: CaseIterable { case warmingStandby, missingCommand, lostAddress }

    @Test(
        "only during a pause, an outage that a hand-over would end advises raftctl resume",
        arguments: HeldOutage.allCases, [false, true])
    func outageDuringPause(_ outage: HeldOutage, isPaused: Bool) throws {
        let verdict = try servingView {
            $0[0].isPaused = isPaused
            switch outage {
            case .warmingStandby: $0[0].warmUp()
            case .missingCommand: $0[0].command = nil
            case .lostAddress:
                $0.changeAll { $0.command?.isAddressOnly = true }
                $0[0].command?.state = .backingOff
            }
        }.verdict
        let advice = """
            peer 1 does not hand over while it is paused, so to let another machine take over, \
            run raftctl resume
            """
        #expect(verdict.text(of: verdict.findings[0]).contains(advice) == isPaused)
    }

    @Test(
        "resume is not advised if the paused leader lacks the network, or has the address again",
        arguments: [false, true])
    func outageThatResumeCannotEnd(lacksNetwork: Bool) throws {
        let verdict = try servingView {
            $0.changeAll { $0.command?.isAddressOnly = true }
            $0[0].isPaused = true
            $0[0].command?.isUnfit = lacksNetwork
            $0[0].command?.state = lacksNetwork ? .backingOff : .running
            $0[0].command?.failures = 2
        }.verdict
        let outage = try #require(verdict.findings.first { $0.code == .serviceFails })
        #expect(!verdict.text(of: outage).contains("resume"))
    }

    @Test("the health verdict says that the service is stopping while the leader stops it")
    func aPlannedStopIsCalledAStop() throws {
        let verdict = try servingView { $0[0].command?.state = .stopping }.verdict
        #expect("\(verdict)".contains("the service is stopping on"))
    }

    @Test(
        "the finding for a unit that has ended names the unit, and points to its journal once",
        arguments: [
            (8, nil, "failed 8 times with status 1"),
            (1, nil, "failed with status 1"),
            (1, "has no process left", "has no process left"),
            (8, "has no process left", "has no process left (8 failures in all)"),
        ] as [(UInt64, String?, String)])
    func aFailedUnitPointsToItsJournal(exits: UInt64, event: String?, expected: String) throws {
        var command = CommandReport(
            state: .backingOff, timeInState: .zero, exits: exits, lastStatus: 1)
        command.unit = "nginx"
        command.unitFailure = UnitFailure(unit: "nginx.service", event: event)
        let verdict = try servingView { $0[0].command = command }.verdict
        let finding = try #require(verdict.findings.first { $0.code == .serviceFails })
        let sentence = verdict.sentence(for: finding)
        #expect(sentence.cause.hasPrefix("nginx on ") && sentence.cause.hasSuffix(" \(expected)"))
        #expect(
            verdict.remedyText(for: finding) == "to see why, run journalctl -u nginx.service there")
    }

    @Test(
        "a follower's earlier failure has no parentheses within parentheses",
        arguments: [
            (1, "failed (signal)", "failed: signal"),
            (2, "failed (signal)", "failed: signal, 2 failures in all"),
            (2, nil, "exited 2 times: status 1"),
        ] as [(UInt64, String?, String)])
    func parenthesesAreNotNested(exits: UInt64, event: String?, expected: String) throws {
        var command = CommandReport(
            state: .backingOff, timeInState: .zero, exits: exits, lastStatus: 1)
        command.unitFailure = event.map { UnitFailure(unit: "nginx.service", event: $0) }
        let verdict = try servingView { $0[1].command = command }.verdict
        let cause = verdict.sentence(for: Finding(.failedBefore, [NodeID(2)])).cause
        #expect(cause.hasSuffix("since it failed there (\(expected))"))
    }

    @Test("the advice to read a unit's journal quotes a name with a backslash")
    func anEscapedUnitNameIsQuoted() {
        var command = CommandReport(state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 1)
        command.unitFailure = UnitFailure(unit: #"my\x2dapp.service"#, event: nil)
        let expected = #"failed with status 1: see journalctl -u 'my\x2dapp.service'"#
        #expect(command.problemDescription == expected)
    }

    @Test("raftctl check fails if the service's unit is stuck stopping on a follower")
    func aFollowerThatStillStopsItsUnitFailsTheCheck() throws {
        let verdict = try servingView {
            $0[1].command?.state = .stopping
            $0[1].command?.failing = .stuck
        }.verdict
        #expect(verdict.findings.first?.code == .stillStopping)
        #expect(!verdict.passesCheck)
    }

    @Test(
        "an outdated lease check in a unit's drop-in is reported, but does not block a rolling restart"
    )
    func anOutdatedGateIsAWarningThatLetsItsRemedyRollOut() throws {
        let verdict = try servingView { $0[1].command?.unitWarnings = [.outdatedGate] }.verdict
        #expect(verdict.findings.map(\.code) == [.gateOutdated])
        #expect(verdict.isReady)
        #expect(verdict.passesCheck)
    }

    @Test("a fault that init would refuse fails raftctl check, but holds up no restart or drain")
    func aRefusedSetupFailsTheCheckButLetsItsRemedyRollOut() throws {
        let cases: [(Finding.Code, (inout CommandReport) -> Void)] = [
            (.leavesContainer, { $0.unitWarnings = [.leavesContainer, .unstoppableWork] }),
            (.gateExposesRoot, { $0.pathThatExposesRoot = "/home/app/.env" }),
            (.checkFindsPeer, { $0.checkFindsPeer = true }),
            (.tooManyAddresses, { $0.hasTooManyAddresses = true }),
        ]
        for (code, damage) in cases {
            let view = try servingView { reports in
                for index in reports.indices {
                    guard var command = reports[index].command else { continue }
                    damage(&command)
                    reports[index].command = command
                }
            }
            #expect(view.verdict.findings.map(\.code) == [code])
            #expect(view.verdict.severity == .fault && view.verdict.isReady)
            #expect(view.reasonNotToStop([NodeID(2)]) == nil)
        }
    }

    @Test("work that nothing can end is a warning that does not block a rolling restart")
    func unstoppableWork() throws {
        let verdict = try servingView { $0[1].command?.unitWarnings = [.unstoppableWork] }.verdict
        #expect(verdict.findings.map(\.code) == [.unstoppableWork])
        #expect(verdict.isReady)
    }

    @Test(
        "a unit that can start without the leader lease fails raftctl check, but does not block a rolling restart"
    )
    func anUmbrellaUnitFailsTheCheckButLetsItsRemedyRollOut() throws {
        let verdict = try servingView { $0[1].command?.ungatedUnit = "work.service" }.verdict
        #expect(verdict.isReady)
        #expect(!verdict.passesCheck)
    }
}
