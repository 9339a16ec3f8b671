import RaftCommandLine
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite struct ResourceTests {
    private func options(_ commandLine: String) throws -> ServiceOptions? {
        let syntax = ProgramSyntax(
            "raftd", "", explanation: "", flags: ServiceOptions.flags,
            trailingArguments: .init("COMMAND", ""),
            sections: [], examples: [])
        guard
            case .run(let arguments) = try syntax.parse(
                commandLine.split(separator: " ").map(String.init))
        else { return nil }
        return try ServiceOptions(arguments)
    }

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
            "--check-on all", "--check-command true --check-on some",
            "--check-command true --check-on all --unit a",
            "--check-command true --check-on all -- sleep",
        ])
    func invalidFlags(words commandLine: String) {
        #expect(throws: UsageError.self) { try options(commandLine) }
    }

    @Test("only the leader runs the health check unless --check-on all is given")
    func checkScope() throws {
        #expect(try options("--check-command true")?.checkScope == .leader)
        #expect(try options("--check-command true --check-on all")?.checkScope == .all)
    }

    @Test(
        "--unit adds the .service suffix, drops duplicates, and makes resign the default exit policy"
    )
    func unitDefaults() throws {
        let service = try options("--unit php8.2-fpm --unit a@b.service --unit php8.2-fpm.service")
        #expect(service?.units.map(\.description) == ["php8.2-fpm.service", "a@b.service"])
        #expect(service?.exitPolicy == .resign)
    }

    @Test("special characters in cluster and unit names are escaped in the path of the gate file")
    func gatePathEscaping() throws {
        let gate = UnitGate(try #require(UnitName(#"a@x\x2d"#)), cluster: "../%i $b")
        #expect(gate.path == "/run/raft/..+2f+25i+20+24b/a+40x+5cx2d.service.gate")
    }

    @Test(
        "a combining Unicode character cannot hide a special character from quoting or validation")
    func combiningCharacters() {
        #expect("a\"\u{301}\u{600}$".quotedForEnvironmentFile == "\"a\\\"\u{301}\u{600}\\$\"")
        #expect(UnitName("a\u{600}") == nil)
    }

    @Test("the control group path of a unit includes all of its parent slices")
    func controlGroupPath() throws {
        let group = InstalledUnit.controlGroupPath(
            of: try #require(UnitName("cpu")), in: "system-db.slice")
        #expect(group == "/system.slice/system-db.slice/_cpu.service")
    }

    @Test(
        "only another machine's ARP or NDP announcement shows that the floating address is in use",
        arguments: ["10.0.1.99", "fd00::99"])
    func otherHolder(host: String) throws {
        let address = try #require(SocketAddress(host: host, port: 0))
        let own = AddressResolutionFrames(about: address, from: [2, 0, 0, 0, 0, 1])
        let other = AddressResolutionFrames(about: address, from: [2, 0, 0, 0, 0, 2])
        #expect(
            own.conflictingHardwareAddress(in: other.announcement(isRouter: false)) == [
                2, 0, 0, 0, 0, 2,
            ])
        #expect(own.conflictingHardwareAddress(in: own.announcement(isRouter: false)) == nil)
        #expect(own.conflictingHardwareAddress(in: other.probe) == nil)
    }

    @Test("a D-Bus message is decoded only when all of its bytes have arrived")
    func partialBusMessage() throws {
        let names = try ["a", "nginx"].map { try #require(UnitName($0)) }
        let bytes = BusCall.listUnits(names).encoded(serial: 1)
        for count in 0..<bytes.count {
            var part = bytes.prefix(count)
            #expect(BusMessage(from: &part) == nil)
        }
        var twice = (bytes + bytes)[...]
        for _ in 0..<2 {
            let message = BusMessage(from: &twice)
            #expect(message?.body[0] == .list([.text("a.service"), .text("nginx.service")]))
        }
    }
}
