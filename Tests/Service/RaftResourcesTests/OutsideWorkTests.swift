import RaftGuard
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

    @Test("the worst outcome among the ExecStop= commands counts")
    func stopCommands() {
        let unfinished = stopCommand(code: 0)
        let failed = stopCommand(code: 1, status: 1)
        let cases: [(BusValue, UnitStopProgress.Commands)] = [
            ([], .absent), (unfinished, .unfinished), (stopCommand(code: 1), .completed),
            (failed, .failed), (stopCommand(code: 2, status: 9), .failed),
            ([failed[0], unfinished[0]], .failed),
            ([stopCommand(code: 1)[0], unfinished[0]], .unfinished),
            (stopCommand(code: 1, status: 1, isOptional: true), .completed),
            (stopCommand(code: 2, status: 9, isOptional: true), .failed),
        ]
        for (property, outcome) in cases {
            #expect(UnitStopProgress.Commands(property) == outcome, "\(property)")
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

    @Test("a missing control group is empty, but one that cannot be read is not")
    func unreadableGroup() throws {
        try withTemporaryTree(["odd/cgroup.events/file": ""]) { root in
            let areEmpty = ["missing", "odd"].map { ControlGroup(path: "\(root)/\($0)").isEmpty }
            #expect(areEmpty == [true, false])
        }
    }

    @Test("a control group that has processes is not looked for in other slices")
    func groupInPlace() throws {
        let groups = ["a.slice/app.service", "b.slice/app.service"]
        let files = groups.map { ("\($0)/cgroup.events", "populated 1\n") }
        try withTemporaryTree(Dictionary(uniqueKeysWithValues: files)) { root in
            let paths = groups.map { "\(root)/\($0)" }
            #expect(paths.map { ControlGroup(path: $0).relocated.path } == paths)
        }
    }
}
