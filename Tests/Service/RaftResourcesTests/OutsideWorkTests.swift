import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("Work outside a unit's control group")
struct OutsideWorkTests {
    /// Returns the property `ExecStop` for one command, which has not ended if `code` is 0.
    private func stopCommand(code: BusValue, status: BusValue = 0, isOptional: Bool = false)
        -> BusValue
    {
        [[0, 0, isOptional ? 1 : 0, 0, 0, 0, 0, 0, code, status]]
    }

    @Test("a unit counts as a container only if it runs nothing but a client and its helpers")
    func clients() {
        let cases = [
            (["conmon"], true), (["podman", "conmon", "fuse-overlayfs"], true), (["docker"], true),
            (["conmon", "httpd"], false), (["sh", "docker"], false), (["runc"], false), ([], false),
        ]
        for (names, isAlone) in cases { #expect(ContainerClient.isAlone(among: names) == isAlone) }
    }

    @Test("after a kill, only a completed ExecStop= shows that outside work has ended")
    func afterKill() {
        let unfinished = stopCommand(code: 0)
        let cases: [(isSpared: Bool, replies: [BusValue], mayRemain: Bool)] = [
            (false, [.list([])], true), (true, [.list([])], true),
            (false, [unfinished], true), (true, [unfinished], false),
            (false, [stopCommand(code: 1), unfinished], false),
            (false, [stopCommand(code: 2, status: 9)], true),
            (true, [stopCommand(code: 1, status: 1), unfinished], true),
            (true, [[stopCommand(code: 1, status: 1)[0], unfinished[0]]], true),
            (false, [stopCommand(code: 1, status: 1, isOptional: true)], false),
            (false, [stopCommand(code: 2, status: 9, isOptional: true)], true),
        ]
        for (isSpared, replies, mayRemain) in cases {
            var evidence = UnitEndEvidence()
            evidence.mayFinishStopCommands = isSpared
            evidence.recordKill(foundProcesses: !isSpared)
            for reply in replies {
                evidence.recordStatus(isInactive: true, stopCommands: reply, result: "success")
            }
            #expect(!evidence.mayHaveLeftWork)
            evidence.hasWorkOutside = true
            #expect(evidence.mayHaveLeftWork == mayRemain, "\(isSpared) \(replies)")
        }
    }

    @Test("an orderly stop leaves no doubt, unless systemd or the last sweep had to kill")
    func orderlyStop() {
        let cases = [("success", false, false), ("timeout", false, true), ("success", true, true)]
        for (result, foundProcesses, mayRemain) in cases {
            var evidence = UnitEndEvidence()
            evidence.hasWorkOutside = true
            evidence.recordStatus(isInactive: true, stopCommands: .list([]), result: result)
            evidence.recordKill(foundProcesses: foundProcesses)
            #expect(evidence.mayHaveLeftWork == mayRemain)
        }
    }

    @Test("a control group is found again in another slice")
    func otherSlice() throws {
        let moved = "a.slice/a-b.slice/app.service"
        try withTemporaryTree(["\(moved)/cgroup.events": "populated 1\n"]) { root in
            let found = ControlGroup(path: "\(root)/system.slice/app.service").relocated
            #expect(found.path == "\(root)/\(moved)")
            #expect(ControlGroup(path: "\(root)/system.slice/db.service").relocated.isEmpty)
        }
    }

    @Test("a spared unit has not finished its ExecStop= if systemd's timeout has ended it")
    func stopTimeout() {
        var evidence = UnitEndEvidence()
        evidence.hasWorkOutside = true
        evidence.mayFinishStopCommands = true
        evidence.recordStatus(
            isInactive: true, stopCommands: stopCommand(code: 0), result: "timeout")
        #expect(evidence.mayHaveLeftWork)
    }
}
