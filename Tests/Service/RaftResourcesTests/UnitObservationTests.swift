import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("What the state of a unit and its control group say about its work")
struct UnitObservationTests {
    private static let groups = [
        "empty/cgroup.events": "populated 0\n", "busy/cgroup.events": "populated 1\n",
        "busy/cgroup.procs": "\(ProcessID.current)\n",
    ]

    /// Returns an observation of a unit in a state such as `active running`.
    private func observe(_ state: String, hasJob: Bool = false, _ settings: Settings = [:])
        -> UnitObservation
    {
        let words = state.split(separator: " ").map(String.init)
        let unit = SystemdUnitState(activeState: words[0], subState: words[1], hasJob: hasJob)
        return UnitObservation(unit) { settings[$0] ?? [] }
    }

    @Test("an empty control group is a change only for an active unit that needs a process")
    func lostProcesses() throws {
        let livingMain: Settings = ["MainPID": .number(UInt64(ProcessID.current.rawValue))]
        let cases: [(state: String, Settings, group: String, isOutdated: Bool)] = [
            ("active running", [:], "empty", true), ("reloading reload", [:], "empty", true),
            ("active running", [:], "busy", false), ("active running", livingMain, "empty", false),
            ("activating start", [:], "empty", false), ("inactive dead", [:], "empty", false),
            ("active exited", ["RemainAfterExit": 1], "empty", false),
        ]
        try withTemporaryTree(Self.groups) { root in
            for (state, settings, name, isOutdated) in cases {
                let group = ControlGroup(path: "\(root)/\(name)")
                var unit = observe(state, settings)
                unit.contents = unit.inspect(group)
                #expect(unit.isOutdated(by: group) == isOutdated, "\(state), \(name), \(settings)")
            }
        }
    }

    @Test("a unit is spared if it is a container, or has exited without a process")
    func exemption() {
        typealias Contents = UnitObservation.ControlGroupContents
        let empty = Contents(processes: .empty)
        let busy = Contents(processes: .other)
        let container = Contents(isContainer: true)
        let cases: [(state: String, hasJob: Bool, Contents, now: Bool?, atStop: Bool?)] = [
            ("active exited", false, empty, true, true), ("active exited", false, busy, false, nil),
            ("active exited", true, empty, nil, true),
            ("active running", false, empty, false, false),
            ("active running", false, container, true, true),
            ("active running", true, container, nil, nil),
            ("activating start", true, container, true, true),
            ("reloading reload", false, busy, nil, nil),
            ("deactivating stop", false, busy, nil, nil),
        ]
        for (state, hasJob, contents, now, atStop) in cases {
            let unit = observe(state, hasJob: hasJob)
            let found = [
                unit.needsKillExemption(given: contents),
                unit.needsKillExemptionAtStop(given: contents),
            ]
            #expect(found == [now, atStop], "\(state), job: \(hasJob), \(contents)")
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
