import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("What the guard finds out without systemd", .needsRight(to: .createNamespaces))
struct SilentSystemdTests {
    @Test("an empty control group proves the end of a unit only if no work can be outside")
    func search() async {
        await #expect(processExitsWith: .success) { try Self.checkSearch() }
    }

    private static func checkSearch() throws {
        let starter: BusValue = [[0, 0, 0, 0, 0, 0, 0, .number(FakeMachine.firstProcess)]]
        let initScript: Settings = ["Type": "forking", "RemainAfterExit": 1, "ExecStart": starter]
        let starting: Settings = ["ActiveState": "activating", "SubState": "start"]
        let cases: [(Settings, processes: [String], mayHaveWork: Bool)] = [
            ([:], ["server"], false), (UnitRig.stopCommand, ["nginx"], false),
            (starting, ["sleep"], false), (initScript, [FakeMachine.nameless], false),
            (UnitRig.stopCommand, ["docker"], true), ([:], ["sh", "docker"], true),
            ([:], ["su", "server@user.slice"], true), (UnitRig.oneshot, [], true),
            (starting + ["RemainAfterExit": 1], ["mount"], true),
            (["ExecStop": command("docker stop app")], ["sleep"], true),
            (["ExecStart": command("/usr/bin/podman run app")], ["sh"], true),
            (["ExecStopPost": command("umount /srv")], ["server"], true),
        ]
        for (settings, processes, mayHaveWork) in cases {
            let rig = try UnitRig(settings, processes: processes)
            try rig.status()
            #expect(rig.driver.perform(.searchForWork) == [.searched(mayHaveWork: true)])
            try rig.machine.run([])
            // The second driver is that of `raftd`, after the guard has died.
            for driver in [rig.driver, try UnitRig.makeDriver()] {
                let found = driver.perform(.searchForWork)
                #expect(found == [.searched(mayHaveWork: mayHaveWork)], "\(settings) \(processes)")
            }
            _ = rig.driver.perform(.finish)
        }
    }

    @Test("a container's client is remembered even if systemd never reports on it")
    func passingClient() async {
        await #expect(processExitsWith: .success) {
            for action in [UnitAction.inspectControlGroups, .searchForWork] {
                let rig = try UnitRig(processes: ["sh", "docker"])
                _ = rig.driver.perform(action)
                try rig.machine.run([])
                #expect(rig.driver.perform(.searchForWork) == [.searched(mayHaveWork: true)])
                _ = rig.driver.perform(.finish)
                #expect(rig.driver.perform(.searchForWork) == [.searched(mayHaveWork: false)])
            }
        }
    }

    @Test("the end of an active unit's last process is noticed without a signal")
    func emptied() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig()
            try rig.status()
            #expect(rig.driver.perform(.inspectControlGroups) == [])
            try rig.machine.run([])
            #expect(rig.driver.perform(.inspectControlGroups) == [.changed])
        }
    }

    @Test("a start is not sent if the gate was shut before systemd answered")
    func lateStart() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig(UnitRig.inactive, processes: [])
            _ = rig.driver.perform(.kill)
            #expect(try rig.status(.start).state == .inactive)
            #expect(rig.systemd.state.orders == [])
        }
    }

    @Test("a search knows the settings from before the start, and follows the unit to a new slice")
    func lastingKnowledge() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig(UnitRig.oneshot, processes: [])
            rig.systemd.state.errors = ["ListUnitsByNames": "Reloading."]
            try rig.ask(.start)
            rig.systemd.state.errors = [:]
            try rig.status(.stop(resets: false))
            #expect(rig.driver.perform(.searchForWork) == [.searched(mayHaveWork: true)])

            _ = rig.driver.perform(.finish)
            try rig.machine.run(["server@db.slice/app.service"])
            #expect(rig.driver.perform(.searchForWork) == [.searched(mayHaveWork: true)])
        }
    }
}
