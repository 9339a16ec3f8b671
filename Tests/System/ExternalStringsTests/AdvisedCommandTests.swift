import Raft
import RaftConfiguration
import RaftControlKit
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftCommandLine
@testable import RaftControl
@testable import raftctl
@testable import RaftVerdict
@testable import raftd

@Suite("Each command that a finding advises can be run as printed")
struct AdvisedCommandTests {
    /// Returns a view as it is, and as an installed machine with two clusters would have it.
    private func variants(of view: ClusterView) throws -> [ClusterView] {
        var installed = view.withModifiedReports {
            $0.suggestedElectionTimeout = .seconds(1)
            $0.command?.suggestedElectionTimeout = .seconds(1)
        }
        let peers = try cluster(of: view.peers.count) { "db\($0)" }.peers
        installed.peers = zip(peers, installed.peers).map { PeerView(peer: $0, status: $1.status) }
        installed.fileName = "/etc/raft/demo.json"
        installed.selectingOptions = ["--cluster", "demo"]
        return [view, installed]
    }

    /// Returns the remedies of all codes, and those of the findings in many faulty clusters.
    private func allRemedies() throws -> [(remedy: Remedy, view: ClusterView)] {
        let examples = Finding.Code.allCases.flatMap { code in
            [Finding(code, [NodeID(2)]), Finding(code, [NodeID(2), NodeID(3)], detail: "detail")]
        }
        let healthy = try variants(of: servingView()).map { (examples, $0.verdict) }
        let faulty = try faultyViews().prefix(300).flatMap(variants).map(\.verdict).map {
            ($0.allFindings, $0)
        }
        return (healthy + faulty).flatMap { findings, verdict in
            findings.map { (verdict.sentence(for: $0).remedy, verdict.view) }
        }
    }

    @Test("the real parsers accept each command, and no command hides in the words around it")
    func parsing() throws {
        var accepted: Set<[String]> = []
        for (remedy, view) in try allRemedies() {
            for part in remedy.parts {
                switch part {
                case .words(let words):
                    #expect(!words.contains("raftctl") && !words.contains("raftd --"), "\(words)")
                case .mention(let name):
                    #expect(Raftctl.commands.contains { $0.syntax.name == name })
                case .command(let command):
                    if let words = try parse(command, in: view) { accepted.insert(words) }
                }
            }
        }
        let expected = [
            ["undrain", "db2", "--cluster", "demo"],
            ["--check", "--config", "/etc/raft/demo.json"],
        ]
        #expect(accepted.isSuperset(of: expected))
    }

    /// Parses a command of `raftctl` or `raftd`, and returns its words.
    private func parse(_ command: AdvisedCommand, in view: ClusterView) throws -> [String]? {
        let parser: ProgramSyntax
        switch command.program {
        case .raftctl, .setup: parser = Raftctl.syntax
        case .raftd: parser = raftd.syntax
        case .journalctl, .script: return nil
        }
        let words = command.words(selecting: view.options(for: command))
        guard case .run(let arguments) = try parser.parse(words) else {
            Issue.record("\(words) only prints a text")
            return nil
        }
        if command.program == .raftctl, view.isInstalled {
            #expect(arguments.value(.cluster) == "demo", "\(words)")
        }
        return words
    }
}
