import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite(
    "Which units are killed, and what a kill may leave behind", .needsRight(to: .createNamespaces))
struct UnitKillTests {
    private struct Case {
        let settings: Settings
        let processes: [String]

        /// The processes at the time of the kill, if they have changed since systemd last replied.
        let later: [String]?
        let guardDies: Bool
        let isSpared: Bool
        let mayLeaveWork: Bool

        init(
            _ settings: Settings, _ processes: [String], later: [String]? = nil,
            guardDies: Bool = false, isSpared: Bool = false, mayLeaveWork: Bool = false
        ) {
            self.settings = settings
            self.processes = processes
            self.later = later
            self.guardDies = guardDies
            self.isSpared = isSpared
            self.mayLeaveWork = mayLeaveWork
        }
    }

    private static let stop = UnitRig.stopCommand
    private static let oneshot = UnitRig.oneshot
    private static let starting: Settings = ["ActiveState": "activating", "SubState": "start-post"]
    private static let first = BusValue.number(FakeMachine.firstProcess)
    private static let second = BusValue.number(FakeMachine.firstProcess + 1)
    private static let below = "system.slice/app.service"

    private static let servers = [
        Case([:], ["server", "worker"]),
        Case(stop + ["MainPID": first], ["server", "worker@\(below)/workers"]),
        Case([:], ["server", "\(FakeMachine.zombie)@user.slice"]),
        Case([:], ["server", "\(FakeMachine.vanished)@user.slice"]),
        Case([:], ["su", "server@user.slice"], mayLeaveWork: true),
        Case([:], ["server"], later: ["su", "server@user.slice"], mayLeaveWork: true),
        Case(["MainPID": first], ["server@user.slice", "logger"], mayLeaveWork: true),
    ]

    private static let containers = [
        Case(stop, ["docker"], isSpared: true),
        Case(stop, ["docker"], guardDies: true, isSpared: true),
        Case(stop, ["docker", FakeMachine.vanished], isSpared: true),
        Case(stop, ["docker", FakeMachine.nameless], mayLeaveWork: true),
        Case(stop, ["sh"], later: ["docker"], isSpared: true),
        Case(stop, ["docker"], later: ["docker", "server"], mayLeaveWork: true),
        Case(stop, ["sh", "docker"], mayLeaveWork: true),
        Case([:], ["docker"], mayLeaveWork: true),
        Case(["RemainAfterExit": 1], ["docker"], mayLeaveWork: true),
        Case(stop + ["MainPID": first], ["conmon@machine.slice"], isSpared: true),
        Case(stop + ["MainPID": first], ["conmon@\(below)/runtime", "httpd@\(below)/payload"]),
        // systemd skips the `ExecStop=` of a unit that is still starting.
        Case(stop + starting, ["docker"], guardDies: true, isSpared: true, mayLeaveWork: true),
        Case(
            stop + starting + ["ControlPID": second], ["docker", "sh", "sleep"], isSpared: true,
            mayLeaveWork: true),
        Case(
            stop + starting + ["ControlPID": first], ["docker"], isSpared: true, mayLeaveWork: true),
    ]

    private static let oneshots = [
        Case(oneshot, [], isSpared: true),
        Case(oneshot + stop, [], isSpared: true),
        Case(oneshot + stop, [], later: ["umount"], isSpared: true),
        Case(oneshot + stop, ["worker"], later: [], isSpared: true),
        Case(oneshot + stop, ["worker"]),
        Case(oneshot + stop + ["Result": "timeout"], [], isSpared: true, mayLeaveWork: true),
    ]

    private static func check(_ unit: Case) throws {
        var rig = try UnitRig(unit.settings, processes: unit.processes)
        try rig.status()
        if let later = unit.later { try rig.machine.run(later) }
        if unit.guardDies { rig.driver = try UnitRig.makeDriver() }
        guard case .killed(let isEmpty, _)? = rig.driver.perform(.kill).first else {
            throw ResourceError("the kill has no outcome")
        }
        let isSpared = rig.machine.read("/run/raft/web/app.service.exited") != nil
        #expect([isSpared, isEmpty, !rig.wasKilled].allSatisfy { $0 == unit.isSpared }, "\(unit)")

        let outcome = UnitEvent.killed(isEmpty: true, mayHaveLeftWork: unit.mayLeaveWork)
        #expect(try rig.finishStop() == [outcome], "\(unit)")
    }

    @Test("a kill spares a unit that only ExecStop= can end, and reports work that may survive")
    func kills() async {
        await #expect(processExitsWith: .success) {
            try (Self.servers + Self.containers + Self.oneshots).forEach(Self.check)
        }
    }

    @Test("raftd learns of work outside the group, although the guard's kill has erased its signs")
    func sharedEvidence() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig(processes: ["sh", "docker"])
            _ = rig.driver.perform(.kill)
            try rig.machine.run([])
            let events = try UnitRig.makeDriver().perform(.kill)
            #expect(events == [.killed(isEmpty: true, mayHaveLeftWork: true)])
        }
    }

    @Test("a unit stays spared while it reloads or stops, but not once it runs something else")
    func sparingOverTime() async {
        await #expect(processExitsWith: .success) { try Self.checkSparing() }
    }

    private static func checkSparing() throws {
        let cases: [(Settings, [String], isGateShut: Bool, staysSpared: Bool)] = [
            (["ActiveState": "reloading"], ["docker", "sh"], false, true),
            ([:], ["docker", "sh"], false, false),
            (["ActiveState": "activating", "SubState": "auto-restart"], [], false, false),
            (UnitRig.stopping, ["sh"], true, true), (["SubState": "exited"], ["sh"], true, true),
            ([:], ["docker"], true, true), ([:], ["server"], true, false),
            (["ActiveState": "failed"], ["docker"], true, false),
        ]
        for (settings, processes, isGateShut, staysSpared) in cases {
            let rig = try UnitRig(stop, processes: ["docker"])
            try rig.status()
            if isGateShut { _ = rig.driver.perform(.shutGate) }
            try rig.change(settings, processes: processes)
            let status = try rig.status(isGateShut ? .stop(resets: false) : .queryStatus)
            #expect(status.isSpared == staysSpared, "\(settings) \(processes)")
        }

        // This client is the `ExecStop=` of a unit that has to be killed.
        for isGateShut in [true, false] {
            let rig = try UnitRig(stop)
            try rig.status()
            if isGateShut {
                _ = rig.driver.perform(.shutGate)
            } else {
                rig.systemd.state.jobs = [[1, "app.service", "stop", "waiting"]]
            }
            try rig.machine.run(["docker"])
            #expect(try !rig.status().isSpared)
        }
    }

    @Test("a new raftd spares a container that its predecessor left running, but kills a server")
    func abandoned() async {
        await #expect(processExitsWith: .success) {
            for program in ["docker", "server"] {
                var rig = try UnitRig(Self.stop, processes: [program])
                try rig.machine.shell("rm -r /run/raft")
                let app = try InstalledUnit(unitName("app"))
                rig.driver = UnitDriver([app], cluster: "web", id: "2")
                rig.driver.spareRunningContainers()
                _ = rig.driver.perform(.kill)
                #expect(rig.wasKilled == (program == "server"))
                #expect(try rig.finishStop() == [.killed(isEmpty: true)])
            }
        }
    }

    @Test("a kill reaches a unit that has moved to another slice")
    func moved() async {
        await #expect(processExitsWith: .success) {
            let group = "db.slice/app.service"
            let rig = try UnitRig(processes: ["server@\(group)"])
            _ = try UnitRig.makeDriver().perform(.kill)
            #expect(rig.machine.read("/sys/fs/cgroup/\(group)/cgroup.kill") == "1")

            try rig.change(["ControlGroup": "/\(group)"], processes: [])
            try rig.status()
            #expect(rig.driver.processes.map { UInt64($0.rawValue) } == [FakeMachine.firstProcess])
        }
    }
}
