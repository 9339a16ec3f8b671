import Raft
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import Testing

@testable import RaftControl
@testable import RaftctlTestKit

@Suite("The hidden commands for run-cluster.sh")
struct ScriptCommandsTests {
    private static let three = "1 127.0.0.1:7001,2 127.0.0.1:7002,3 127.0.0.1:7003"

    /// Creates a file from a list such as `three`.
    private func file(_ peers: String, _ settings: String = "") throws -> ScriptClusterFile {
        let entries = peers.split(separator: ",").map { $0.split(separator: " ") }
            .map { #"{"id": \#($0[0]), "address": "\#($0[1])"}"# }.joined(separator: ",")
        let text = #"{"cluster": "demo", \#(settings) "_former": [7], "peers": [\#(entries)]}"#
        return try ScriptClusterFile(Array(text.utf8), named: "cluster.json")
    }

    @Test(
        "added peers get the next ids and ports, or lower ones at the end of the range",
        arguments: [
            (three, "4 127.0.0.1:7004,5 127.0.0.1:7005"),
            ("9 a:07003,0 b:7001,2 [::1]:7002", "10 [::1]:7004,11 [::1]:7005"),
            (
                "1 a:65535,9007199254740991 a:65533,3 a:1",
                "9007199254740990 a:65534,9007199254740989 a:65532"
            ),
        ])
    func growing(peers: String, added: String) throws {
        let expected = try file("\(peers),\(added)").configuration
        #expect(try file(peers).resized(to: 5).configuration == expected)
    }

    @Test(
        "a running cluster can gain or lose peers, but keeps its addresses, timing and keys",
        arguments: [
            (three + ",4 127.0.0.1:7004", #""heartbeatMilliseconds": 100,"#, ""),
            ("3 127.0.0.1:07003,1 [::ffff:127.0.0.1]:7001", #""unsigned": "accepted","#, ""),
            ("1 127.0.0.1:7001,2 127.0.0.1:7002,4 127.0.0.1:7003", "", "the ids"),
            ("1 127.0.0.1:7001,2 127.0.0.1:7002,3 127.0.0.1:7004", "", "the ids"),
            (three, #""keyFile": "key","#, #""keyFile" has"#),
        ])
    func changing(peers: String, settings: String, start: String) throws {
        let running = try file(Self.three).configuration
        let reason = try file(peers, settings).reasonAgainstReload(running) ?? ""
        #expect(reason.split(separator: " ").prefix(2).joined(separator: " ") == start)
    }

    @Test("a peer's sockets are spelled as in /proc/net/udp, with the wildcards that cover them")
    func sockets() throws {
        let any = String(repeating: "0", count: 32)
        let lines = try file("1 [::ffff:127.0.0.2]:080,2 [::1]:7002", #""keyFile": "a\\b\n","#)
            .linesForScript()
        let expected = [
            #"a\\b\n"#, "1 80 0200007F:0050 00000000:0050 \(any):0050",
            "2 7002 00000000000000000000000001000000:1B5A \(any):1B5A \(any):1B5A",
        ]
        #expect(lines == expected)
    }

    @Test(
        "the queries print plain words, and fail if a peer does not agree",
        arguments: [
            ("agreement --timeout 10s", [], "1 4\n"), ("agreement --timeout 100ms", [3], ""),
            ("service --timeout 10s", [], "1\n"), ("follower --timeout 10s", [], "2\n"),
            ("members", [], "1 2 3\n"),
        ] as [(String, Set<UInt64>, String)])
    func queries(line: String, silent: Set<UInt64>, text: String) throws {
        let peers = try FakePeers(.init(silent: silent))
        defer { peers.stop() }
        let outcome = peers.run("run-cluster \(line)")
        #expect(outcome.text == text && (outcome.status == .done) == !text.isEmpty)
    }
}
