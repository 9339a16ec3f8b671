import RaftPOSIX
import Raft
@testable import RaftSimulation
import Testing

@testable import RaftWire

/// Compares the lookup tables in the web page's JavaScript with the values that the Swift programs
/// can send.
///
/// If a value is missing from a table, the page shows its raw name.
@Suite("The web page explains only values that a program can send")
struct PageTablesTests {
    private let script: Script

    init() throws { script = try Script("words.js") }

    @Test("the web page explains only observation kinds that exist in the Swift code")
    func observations() {
        #expect(
            script.keys(of: "KINDS").isSubset(of: Observation.Kind.allCases.map(\.rawValue)))
    }

    @Test(
        "the web page explains only event causes that a recording or the live view can contain"
    )
    func causes() {
        let known = script.keys(of: "STEPS").union(script.keys(of: "WORLD_WORDS"))
        let onlyLive: Set = [
            "reported", "unwatched", "unreachable", "joined", "unlisted", "removed",
        ]
        #expect(
            known.isSubset(
                of: onlyLive.union(Recording.EventCause.EventKind.allCases.map(\.rawValue))))
    }

    @Test("the web page explains only refusal and step-down reasons that exist in the Swift code")
    func reasons() {
        let reasons =
            VoteRefusal.Kind.allCases.map(\.rawValue) + StepDownReason.Kind.allCases.map(\.rawValue)
            + TransferRefusal.Kind.allCases.map(\.rawValue)
        #expect(script.keys(of: "REASONS").isSubset(of: reasons))
    }

    @Test("the web page explains only service states that exist in the Swift code")
    func commands() {
        #expect(
            script.keys(of: "COMMAND_NEWS").isSubset(
                of: CommandReport.State.allCases.map(\.rawValue)
                    + CommandReport.StandbyState.allCases.map(\.rawValue)))
    }

    @Test("the web page explains only election causes that exist in the Swift code")
    func electionCauses() {
        #expect(
            script.keys(of: "CAUSES").isSubset(of: ElectionCause.allCases.map(\.rawValue)))
    }

    @Test(
        "the web page handles every kind of datagram between peers, as well as refused connections")
    func datagrams() throws {
        let peers = RPC.all.filter { $0.queryBytes == 0 }.map(\.name)
        #expect(try Script("recording.js").cases == Set(peers).union(["Challenge", "Put"]))
        #expect(script.keys(of: "DATAGRAMS").contains("refused"))
    }

    @Test(
        "every entry in the web page's lookup tables has an explanation and refers to a known rule",
        arguments: [
            "KINDS", "STEPS", "WORLD_WORDS", "REASONS", "CAUSES", "DATAGRAMS", "COMMAND_NEWS",
            "ADDRESS_NEWS",
        ])
    func rules(_ table: String) {
        let rules = script.keys(of: "RULES")
        for (key, entry) in script.entries(of: table) {
            let rule = entry.split(separator: "rule: \"").dropFirst().first?.prefix { $0 != "\"" }
            #expect(rule.map { rules.contains(String($0)) } == true, "\(table).\(key) has no rule")
            let isExplained = entry.contains("what: \"") || ["datagram", "clock"].contains(key)
            #expect(isExplained, "\(table).\(key) is not explained")
        }
    }
}

/// Reads the lookup tables in one of the web page's JavaScript files.
///
/// A table begins with the line `const NAME = {`, and has one line per entry.
private struct Script {
    private let lines: [Substring]

    init(_ name: String, file: String = #filePath) throws {
        let top = file.split(separator: "/").dropLast(4).joined(separator: "/")
        let path = "/\(top)/Sources/Programs/CRaftPage/Source/\(name)"
        let text = String(decoding: try FileUtilities.read(path, atMost: 1 << 20), as: UTF8.self)
        lines = text.split(separator: "\n")
    }

    func entries(of table: String) -> [(key: String, text: Substring)] {
        lines.drop { $0 != "const \(table) = {" }.dropFirst().prefix { $0 != "};" }.map { line in
            (line.dropFirst(2).prefix { $0 != ":" }.filter { $0 != "\"" }, line)
        }
    }

    func keys(of table: String) -> Set<String> { Set(entries(of: table).map(\.key)) }

    /// The case labels of the file's only switch.
    var cases: Set<String> {
        Set(
            lines.compactMap { line in
                let parts = line.split(separator: "\"", omittingEmptySubsequences: false)
                return parts.count > 2 && parts[0].hasSuffix("case ") ? String(parts[1]) : nil
            })
    }
}
