import RaftCommandLine
import RaftPOSIX
import RaftResources
import Testing

@testable import RaftSetup

@Suite("The systemd drop-in that raftctl init and join write, and that raftctl invite reads")
struct ExecStartLineTests {
    private static let template = """
        # /usr/lib/systemd/system/raftd@.service
        [Service]
        ExecStart=/usr/bin/raftd --data-dir %S/raft/%i

        """

    private func dropIn(_ words: [String], gates: [UnitGate] = []) throws -> [String] {
        let line = try #require(ExecStartLine(unit: Self.template))
        return try ServiceDefinition(words).dropInText(basedOn: line, gates: gates).split(
            separator: "\n"
        )
        .dropFirst(3).map(String.init)
    }

    private func service(in dropIn: String) throws -> [String] {
        try ServiceDefinition(#require(ExecStartLine(unit: Self.template + dropIn))).raftdArguments
    }

    @Test(
        "an argument in ExecStart is escaped so that systemd passes it on unchanged",
        arguments: [
            ("/bin/app", "/bin/app"), ("", #""""#), ("a b", #""a b""#), (";", #"";""#),
            ("10.0.1.9%eth0", "10.0.1.9%%eth0"), ("${HOME}", #""$${HOME}""#),
            (#"'"\"#, #""'\"\\""#), ("é\n", #""\xc3\xa9\x0a""#),
        ])
    func spelling(_ argument: String, _ spelling: String) {
        #expect(argument.escapedForSystemd == spelling)
    }

    @Test(
        "shell quoting preserves an apostrophe that is part of a larger grapheme cluster"
    )
    func shellWords() throws {
        for word in ["it's", "a'\u{301} b", "\u{600}' b", "'\u{200d}$HOME'\u{200d}"] {
            #expect(try Array(runInShell("printf %s \(word.shellQuoted)").utf8) == Array(word.utf8))
        }
    }

    @Test(
        "arguments with arbitrary bytes are unchanged after being written to a systemd drop-in and read back"
    )
    func roundTrip() throws {
        let partners = Array("%$\\\"'{ x".utf8)
        let command = (1...UInt8.max).flatMap { byte in
            partners.flatMap {
                [String(systemBytes: [byte, $0]), String(systemBytes: [$0, byte])]
            }
        }
        let words = ["--cleanup", "echo \"$A\" 100%\n", "--", "app"] + command
        let read = try service(in: dropIn(words).joined(separator: "\n"))
        #expect(read.map(\.systemBytes) == words.map(\.systemBytes))
    }

    @Test(
        "a hand-written drop-in is parsed with systemd's rules for quotes, escapes and continuation lines"
    )
    func handWritten() throws {
        let text = #"""
            [Service]
            ExecStart=
            ExecStart = raftd --log-level debug \
            # ExecStart=raftd --standby
              --check-command 'curl "a b"' --grace=5s --watch-config -- app\sone\101\u00e9 --id a$b
            """#
        #expect(
            try service(in: text) == [
                "--grace", "5s", "--check-command", "curl \"a b\"", "--", "app oneAé", "--id",
                "a$b",
            ])
        #expect(
            ExecStartLine(unit: text)?.value(replacingServiceWith: ["--standby"])
                == "raftd --log-level debug --watch-config --standby")
    }

    @Test(
        "a service argument is rejected if it contains a specifier or variable that systemd would expand",
        arguments: ["%i", "$A", "a${A}"])
    func inserted(_ word: String) {
        #expect(throws: UsageError.self) { try service(in: "ExecStart=raftd -- app \(word)") }
    }

    @Test("parsing ExecStart returns nil if the line is empty or starts a program other than raftd")
    func otherProgram() {
        #expect(ExecStartLine(unit: Self.template + "ExecStart=/bin/sh -c raftd") == nil)
        #expect(ExecStartLine(unit: Self.template + "ExecStart=") == nil)
    }

    @Test(
        "the systemd drop-in grants raftd only the privileges that its service needs, and a program gets a watchdog"
    )
    func rights() throws {
        let start = "ExecStart=/usr/bin/raftd --data-dir %S/raft/%i"
        let watchdog = ["WatchdogSec=2500ms", "WatchdogSignal=SIGKILL"]
        #expect(try dropIn(["--", "app"]) == ["\(start) -- app"] + watchdog)
        #expect(
            try dropIn(["--floating-ip", "10.0.1.99"]) == [
                "\(start) --floating-ip 10.0.1.99", "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW",
                "CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW",
            ])
        let gates = [UnitGate(try #require(UnitName("nginx")), cluster: "web")]
        #expect(
            try dropIn(["--unit", "nginx"], gates: gates)
                == ["\(start) --unit nginx", "User=root"] + watchdog
                + gates.map(\.fallbackStopLine)
                + ["TimeoutStopSec=86450", "TimeoutStartSec=86480"])
    }

    @Test("the drop-in raises TimeoutStopSec if the service has a long --grace period")
    func grace() throws {
        #expect(try dropIn(["--grace", "10s", "--", "app"]).last == "WatchdogSignal=SIGKILL")
        #expect(try dropIn(["--grace", "2m", "--", "app"]).last == "TimeoutStopSec=170")
    }

    @Test("the drop-in of a witness names the floating addresses, so that its lookups ignore them")
    func witnessAddresses() throws {
        let line = try #require(ExecStartLine(unit: Self.template))
        let service = try ServiceDefinition(["--floating-ip", "10.0.1.99/24"])
        let text = try service.forPeer(withPriority: 0)
            .dropInText(basedOn: line, gates: [], othersAddresses: service.options.addresses)
        #expect(text.hasSuffix("\nEnvironment=RAFT_FLOATING_IPS=10.0.1.99\n"))
    }

    @Test("the ExecStart line of a witness (a peer with priority 0) omits the service's arguments")
    func witness() throws {
        let service = try ServiceDefinition(["--unit", "nginx"])
        #expect(try service.forPeer(withPriority: 0).raftdArguments == [])
        #expect(try service.forPeer(withPriority: 1) == service)
    }
}
