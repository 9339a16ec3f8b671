import Raft
import RaftClient
import RaftConfiguration
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit

@Suite("How the tables, the metrics and the live page show a verdict")
struct VerdictDisplayTests {
    @Test(
        "the raft_peer_outage metric reports the outages that a single peer can detect from its own state"
    )
    func peerOutages() throws {
        let file = try cluster(of: 3)
        func outages(ofPeerAt index: Int, _ change: (inout StateReport) -> Void) throws -> [String]
        {
            var report = try servingView().reports[index]
            change(&report)
            let view = ClusterView(of: [report], in: file)
            let text = file.metricsText(of: [], at: [], partialView: view)
            let prefix = "raft_peer_outage{cluster=\"demo\",peer=\"\(report.id)\",code=\""
            return text.split(separator: "\n").filter { $0.hasPrefix(prefix) }
                .map { String($0.dropFirst(prefix.count).prefix(while: \.isLetter)) }
        }
        let cases: [(index: Int, codes: [String], change: (inout StateReport) -> Void)] = [
            (0, [], { _ in }),
            (0, [], { $0.command = nil }),
            (0, [], { $0.isPaused = true }),
            (1, [], { $0.command?.state = .backingOff }),
            (0, ["serviceNotRunning"], { $0.command?.state = .starting }),
            (0, ["serviceFails"], { $0.command?.failures = 3 }),
            (0, ["unchecked"], { $0.command?.isUnchecked = true }),
            (0, ["stateMachineBlocked"], { $0.stateMachineFault = .blocked }),
            (1, ["gateLost"], { $0.command?.unitWarnings = [.lacksGate] }),
            (
                1, ["secondCluster"],
                { $0.foreignPeer = ForeignPeer(.foreign, id: NodeID(3), at: "a:1") }
            ),
        ]
        for (index, codes, change) in cases {
            #expect(try outages(ofPeerAt: index, change) == codes)
        }
        let uncheckedInPause = try outages(ofPeerAt: 0) { report in
            report.isPaused = true
            report.command?.isUnchecked = true
        }
        #expect(uncheckedInPause == [])
    }

    @Test(
        "if the only possible successor is drained, the metrics contain the warning successorsDrained"
    )
    func drained() throws {
        let view = try servingView {
            $0[1].isDrained = true
            $0[2].priority = 0
        }
        let line = #"raft_finding{cluster="demo",code="successorsDrained",severity="warning"} 1"#
        #expect(view.codes == [.successorsDrained])
        #expect(try cluster(of: 3).metricsText(of: [], at: [], fullView: view).contains(line))
    }

    @Test(
        "a service that was stopped for failing its health check is shown as failed, not as idle"
    )
    func failedCheck() throws {
        var command = CommandReport(state: .backingOff, timeInState: .zero, lastStatus: 0)
        command.failedCheck = true
        command.failures = 3
        let view = try servingView { $0[1].command = command }
        #expect(
            view.peers.map { view.verdict.statusCell(of: $0).text } == [
                "running", "failed", "idle",
            ])
        command.state = .running
        #expect(command.problemDescription == "keeps failing its check, 3 times in a row")
    }

    @Test("a peer's row says that it has no vote yet, or is no member")
    func conditions() throws {
        let view = try servingView(of: 4) { reports in
            for index in reports.indices { reports[index].members.removeLast() }
            for index in 2...3 { reports[index].mayVote = false }
        }
        #expect(view.verdict.colour == .doubtful)
        #expect(view.tableLines(TextPainter(isOn: false))[3].contains("follower, no vote yet"))
        #expect(view.verdict.statusCell(of: view.peers[3]).text == "no member")
    }

    @Test("the live page does not call the service down while its leader holds the lease")
    func hiddenFollowers() throws {
        var view = ClusterView(
            of: [try servingView().reports[0]], in: try cluster(of: 3) { "db\($0)" })
        for index in 1...2 { view.peers[index].status = .unreachable(.refused) }
        var builder = HeadlineBuilder(view.machines)
        #expect(
            builder.headline(for: view, at: instant(1_000)).text
                == "db1 leads, but no majority of demo answers this machine")
    }

    @Test(
        "the JSON never blames a firewall for a peer on a loopback address",
        arguments: [UnreachableReason.refused, .noAnswer, .noRoute])
    func loopback(reason: UnreachableReason) throws {
        var view = try servingView()
        view.peers[2].status = .unreachable(reason)
        #expect(!view.json.contains("firewall"))
    }
}
