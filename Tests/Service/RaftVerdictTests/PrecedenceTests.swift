import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("The health verdict reports each root cause as one finding with one remedy")
struct PrecedenceTests {
    private func digest(_ count: UInt64, timeout: Duration = .milliseconds(300))
        -> ConfigurationDigest
    {
        ConfigurationDigest(
            Membership((1...count).map(NodeID.init)), Timing(shortestTimeout: timeout), layout: [])
    }

    private func withHosts(_ view: ClusterView, on host: (Int) -> String) throws -> ClusterView {
        ClusterView(of: view.reports, in: try cluster(of: view.peers.count, on: host))
    }

    @Test(
        "the cause-and-effect relation between health findings has no cycle",
        arguments: Finding.Code.allCases)
    func noCircle(code: Finding.Code) {
        var reached: Set = [code]
        for _ in Finding.Code.allCases {
            reached = Set(reached.flatMap { $0.causes() }.flatMap(\.codes))
        }
        #expect(reached == [])
    }

    @Test(
        "the first health finding shown has the highest severity, and every finding has a remedy"
    )
    func severity() throws {
        for verdict in try faultyViews().prefix(300).map(\.verdict) {
            #expect(verdict.findings.first?.severity ?? .advice == verdict.severity)
            #expect(verdict.findings.allSatisfy { !verdict.remedyText(for: $0).isEmpty })
        }
    }

    @Test("a cause holds up a rolling restart if a consequence that it hides would")
    func hiddenRolloutBlocker() {
        let cause = Finding(.removed, [NodeID(1)])
        #expect(!cause.holdsRollout)
        let findings: [Finding] = [cause, Finding(.awaitsReload, [NodeID(2)])]
        #expect(findings.rootCauses.map(\.code) == [.removed])
        #expect(findings.rootCauses.map(\.holdsRollout) == [true])
    }

    @Test(
        "halfway through a change of the election timeout, the health verdict names the peers that still need a restart",
        arguments: [
            (
                3,
                "peers 1 and 3 still need a restart for the new timing: restart raftd on peer 1 next"
            ),
            (
                5,
                "peers 1, 3, 4 and 5 still need a restart for the new timing: restart raftd on peer 3 next"
            ),
        ])
    func timing(count: Int, text: String) throws {
        let new = digest(UInt64(count), timeout: .seconds(1))
        var view = try servingView(of: count) { reports in
            for index in reports.indices where index != 1 {
                reports[index].silentMembers = [NodeID(2)]
                reports[index].restartKeys = "timeouts"
            }
            reports[1].useFile(with: new)
            reports[1].leader = nil
            reports[1].foreignPeer = ForeignPeer(.member, id: NodeID(1), at: "127.0.0.1:7001")
        }
        #expect(view.texts == [text])
        view.configuration = new
        #expect(view.texts == [text])
        #expect(view.verdict.rolloutBlockers.count == 1)
        view.peers[1].status = .unreachable(.refused)
        #expect(view.texts[0].hasSuffix("new timing: first bring back peer 2"))
    }

    @Test(
        "a new peer that starts before the members have reloaded their cluster file causes only one finding"
    )
    func newcomer() throws {
        let view = try servingView(of: 4) { reports in
            for index in 0...2 {
                reports[index].members.removeLast()
                reports[index].useFile(with: digest(3))
            }
            reports[3].members = []
            reports[3].leader = nil
            reports[3].mayVote = false
            reports[3].foreignPeer = ForeignPeer(.elder, id: NodeID(1), at: "127.0.0.1:7001")
        }
        #expect(view.codes == [.awaitsReload])
    }

    @Test(
        "one follower with a slow round trip blocks a rolling restart of three peers, but not of five"
    )
    func tooFar() throws {
        let view = try servingView {
            $0[0].distantFollowers = [NodeID(3)]
            $0[0].suggestedElectionTimeout = .seconds(1)
        }
        #expect(view.sparePeerCount == 0)
        #expect(view.verdict.rolloutBlockers.map(\.code) == [.tooFar])
        #expect(view.texts[0].contains("[1000, 2000]"))
        #expect(view.reasonNotToStop([NodeID(2)])?.hasSuffix("too far from the leader)") == true)
        let five = try servingView(of: 5) { $0[0].distantFollowers = [NodeID(3)] }
        #expect(five.codes == [.tooFar])
        #expect(five.verdict.isReady)
    }

    @Test(
        "if expired leases keep interrupting the service, a warning suggests a longer election timeout"
    )
    func interrupted() throws {
        let view = try servingView {
            $0[0].command?.interruptions = 4
            $0[2].command?.interruptions = 1
            $0[0].command?.suggestedElectionTimeout = .seconds(3)
        }
        #expect(view.verdict.passesCheck)
        #expect(view.verdict.isReady)
        #expect(
            try withHosts(view) { "db\($0)" }.texts == [
                "an expired lease has stopped the service 4 times on db1 and once on db3 within an hour: "
                    + #"in cluster.json, set "electionTimeoutMilliseconds": [3000, 4500]"#
            ])
    }

    @Test("distant followers and expired leases together lead to one election timeout")
    func oneTimeout() throws {
        let view = try servingView {
            $0[0].distantFollowers = [NodeID(3)]
            $0[0].suggestedElectionTimeout = .milliseconds(420)
            $0[1].command?.interruptions = 3
            $0[1].command?.suggestedElectionTimeout = .milliseconds(700)
        }
        #expect(view.texts.count { $0.hasSuffix("[700, 1400]") } == 2)
    }

    @Test(
        "the health verdict warns if a majority of the peers share one host, unless they use a loopback address"
    )
    func sharedHost() throws {
        let view = try withHosts(servingView()) { $0 == 2 ? "db2" : "db1" }
        #expect(
            view.verdict.findings == [Finding(.sharedHost, [NodeID(1), NodeID(3)], detail: "db1")])
        #expect(try withHosts(servingView(of: 5)) { "db\($0 / 2)" }.codes == [])
        for host in ["localhost", "[::1]"] {
            #expect(try withHosts(view) { _ in host }.codes == [])
        }
    }

    @Test(
        "a peer whose state reply was truncated blocks a rolling restart, and is not reported as lacking a service"
    )
    func shortened() throws {
        let view = try servingView {
            $0[0].isShortened = true
            $0[0].command = nil
        }
        #expect(view.codes == [.replyShortened])
        #expect(!view.verdict.isReady)
    }
}
