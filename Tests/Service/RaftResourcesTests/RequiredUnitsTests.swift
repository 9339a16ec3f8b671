import RaftPOSIX
import Testing

@testable import RaftResources

/// The states in these tests are those that systemd 252 reports.
@Suite("The units that a service requires", .needsRight(to: .createNamespaces))
struct RequiredUnitsTests {
    /// Predicts the start of `app`, for which every unit that is not in `others` is missing.
    private static func predict(
        _ app: Settings, _ others: [String: Settings] = [:], on systemd: FakeSystemd,
        ignoringRefusals: Bool = false
    ) throws -> StartPrediction {
        systemd.state.units = others.merging(["app.service": app]) { $1 }
        return StartPrediction(
            [try GatedUnit(unitName("app"), cluster: "web")], mounts: MountTable(""),
            ignoringRefusals: ignoringRefusals)
    }

    @Test("a required unit of any type that systemd cannot load is a blocker")
    func blockers() async {
        await #expect(processExitsWith: .success) { try Self.checkBlockers() }
    }

    private static func checkBlockers() throws {
        let systemd = try FakeSystemd(on: FakeMachine())
        let types = ["service", "socket", "automount", "target", "timer", "path"]
        for setting in ["Requires", "Requisite", "BindsTo"] {
            for name in types.map({ "a.\($0)" }) + ["a@b.socket"] {
                let prediction = try predict([setting: [.text(name)]], on: systemd)
                #expect(prediction.blockers == ["the required \(name) is not installed"])
            }
        }
        let states = ["masked": "is masked", "bad-setting": "has an error in its unit file"]
        for (state, problem) in states {
            for name in (types + ["mount", "swap", "slice", "device"]).map({ "a.\($0)" }) {
                let prediction = try predict(
                    ["Requires": [.text(name)]],
                    [name: ["LoadState": .text(state), "ActiveState": "active"]], on: systemd)
                #expect(prediction.blockers == ["the required \(name) \(problem)"])
            }
        }
        let beforeJoin = try predict(
            ["Requires": ["a.socket"]], on: systemd, ignoringRefusals: true)
        #expect(beforeJoin.blockers == ["the required a.socket is not installed"])
    }

    @Test("the requirements of a required unit count, unless systemd would not start that unit")
    func indirect() async {
        await #expect(processExitsWith: .success) { try Self.checkIndirect() }
    }

    private static func checkIndirect() throws {
        let systemd = try FakeSystemd(on: FakeMachine())
        let others: [String: Settings] = [
            "a.target": ["Requires": ["app.service", "db.socket"], "Wants": ["web.socket"]],
            "b.target": ["BindsTo": ["a.target"]],
        ]
        let blocker = "db.socket, which a.target requires, is not installed"
        let cases: [(Settings, [String])] = [
            (["Requires": ["a.target"]], [blocker]),
            (["Requisite": ["a.target"], "Requires": ["b.target"]], [blocker]),
            (["Requisite": ["a.target"]], []), (["Wants": ["a.target"]], []),
        ]
        for (app, blockers) in cases {
            #expect(try predict(app, others, on: systemd).blockers == blockers)
        }
    }

    @Test("an absent unit that can appear without a unit file is at most a doubt")
    func doubts() async {
        await #expect(processExitsWith: .success) { try Self.checkDoubts() }
    }

    private static func checkDoubts() throws {
        let systemd = try FakeSystemd(on: FakeMachine())
        let others: [String: Settings] = [
            "unmounted.mount": ["ActiveState": "inactive"],
            "manual.mount": ["ActiveState": "active"],
            "shared.mount": [
                "ActiveState": "inactive", "FragmentPath": "/run/systemd/generator/shared.mount",
                "BindsTo": ["dev-a.device"], "After": ["dev-a.device"],
            ],
            "dev-a.device": ["ActiveState": "inactive"], "dev-b.device": ["ActiveState": "active"],
            "new.slice": ["ActiveState": "inactive"],
        ]
        let absentDevice = ["the required dev-a.device is not present"]
        let cases: [(Settings, [String])] = [
            (["Requires": ["a.mount"]], ["the required a.mount is not installed"]),
            (["Requires": ["a.swap"]], ["the required a.swap is not installed"]),
            (["Requires": ["a.scope"]], ["the required a.scope is not installed"]),
            (["Requires": ["unmounted.mount"]], ["the required unmounted.mount is not installed"]),
            (["Requires": ["manual.mount", "shared.mount", "new.slice"]], []),
            (["BindsTo": ["dev-a.device", "dev-b.device"]], absentDevice),
            (["Requires": ["dev-a.device"], "After": ["dev-a.device"]], absentDevice),
            (["Requires": ["dev-a.device"]], []),
            (["BindsTo": ["dev-a.device"], "Wants": ["attach.service"]], []),
        ]
        for (app, doubts) in cases {
            let prediction = try predict(app, others, on: systemd)
            #expect(prediction.blockers == [] && prediction.doubts == doubts, "\(app)")
        }
    }
}

struct MountPathTests {
    @Test(
        "files on a disk that is not mounted yet are not missed, whatever its path contains",
        arguments: [
            (#"no\x2dsuch-caf\xc3\xa9.mount"#, "/no-such/café"),
            (#"no\x2dsuch-my\x20data.mount"#, "/no-such/my data"),
            (#"no\x2dsuch-a\x5cx2db.mount"#, #"/no-such/a\x2db"#),
            (#"no\x2dsuch-data.automount"#, "/no-such/data"),
        ])
    func pendingMount(name: String, path: String) throws {
        let app = try unit([
            "User": "", "Requires": [.text(name)], "WorkingDirectory": .text("\(path)/app"),
        ])
        #expect(app.settings.mountPoints == [path])
        let prediction = StartPrediction([app], mounts: MountTable(""))
        #expect(prediction.blockers + prediction.doubts == [])
    }

    @Test("the kernel's escapes in the mount table are decoded")
    func mountTable() {
        let table = MountTable(
            #"""
            /dev/sdb /srv/café\0401 ext4 rw 0 0
            /dev/sdc /srv/a\134040\011b ext4 rw 0 0
            systemd-1 /srv/my\040data autofs rw 0 0
            """#)
        #expect(table.isMountPoint("/srv/café 1"))
        #expect(table.isMountPoint("/srv/a\\040\tb"))
        #expect(table.isAutomounted("/srv/my data/app"))
    }
}
