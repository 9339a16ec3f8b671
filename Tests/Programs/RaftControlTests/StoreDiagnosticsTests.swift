import Raft
import RaftClient
import RaftCommandLine
import RaftPOSIX
import RaftStore
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict
@testable import RaftctlTestKit
@testable import raftctl

@Suite("How raftctl reports problems with the store, and displays keys and values")
struct StoreDiagnosticsTests {
    @Test(
        "raftctl check warns if the store is nearly full, and fails if it is full",
        arguments: [
            (3_700_000, nil), (3_800_000, "! the store has little room left (3800000 of 4194304"),
            (4_190_000, "✗ the store is full (4190000 of 4194304 bytes are used by 7 keys): make"),
        ] as [(UInt64, String?)])
    func full(bytes: UInt64, line: String?) throws {
        let view = try changedView { reports in
            reports[0].store = StoreReport(
                revision: LogIndex(9), keys: 7, bytes: bytes, logBytes: 0)
            reports[1].store = StoreReport(
                revision: LogIndex(1), keys: 7, bytes: 1 << 22, logBytes: 0)
        }
        let lines = view.verdict.lines(TextPainter(isOn: false)).dropLast()
        #expect(lines.map { String($0.prefix(line?.count ?? 0)) } == (line.map { [$0] } ?? []))
        #expect(view.verdict.passesCheck == (line?.first != "✗"))
        let colour: Colour = line == nil ? .good : .doubtful
        #expect(
            view.tableLines(TextPainter(isOn: true)).last
                == TextPainter(isOn: true)(view.verdict.summary, colour))
        #expect(view.verdictEventJSON.contains(#""tone":"\#(colour.tone)""#))
    }

    @Test(
        "if a majority of the peers have full disks, raftctl check and the store commands report that as the cause"
    )
    func disks() throws {
        #expect(try changedView { $0[1].isDiskFull = true }.verdict.storeStallExplanation == nil)
        let peers = try FakePeers()
        defer { peers.stop() }
        peers.change {
            $0.hasStore = false
            $0.fullDisks = [1, 3]
        }
        let cause =
            "the store waits until a majority can save entries, and the disks of peers 1 and 3 are "
            + "full: make some room"
        #expect(peers.run("get a --timeout 100ms").error == "no answer within 100 ms: \(cause)")
        #expect(
            peers.run("check --timeout 20s").text.contains("✗ the store waits until a majority"))
        peers.change {
            $0.hasStore = true
            $0.losesRepliesToChanges = true
        }
        #expect(peers.run("put a 1 --timeout 1000").error.hasSuffix(cause))
    }

    @Test(
        "delete --prefix removes the keys that start with the prefix, and rejects an empty prefix")
    func prefix() throws {
        let peers = try FakePeers()
        defer { peers.stop() }
        for key in ["job", "jobs/1", "jobs/2"] { _ = peers.run("put \(key) 1") }
        #expect(peers.run("delete --prefix jobs/ --term 3").status == .forbidden)
        #expect(peers.run("delete --prefix jobs/ --if-revision 2").status == .usage)
        #expect(throws: UsageError.self) {
            try Raftctl.runCommand(["delete", "--prefix", "", "--config", peers.path])
        }
        #expect(peers.run("delete --prefix jobs/ --json").text == "{\"deleted\":2}\n")
        #expect(peers.run("keys").text == "job\n")
    }

    @Test(
        "get --watch warns once when the store stops replying, and reports when the key is deleted"
    )
    func watch() throws {
        var watch = KeyWatch(
            try #require(StoreKey("a")), silenceTimeout: .seconds(5), checkCommand: "raftctl check")
        let entry = Store.Entry(value: [1], revision: LogIndex(3))
        #expect(watch.handleResponse(.value(nil), at: instant(0)) == [.value(nil)])
        #expect(watch.handleResponse(.value(entry), at: instant(0)) == [.value(entry)])
        #expect(watch.handleResponse(.unchanged, at: instant(1_000)) == [])
        let message =
            "no answer for 5.0 s, so the last value may be old; still asking; see raftctl check"
        #expect(
            [5_999, 6_000, 9_000].map { watch.handleTimeout(at: instant($0)) }
                == [[], [.storeUnresponsive(StoreProblem(.busy, message, key: watch.key))], []])
        #expect(
            watch.handleResponse(.value(nil), at: instant(9_500)) == [
                .notice("the store answers again"), .notice(#"the key "a" was deleted"#),
                .value(nil),
            ])
    }

    @Test("get --watch asks again soon after a change, and otherwise at most ten times a second")
    func watchIntervals() throws {
        var watch = KeyWatch(
            try #require(StoreKey("a")), silenceTimeout: .seconds(5), checkCommand: "raftctl check")
        let responses = Array(repeating: StoreResponse.unchanged, count: 6) + [.value(nil)]
        let intervals = responses.map { response in
            _ = watch.handleResponse(response, at: instant(0))
            return watch.interval
        }
        #expect(intervals == [10, 20, 40, 80, 100, 100, 5].map { .milliseconds($0) })
        _ = watch.handleTimeout(at: instant(0))
        #expect(watch.interval == .milliseconds(100))
    }

    @Test("get --watch fetches a value of several datagrams at most ten times a second")
    func watchOfLongValue() throws {
        var watch = KeyWatch(
            try #require(StoreKey("a")), silenceTimeout: .seconds(5), checkCommand: "raftctl check")
        let entry = Store.Entry(value: Array(repeating: 7, count: 1_024), revision: LogIndex(1))
        _ = watch.handleResponse(.value(entry), at: instant(0))
        #expect(watch.interval == .milliseconds(100))
    }

    @Test(
        "special characters in keys and values are escaped on a terminal, but written unchanged to a pipe"
    )
    func escapes() throws {
        let peers = try FakePeers()
        defer { peers.stop() }
        let value = "\u{1B}[2Jü\r\n\t\\"
        for key in ["a", "a\u{200B}", #"a\u200b"#] { _ = peers.run("put \(key) \(value)") }
        func text(_ line: String, _ command: Command, isTerminal: Bool) throws -> String {
            let output = CapturedOutput(isTerminal: isTerminal)
            _ = try command.run(peers.context(line, on: output))
            return output.text
        }
        #expect(try text("get a", .get, isTerminal: false) == value)
        #expect(try text("get a", .get, isTerminal: true) == "\\u001b[2Jü\\r\n\t\\")
        #expect(try text("keys", .keys, isTerminal: false) == "a\na\\u200b\na\u{200B}\n")
        #expect(try text("keys", .keys, isTerminal: true) == "a\na\\\\u200b\na\\u200b\n")
        let terminal = CapturedOutput(isTerminal: true).console
        #expect(terminal.displayBytes(for: [0x9B], keeping: "") == Array(#"\x9b"#.utf8))
        #expect(terminal.displayText(for: try #require(StoreKey("a b "))) == #"a b\u0020"#)
    }
}
