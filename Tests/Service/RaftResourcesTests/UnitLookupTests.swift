import RaftPOSIX
import Testing

@testable import RaftResources

@Suite(
    "What raftd and raftctl find out about the units of this machine",
    .needsRight(to: .createNamespaces))
struct UnitLookupTests {
    @Test("a unit is found by its alias, and one that raftd could not start or kill is refused")
    func installed() async {
        await #expect(processExitsWith: .success) { try Self.checkInstalled() }
    }

    private static func checkInstalled() throws {
        let machine = try FakeMachine()
        _ = try FakeSystemd(
            on: machine,
            units: [
                "sql.service": ["Id": "db.service", "Slice": "a-b.slice"],
                "old.service": ["LoadState": "masked"], "bad.service": ["LoadState": "error"],
                #"a\x2db.service"#: ["LoadState": "masked"],
                #"c\x2dd.service"#: ["LoadState": "error"],
            ])
        let cases: [(before: String, unit: String, outcome: String)] = [
            ("", "sql", "db.service in /sys/fs/cgroup/a.slice/a-b.slice/db.service"),
            ("", "old", "old.service is masked"), ("", "new", "systemd has no unit new.service"),
            ("", "bad", "systemd cannot load bad.service (error)"),
            ("/sys/fs/cgroup/init.scope", "sql", "--unit needs cgroup.kill"),
            (SystemdConnection.path, "sql", "transient: systemd does not answer"),
            ("/run/systemd", "sql", "--unit needs systemd"),
        ]
        #expect(try lookUp(#"a\x2db"#).hasSuffix(#"run systemctl unmask 'a\x2db.service'"#))
        #expect(try lookUp(#"c\x2dd"#).hasSuffix(#"see systemctl status 'c\x2dd.service'"#))
        for (removed, unit, expected) in cases {
            if !removed.isEmpty { try machine.shell("rm -r \(removed)") }
            let outcome = try lookUp(unit)
            #expect(outcome.hasPrefix(expected))
        }
        try machine.write("/run/systemd/system/.keep")
        try machine.dropRoot()
        #expect(try lookUp("sql").hasPrefix("--unit needs root"))
    }

    private static func lookUp(_ unit: String) throws -> String {
        let name = try unitName(unit)
        do throws(ResourceError) {
            let found = try InstalledUnit(name)
            return "\(found.name) in \(found.controlGroup)"
        } catch {
            return (error.mayBeTransient ? "transient: " : "") + error.description
        }
    }

    @Test("the gate's user and the unit's start depend on what systemd says about other units")
    func gated() async {
        await #expect(processExitsWith: .success) { try Self.checkGated() }
    }

    private static func checkGated() throws {
        let systemd = try FakeSystemd(on: FakeMachine())
        let needsTwo: Settings = ["Requires": ["db.service", "a.service", "b.service"]]
        let cases: [(Settings, mode: BusValue, hasRootPrefix: Bool, refusal: String?)] = [
            ([:], 0o755, false, nil), ([:], 0o750, true, nil),
            (["PermissionsStartOnly": 1], 0o750, false, nil),
            (needsTwo, 0o711, false, "the required a.service is not installed"),
        ]
        for (settings, mode, hasRootPrefix, refusal) in cases {
            systemd.state.units = [
                "app.service": settings + ["User": "app"], "db.service": [:],
                "raftd@web.service": ["RuntimeDirectoryMode": mode],
            ]
            let app = try GatedUnit(unitName("app"), cluster: "web")
            #expect(app.dropIn.contains("=+") == hasRootPrefix)
            #expect(app.requiredUnits.compactMap(\.blocker).first == refusal)
        }

        systemd.state.units = [
            "app.service": ["WantedBy": ["boot.target"]], "boot.target": ["Job": [7, "/job/7"]],
        ]
        #expect(try StartCauses.units(starting: unitName("app")) == ["boot.target"])
        systemd.state.errors = ["GetAll": "Access denied"]
        #expect(throws: ResourceError.self) { try StartCauses.units(starting: unitName("app")) }
    }

    @Test("the service's program is looked for where the peer's own unit would look")
    func peer() async {
        await #expect(processExitsWith: .success) { try Self.checkPeer() }
    }

    private static func checkPeer() throws {
        let machine = try FakeMachine()
        try machine.write("/proc/self/mounts", "odd line\nsystemd-1 /net autofs\n")
        let systemd = try FakeSystemd(on: machine)
        func peer(_ settings: Settings) -> PeerUnit? {
            let start = command("/usr/bin/raftd -- $A a${B} $$C a$D")
            systemd.state.units["raftd@web.service"] = ["ExecStart": start] + settings
            return PeerUnit(instance: "web")
        }
        #expect(peer([:])?.arguments == ["--", "$A", "a${B}", "$C", "a$D"])
        #expect(peer(["ExecStart": command("/bin/sh -c raftd")]) == nil)
        let minute = try #require(peer(["TimeoutStopUSec": .number(60_000_000)]))
        #expect(minute.stopTimeoutWarning(grace: .seconds(10)) == nil)
        #expect(minute.stopTimeoutWarning(grace: .seconds(11))?.contains("Sec=61 in") == true)
        let unlimited = try #require(peer(["TimeoutStopUSec": .number(.max)]))
        #expect(unlimited.stopTimeoutWarning(grace: .seconds(11)) == nil)
        let path: Settings = ["Environment": ["PATH=/old", "PATH=/a:/b"]]
        let cases: [(Settings, program: String, [String]?)] = [
            (path, "app", ["/a/app", "/b/app"]), (path, "$C", ["/a/$C", "/b/$C"]),
            (path, "$A", nil), (path, "a${B}", nil), (path, "/net/app", nil),
            (path + ["EnvironmentFiles": [["/etc/app"]]], "app", nil),
            (path + ["ExecSearchPath": ["/opt"]], "app", nil),
            (["WorkingDirectory": "/srv"], "bin/app", ["/srv/bin/app"]),
            (["WorkingDirectory": "~"], "bin/app", nil), (["RootImage": "/a.raw"], "/app", nil),
        ]
        for (settings, program, paths) in cases {
            #expect(try #require(peer(settings)).possiblePaths(ofProgram: program) == paths)
        }
    }

    @Test(
        "a running unit gets a warning if a nameless container or a daemon would survive its kill")
    func escapes() async {
        await #expect(processExitsWith: .success) { try Self.checkEscapes() }
    }

    private static func checkEscapes() throws {
        let (nameless, outside) = ("which container", "outside its control group")
        let pidFile: Settings = ["PIDFile": "/run/app.pid"]
        let cases: [(Settings, [String], warning: String?)] = [
            ([:], ["server", "worker"], nil), ([:], ["su", "server@user.slice"], outside),
            ([:], ["podman-compose", "podman"], nil), ([:], ["python3", "docker"], nameless),
            ([:], ["podman", "conmon@machine.slice"], nil),
            ([:], ["sh", "podman", "httpd@system.slice/app.service/payload"], nil),
            (pidFile, ["server"], nil), (pidFile, ["server@user.slice"], outside),
            (pidFile, ["conmon@machine.slice"], nil), ([:], ["server@user.slice"], nil),
        ]
        for (settings, processes, expected) in cases {
            let rig = try UnitRig(settings, processes: processes)
            try rig.machine.write("/run/app.pid", "\(FakeMachine.firstProcess)\n")
            if processes.last == "docker" {
                try rig.machine.write(
                    "/proc/\(FakeMachine.firstProcess + 1)/cmdline", "docker\0run\0a\0")
            }
            let app = try InstalledUnit(unitName("app"))
            let warning = app.escapedProcessWarning(cleanup: nil)
            let found = warning.map { text in
                [nameless, outside].first(where: text.contains) ?? text
            }
            #expect(found == expected && app.escapedProcessWarning(cleanup: "end") == nil)
        }

        // The unit has stopped, and another process has got the id in its old file.
        let rig = try UnitRig(pidFile, processes: ["editor@user.slice"])
        try rig.machine.write("/run/app.pid", "\(FakeMachine.firstProcess)\n")
        try rig.machine.shell("rm -r \(FakeMachine.group)")
        #expect(try InstalledUnit(unitName("app")).escapedProcessWarning(cleanup: nil) == nil)
    }

    @Test("the warnings read other units from systemd, and no script from an automounted disk")
    func warnings() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig(["ExecStart": command("/srv/start"), "BoundBy": ["b.service"]])
            rig.systemd.state.units["b.service"] = [:]
            try rig.machine.write("/srv/start", "#!/bin/sh\nexec docker run app\n")
            let app = try InstalledUnit(unitName("app"))
            for type in ["ext4", "autofs"] {
                try rig.machine.write("/proc/self/mounts", "disk /srv \(type) rw 0 0\n")
                let all = UnitWarnings(units: [app], options: try options("--unit app")).all
                #expect(all.count == 1 && all[0].hasPrefix("b.service stops with"))
                let danger = UnitContainers(of: app, cleanup: nil).reasonToRefuse(
                    mayStartPrograms: false)
                #expect((danger != nil) == (type == "ext4"))
            }
        }
    }
}
