import RaftCommandLine
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite struct ResourceTests {
    @Test(
        "a floating address prints as the text from which it was parsed",
        arguments: ["10.0.1.99", "10.0.1.99/24", "10.0.1.99%eth0", "fd00::9/64%bond0.7"])
    func addressRoundTrip(text: String) {
        #expect(FloatingAddress(text)?.description == text)
    }

    @Test(
        "invalid or conflicting service flags cause a usage error",
        arguments: [
            "--floating-ip db1", "--floating-ip 0.0.0.0", "--floating-ip 224.0.0.1",
            "--floating-ip 10.0.1.99/33", "--floating-ip 10.0.1.99/", "--floating-ip 10.0.1.99%",
            "--floating-ip 10.0.1.99%eth0/24", "--floating-ip fe80::9",
            "--floating-ip 10.0.1.99 --floating-ip 10.0.1.99/24", "--unit a.socket", "--unit a@",
            "--unit a/b", "--unit a -- sleep", "--unit a --standby", "--unit a --stop-signal QUIT",
            "--standby", "--check-on all", "--check-command true --check-on some",
            "--check-command true --check-on all --unit a",
            "--check-command true --check-on all -- sleep",
        ])
    func invalidFlags(words commandLine: String) {
        #expect(throws: UsageError.self) { try options(commandLine) }
    }

    @Test("without --grace, only a unit's own timeout limits its planned stop")
    func grace() throws {
        let cases: [(String, grace: Int, planned: Int)] = [
            ("--standby -- a", 10, 10), ("--unit a", 10, 86_400), ("--unit a --grace 5", 5, 5),
            ("--floating-ip 10.0.1.9 --floating-ip fe80::9%eth0 --grace 1m", 60, 60),
        ]
        for (flags, grace, planned) in cases {
            let service = try options(flags)
            #expect([service.grace, service.plannedGrace] == [.seconds(grace), .seconds(planned)])
        }
    }

    @Test("a command mentions an address in any notation, but not as a part of a longer address")
    func mentions() {
        let cases = [
            ("10.0.1.9", "ip address add 10.0.1.9/24", true), ("10.0.1.9", "ping 10.0.1.99", false),
            ("fd00::9", "curl http://[FD00:0::9]/", true), ("fd00::9", "true", false),
        ]
        for (address, command, isMentioned) in cases {
            #expect(FloatingAddress(address)?.isMentioned(in: command) == isMentioned)
        }
    }

    @Test("only the leader runs the health check unless --check-on all is given")
    func checkScope() throws {
        #expect(try options("--check-command true").checkScope == .leader)
        #expect(try options("--check-command true --check-on all").checkScope == .all)
    }

    @Test(
        "--unit adds the .service suffix, drops duplicates, and makes resign the default exit policy"
    )
    func unitDefaults() throws {
        let service = try options("--unit php8.2-fpm --unit a@b.service --unit php8.2-fpm.service")
        #expect(service.units.map(\.description) == ["php8.2-fpm.service", "a@b.service"])
        #expect(service.exitPolicy == .resign)
    }

    @Test("special characters in cluster and unit names are escaped in the path of the gate file")
    func gatePathEscaping() throws {
        let gate = UnitGate(try #require(UnitName(#"a@x\x2d"#)), cluster: "../%i $b")
        #expect(gate.path == "/run/raft/..+2f+25i+20+24b/a+40x+5cx2d.service.gate")
        #expect(UnitGate(gate.unit, cluster: "..").directory == "/run/raft/+2e+2e")
    }

    @Test(
        "a combining Unicode character cannot hide a special character from quoting or validation")
    func combiningCharacters() {
        #expect("a\"\u{301}\u{600}$".quotedForEnvironmentFile == "\"a\\\"\u{301}\u{600}\\$\"")
        #expect(UnitName("a\u{600}") == nil && UnitName("\u{EA}") == nil)
    }

    @Test("the control group path of a unit includes all of its parent slices")
    func controlGroupPath() throws {
        let group = InstalledUnit.controlGroupPath(
            of: try #require(UnitName("cpu")), in: "system-db.slice")
        #expect(group == "/system.slice/system-db.slice/_cpu.service")
    }

    @Test("a conflict between flags is explained with its remedy")
    func conflicts() {
        let cases: [(flags: String, message: String)] = [
            ("--unit a --standby", "--unit excludes --standby"),
            ("--unit a --stop-main-first", "--unit excludes --stop-main-first: set KillSignal="),
            ("--floating-ip fe80::9", "needs its interface: fe80::9%eth0"),
        ]
        for (flags, message) in cases {
            let error = #expect(throws: UsageError.self) { try options(flags) }
            #expect(error?.description.contains(message) == true, "\(flags)")
        }
    }

    @Test("an empty shell command counts as none, and a command's defaults differ from a unit's")
    func commandDefaults() throws {
        let service = try options("--cleanup= --on-change=a --stop-signal QUIT -- server")
        #expect([service.cleanup, service.onChange] == [nil, "a"])
        #expect(service.exitPolicy == .restart && service.stopSignal == StopSignal("QUIT"))
    }

    @Test("addresses and unit names are accepted only within the limits of Linux and systemd")
    func limits() {
        let addresses = ["10.0.1.9/32", "fd00::9/128", "10.0.1.9%fifteen-letters"]
        let badAddresses = [
            "255.255.255.255", "10.0.1.9/0", "fd00::9/129", "10.0.1.9/24/8", "10.0.1.9%a%b",
            "10.0.1.9%sixteen-letters.", "10.0.1.9%eth0:1", "10.0.1.9%a b",
        ]
        #expect((addresses + badAddresses).filter { FloatingAddress($0) != nil } == addresses)

        let longest = String(repeating: "a", count: 255 - ".service".count)
        let names = [longest, "a:b"]
        let badNames = [longest + "a", "", ".service", "@a", "a b"]
        #expect((names + badNames).filter { UnitName($0) != nil } == names)
    }
}
