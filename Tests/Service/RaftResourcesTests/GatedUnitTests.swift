import RaftPOSIX
import Testing

@testable import RaftResources

private func texts(_ texts: String...) -> BusValue { .list(texts.map(BusValue.text)) }

/// Returns commands in the format of systemd's `ExecStart` property: the program, its arguments,
/// and whether it has the prefix `-`.
private func commands(_ programs: String..., ignoringFailure: Bool = false) -> BusValue {
    .list(programs.map { .list([.text($0), texts($0), .number(ignoringFailure ? 1 : 0)]) })
}

private func environmentFile(_ path: String, isOptional: Bool = false) -> BusValue {
    .list([.list([.text(path), .number(isOptional ? 1 : 0)])])
}

private func systemCalls(allowing isAllowList: Bool, _ names: [String]) -> BusValue {
    .list([.number(isAllowList ? 1 : 0), .list(names.map(BusValue.text))])
}

private let gatePath = "/run/raft/web/app.service.gate"
private let sandbox: Settings = ["NoExecPaths": texts("/"), "ExecPaths": texts("/opt/app")]
private let rootPreparation = BusValue.list([
    .list([.text("/bin/mkdir"), texts("/bin/mkdir"), texts("privileged")])
])

/// Returns the `ExecCondition` properties of a unit whose gate systemd has loaded.
private func loadedGate(asRoot: Bool) -> Settings {
    let condition = [.text("/usr/bin/test"), texts("/usr/bin/test", "-e", gatePath)]
    return [
        "ExecCondition": .list([.list(condition + [.number(0)])]),
        "ExecConditionEx": .list([.list(condition + [asRoot ? texts("privileged") : texts()])]),
    ]
}

extension GatedUnit {
    fileprivate var writesGateAsRoot: Bool { dropIn.contains("ExecCondition=+") }
}

/// Tests of the gate, which is an `ExecCondition=` that lets a systemd unit start only on the
/// leader.
struct GatedUnitTests {
    @Test("the ExecCondition= that gates a unit runs as the unit's user if the sandbox allows that")
    func unprivileged() throws {
        let harmless: [Settings] = [
            [:],
            ["NoExecPaths": texts("/tmp", "-/var")],
            ["NoExecPaths": texts("/"), "ExecPaths": texts("/usr", "/bin", "/lib", "/lib64")],
            ["InaccessiblePaths": texts("-/run/dbus", "/run/raftx")],
            ["SystemCallFilter": systemCalls(allowing: false, ["mount:EPERM", "swapon"])],
            [
                "SystemCallFilter": systemCalls(
                    allowing: true, Array(UnitSettings.systemCallsOfGate))
            ],
            ["ExecStartPreEx": rootPreparation], ["WorkingDirectory": .text("/srv/app")],
            ["ExecStartPreEx": rootPreparation, "ReadOnlyPaths": ["/", "-/run/app"]],
            ["ExecStartPreEx": rootPreparation, "WorkingDirectory": "/srv/app", "User": "root"],
        ]
        for settings in harmless {
            let dropIn = try unit(settings).dropIn
            #expect(dropIn.contains("ExecCondition=/usr/bin/test -e \(gatePath)\n"), "\(settings)")
            #expect(!dropIn.contains("+"), "\(settings)")
        }
    }

    @Test(
        "the ExecCondition= that gates a unit runs as root if the unit's sandbox could make it fail"
    )
    func privileged() throws {
        let blocking: [Settings] = [
            sandbox,
            ["NoExecPaths": texts("/"), "ExecPaths": texts("/usr/bin", "/bin")],
            ["NoExecPaths": ["/", "/usr/bin"], "ExecPaths": ["/usr", "/bin", "/lib", "/lib64"]],
            ["InaccessiblePaths": texts("-/run/raft")],
            ["InaccessiblePaths": texts("/bin/sh")],
            ["SystemCallFilter": systemCalls(allowing: true, ["read", "write"])],
            ["SystemCallFilter": systemCalls(allowing: false, ["openat:EPERM"])],
            ["SystemCallFilter": systemCalls(allowing: false, ["getppid"])],
            ["ExecStartPreEx": rootPreparation, "WorkingDirectory": .text("/srv/app")],
            ["ExecStartEx": rootPreparation, "WorkingDirectory": .text("/srv/app")],
            ["AppArmorProfile": .list([.number(0), .text("app")])],
            ["ExecStartPreEx": rootPreparation, "ReadOnlyPaths": texts("/run/app")],
        ]
        for settings in blocking { #expect(try unit(settings).writesGateAsRoot, "\(settings)") }

        var hidden = try unit()
        hidden.isGateDirectoryPrivate = true
        #expect(hidden.writesGateAsRoot)
    }

    @Test(
        "a unit's installed ExecCondition= gate is outdated if it runs as the wrong user for the sandbox"
    )
    func outdated() throws {
        #expect(
            try unit(loadedGate(asRoot: true)).hasOutdatedGate && !unit(sandbox).hasOutdatedGate)
        #expect(try !unit(loadedGate(asRoot: true), sandbox).hasOutdatedGate)
        #expect(try !unit(loadedGate(asRoot: false)).hasOutdatedGate)
        #expect(try unit(loadedGate(asRoot: false), sandbox).hasOutdatedGate)
    }

    @Test(
        "a warning is given if another user could inject a library into an ExecCondition= that runs as root"
    )
    func exposure() throws {
        // Everybody may write to /tmp, and only root to /etc and /usr.
        let cases: [(Settings, path: String?)] = [
            (["EnvironmentFiles": environmentFile("/tmp/app.env")], "/tmp/app.env"),
            (["Environment": texts("LD_PRELOAD=libz.so.1 /tmp/own.so")], "/tmp/own.so"),
            (
                ["Environment": texts("LD_LIBRARY_PATH=lib"), "WorkingDirectory": .text("/tmp")],
                "/tmp/lib"
            ),
            (["EnvironmentFiles": environmentFile("/etc/no-such-app.env")], nil),
            (["Environment": texts("LD_PRELOAD=libz.so.1:/usr/lib/a.so", "DATA=/tmp")], nil),
            (["Environment": ["FOO=", "LD_PRELOAD=", "BAR"]], nil),
            (["Environment": ["LD_LIBRARY_PATH=/usr/lib:"], "WorkingDirectory": "~"], "~/"),
        ]
        for (settings, path) in cases {
            #expect(try unit(sandbox, settings).pathThatExposesRoot == path)
            #expect(try unit(settings).rootWarning == nil)
            #expect(try unit(sandbox, settings, ["User": .text("")]).rootWarning == nil)

            let outdated = try unit(loadedGate(asRoot: true), settings)
            #expect(outdated.pathThatExposesRoot == path && outdated.rootWarning == nil)

            var startOnly = try unit(settings)
            startOnly.runsConditionsAsRoot = true
            #expect(startOnly.pathThatExposesRoot == path)
        }
    }

    @Test("a gate blocks a start unless the unit treats each of its exit statuses as a success")
    func blocking() throws {
        let test: BusValue = ["test", ["/usr/bin/test", "-e", .text(gatePath)]]
        let script: BusValue = ["sh", ["/bin/sh", "-c", "test -e \(gatePath) || exit 254"]]
        let other: BusValue = ["sh", ["/bin/sh", "-c", "true"]]
        let cases: [(conditions: BusValue, successes: BusValue, blocks: Bool)] = [
            ([other], [], false), ([test], [], true), ([test], [1], false),
            ([test, script], [1], true), ([test, script], [1, 254], false),
        ]
        for (conditions, successes, blocks) in cases {
            let app = try unit(["ExecCondition": conditions, "SuccessExitStatus": [successes]])
            #expect(app.settings.canStartBeBlocked(by: app.gate) == blocks)
        }
    }

    @Test("only the gate's own commands decide whether the installed gate runs as root")
    func foreignConditions() throws {
        let script: BusValue = ["/bin/sh", "-c", "test -e \(gatePath) || exit 254"]
        for (line, isOwn) in [(script, true), (["/bin/true"], false)] as [(BusValue, Bool)] {
            let privileged: Settings = ["ExecConditionEx": [["", line, ["privileged"]]]]
            #expect(try unit(loadedGate(asRoot: false), privileged).hasOutdatedGate == isOwn)
        }
    }

    @Test("a private runtime directory needs a root gate only if the unit does not run as root")
    func privateDirectory() throws {
        let cases: [(Settings, asRoot: Bool)] = [
            (["User": "0"], false), (["User": "", "DynamicUser": 1], true),
        ]
        for (settings, asRoot) in cases {
            var app = try unit(settings)
            app.isGateDirectoryPrivate = true
            #expect(app.writesGateAsRoot == asRoot, "\(settings)")
        }
    }

    @Test("a sandbox shuts only a gate that is installed, and runs as the unit's user")
    func shutGate() throws {
        let gate = loadedGate(asRoot: false)
        var startOnly = try unit(gate, sandbox)
        startOnly.runsConditionsAsRoot = true
        let mayBeFilled: Settings = ["RootImage": "/a.raw", "Wants": ["deploy.service"]]
        let open = try [
            unit(sandbox), unit(loadedGate(asRoot: true), sandbox), startOnly,
            unit(gate, mayBeFilled),
        ]
        #expect(open.map(\.settingThatShutsGate) == [nil, nil, nil, nil])
    }

    @Test("the warning about a hidden gate names the remedy for the setting that hides it")
    func remedies() throws {
        let bind = "add BindReadOnlyPaths=/run/raft"
        let cases: [(Settings, remedy: String?)] = [
            (["RootDirectory": "/srv/no-such-root"], "add RootDirectoryStartOnly=yes"),
            (["RootImage": "/a.raw"], bind), (["TemporaryFileSystem": [["/run"]]], bind),
            (["RootImage": "/a.raw", "BindPaths": [["/run", "/run"]]], nil),
            (["TemporaryFileSystem": [["/var"]]], nil),
        ]
        for (settings, remedy) in cases {
            let warning = try unit(settings).hiddenGateWarning
            #expect(remedy.map { warning?.contains($0) == true } ?? (warning == nil), "\(settings)")
        }
    }
}

struct StartPredictionTests {
    private static let gone = "/opt/no-such-app/server"
    private let program: Settings = ["ExecStart": commands(gone)]
    private let directory: Settings = ["WorkingDirectory": .text("/opt/no-such-app")]

    /// Predicts the start on a machine that has every account but `gone` and `4711`, and cannot
    /// look up `ldap`.
    private func predict(_ units: GatedUnit..., mounts: String = "") -> StartPrediction {
        let accounts = AccountCache { account in
            if account == .user("ldap") { return .unknown }
            return [.user("gone"), .group("gone"), .group("4711")].contains(account)
                ? .missing : .found(home: "/no-home")
        }
        return StartPrediction(units, mounts: MountTable(mounts), accounts: accounts)
    }

    @Test("what is certain to fail a unit's start is a blocker")
    func blockers() throws {
        let gone = Self.gone
        let cases: [(Settings, String)] = [
            (["LoadState": .text("masked")], "app.service is masked"),
            (["LoadState": .text("not-found")], "app.service is not installed"),
            (program, "\(gone) does not exist"),
            (["ExecStartPre": commands(gone)], "\(gone) does not exist"),
            (["ExecStart": commands("no-such-app")], "no-such-app does not exist"),
            (["ExecStart": commands("/etc/passwd")], "/etc/passwd is not executable"),
            (["EnvironmentFiles": environmentFile(gone)], "\(gone) does not exist"),
            (
                ["ExecStart": commands("/usr/bin/no-such-app"), "Wants": texts("db.service")],
                "/usr/bin/no-such-app does not exist"
            ),
            (["User": .text("gone")], "the user gone does not exist"),
            (["Group": .text("gone")], "the group gone does not exist"),
            (["SupplementaryGroups": texts("adm", "gone")], "the group gone does not exist"),
            (directory, "the directory /opt/no-such-app does not exist"),
            (["WorkingDirectory": .text("~")], "the directory /no-home does not exist"),
            (sandbox, "NoExecPaths= keeps its gate shut"),
            (
                ["User": "gone", "Wants": ["network.target", "a.socket"]],
                "the user gone does not exist"
            ),
        ]
        for (settings, reason) in cases {
            #expect(try predict(unit(loadedGate(asRoot: false), settings)).blockers == [reason])
        }

        let onDisk = try unit(directory, ["Requires": texts("opt.mount")])
        #expect(predict(onDisk, mounts: "/dev/sdb /opt ext4 rw 0 0\n").blockers.count == 1)
    }

    @Test("what an earlier command or another unit might provide is only a doubt")
    func doubts() throws {
        let wants: Settings = ["Wants": texts("deploy.service")]
        let predictions = try [
            predict(unit(program, wants)), predict(unit(directory, wants)),
            predict(unit(["User": .text("gone")], wants)), predict(unit(), unit(program)),
            predict(unit(program, ["ExecStartPre": commands("/bin/sh")])),
            predict(unit(program, ["Requires": texts("mnt.mount")])),
            predict(unit(["ExecStart": commands("sh"), "ExecStartPost": commands(Self.gone)])),
        ]
        for prediction in predictions {
            #expect(prediction.blockers.isEmpty && prediction.doubts.count == 1, "\(prediction)")
        }
    }

    @Test("nothing is reported about what is optional, comes from systemd, or cannot be seen")
    func noFalseAlarm() throws {
        let units = try [
            unit(loadedGate(asRoot: false), ["AppArmorProfile": texts("", "app")]),
            unit(program, directory, ["RootDirectory": .text("/srv/root")]),
            unit(program, directory, ["BindPaths": .list([texts("/srv/app", "/opt/no-such-app")])]),
            unit(program, directory, ["Requires": texts(#"opt-no\x2dsuch\x2dapp.mount"#)]),
            unit(["ExecStart": commands("/tmp/no-such-app/server")]),
            unit(["ExecStart": commands(Self.gone, ignoringFailure: true)]),
            unit(["EnvironmentFiles": environmentFile(Self.gone, isOptional: true)]),
            unit(["User": .text("gone"), "Group": .text("gone"), "DynamicUser": .number(1)]),
            unit(["User": .text("ldap")]), unit(["User": "", "Group": "4711"]),
            unit(program, ["MountImages": [["/a.raw", "/opt"]]]),
            unit(
                loadedGate(asRoot: false),
                ["RootDirectory": "/srv/no-such-root", "Requires": ["srv.mount"]]),
            unit(["WorkingDirectory": .text("!/opt/no-such-app")]),
            unit(["WorkingDirectory": .text("/run/no-such-app")]),
            unit(["WorkingDirectory": .text("/var/lib/gone"), "StateDirectory": texts("gone/db")]),
        ]
        let automounted = try predict(
            unit(program, directory), mounts: "systemd-1 /opt/no-such-app autofs rw 0 0\n")
        for prediction in units.map({ predict($0) }) + [automounted] {
            #expect(prediction.blockers + prediction.doubts == [])
        }
    }

    @Test("a gate that another cluster has left behind is found")
    func gateOfOtherCluster() throws {
        let path = "/etc/systemd/system/app.service.d/raft-web.conf"
        let app = try unit(loadedGate(asRoot: false), ["DropInPaths": texts(path)])
        #expect(app.settings.gateDropIn(otherThan: app.gate) == nil)
        #expect(app.settings.gateDropIn(otherThan: UnitGate(app.gate.unit, cluster: "db")) == path)
    }

    @Test("a sandbox that hides the gate file is named as the reason why the unit cannot start")
    func hiddenGate() throws {
        let root: Settings = ["RootDirectory": .text("/srv/no-such-root")]
        let emptyRun: Settings = ["TemporaryFileSystem": .list([texts("/run", "ro")])]
        let bound: Settings = ["BindReadOnlyPaths": .list([texts("/run/raft", "/run/raft")])]
        let cases: [(Settings, Settings, String?)] = [
            (root, [:], "RootDirectory="), (root, bound, "RootDirectory="),
            (root, ["RootDirectoryStartOnly": .number(1)], nil),
            (emptyRun, [:], "TemporaryFileSystem="), (emptyRun, bound, nil),
        ]
        for (sandbox, remedy, setting) in cases {
            let app = try unit(loadedGate(asRoot: false), sandbox, remedy)
            #expect(app.settingThatShutsGate == setting)
            #expect((app.hiddenGateWarning == nil) == (setting == nil))
        }
    }
}
