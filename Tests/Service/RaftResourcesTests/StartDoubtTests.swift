import RaftPOSIX
import Testing

@testable import RaftResources

@Suite("Which missing units and files a start prediction mentions, and how often")
struct StartDoubtTests {
    private static let others: [String: Settings] = [
        "dev-a.device": ["LoadState": "loaded", "ActiveState": "inactive"],
        "dev-m.device": ["LoadState": "masked", "ActiveState": "inactive"],
        "data.mount": [
            "LoadState": "loaded", "ActiveState": "inactive", "FragmentPath": "/etc/data.mount",
            "BindsTo": ["dev-a.device"],
        ],
        "-.mount": ["LoadState": "loaded", "ActiveState": "active", "Perpetual": 1],
    ]

    /// Returns the unit `app`, for which every required unit that is not in `others` is missing.
    private func app(_ settings: Settings) throws -> GatedUnit {
        var app = try unit(settings)
        app.requiredUnits = RequiredUnit.all(of: app.settings) {
            BusValue(settings: Self.others[$0] ?? ["LoadState": "not-found"])
        }
        return app
    }

    private func problems(_ units: GatedUnit..., ignoringRefusals: Bool = false) -> [String] {
        let prediction = StartPrediction(
            units, mounts: MountTable(""), accounts: AccountCache { _ in .found(home: "/no-home") },
            ignoringRefusals: ignoringRefusals)
        return prediction.blockers + prediction.doubts.map { "doubt: \($0)" }
    }

    @Test("a device is missed only if the service's single unit requires it directly")
    func devices() throws {
        let direct = try app(["BindsTo": ["dev-a.device"]])
        #expect(problems(direct) == ["doubt: the required dev-a.device is not present"])
        #expect(try problems(direct, app([:])) == [])
        let behindMount = try app(["BindsTo": ["data.mount"], "After": ["dev-a.device"]])
        #expect(problems(behindMount) == [])
        let masked = try app(["BindsTo": ["dev-m.device"]])
        #expect(problems(masked) == ["the required dev-m.device is masked"])
    }

    @Test("only a device or a unit without a file can change while the unit files stay the same")
    func changes() throws {
        let changing = ["dev-a.device", "manual.mount"]
        let names = changing + ["data.mount", "-.mount", "db.service"]
        #expect(
            try names.filter { try app(["Requires": [.text($0)]]).canChangeAtRunTime } == changing)
    }

    @Test("a problem that several units share is mentioned once")
    func duplicates() throws {
        let cases: [(Settings, problem: String)] = [
            (["Requires": ["a.socket"]], "the required a.socket is not installed"),
            (["Requires": ["a.swap"]], "doubt: the required a.swap is not installed"),
            (["ExecStart": command("/opt/no-such")], "doubt: /opt/no-such does not exist"),
            (["ExecStart": command("/usr/bin/no-such")], "/usr/bin/no-such does not exist"),
        ]
        for (settings, problem) in cases {
            #expect(try problems(app(settings), app(settings)) == [problem])
        }
    }

    @Test("a masked unit has no other problem, and none for a caller that ignores refusals")
    func masked() throws {
        let masked = try app([
            "LoadState": "masked", "Requires": ["a.socket"], "ExecStart": command("/opt/no-such"),
        ])
        #expect(problems(masked) == ["app.service is masked"])
        #expect(problems(masked, ignoringRefusals: true) == [])
    }

    @Test("files are looked for where systemd would look, and not where it provides them")
    func files() throws {
        let cases: [(Settings, [String])] = [
            (["ExecStart": command("sh"), "ExecSearchPath": ["/no-such"]], ["sh does not exist"]),
            (["ExecStart": command("/etc/passwd"), "Requires": ["etc.automount"]], []),
            (["WorkingDirectory": "~", "DynamicUser": 1], []),
            (["EnvironmentFiles": [["/no-such/*.env", 0]]], []),
            (["WorkingDirectory": "/no-such", "TemporaryFileSystem": [["/no-such/tmp"]]], []),
        ]
        for (settings, expected) in cases {
            #expect(try problems(unit(settings)) == expected, "\(settings)")
        }
    }
}
