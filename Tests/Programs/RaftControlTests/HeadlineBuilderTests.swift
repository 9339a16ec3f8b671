import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftVerdict

@Suite("The headline of the live web page")
struct HeadlineBuilderTests {
    @Test(
        "the headline says on which machine the service runs, and how many peers the cluster can lose"
    )
    func runs() throws {
        var harness = try Harness()
        let headline = harness.headline(
            for: [.leads(.running, for: 7), .follows, .follows], at: 10)
        #expect(headline.text == "billing runs on db-1 (10.0.1.11) since {since}")
        #expect(headline.tone == .good)
        #expect(headline.since == eventTime(3_000))
        #expect(headline.advice == ["the cluster can lose 1 more peer"])

        let degraded = harness.headline(
            for: [.leads(.running, for: 8), .refuses, .follows], at: 11)
        #expect(degraded.text == headline.text)
        #expect(degraded.tone == .warning)
        #expect(degraded.details == ["the cluster cannot lose another peer"])
        #expect(
            degraded.findings.map(\.text) == [
                "db-2 does not answer (connection refused): start raftd there, or open its port in the firewall"
            ])
        #expect(
            degraded.machineStatuses.map { "\($0.machine) \($0.text) \($0.tone)" } == [
                "db-1 running good", "db-2 unreachable warning", "db-3 follower unknown",
            ])
    }

    @Test("the headline shows the floating address and the machine that holds it")
    func address() throws {
        var harness = try Harness()
        harness.addresses = "10.0.1.99/24"
        let headline = harness.headline(for: [.follows, .leads(.running), .silent], at: 1)
        #expect(headline.details.first == "clients reach it at 10.0.1.99/24")
        #expect(
            headline.machineStatuses.map(\.text) == [
                "follower", "running at 10.0.1.99/24", "unreachable",
            ])
    }

    @Test(
        "in a cluster without a service, the headline names the leader or says that there is none")
    func leads() throws {
        var harness = try Harness()
        #expect(
            harness.headline(for: [.follows, .leads(nil), .follows], at: 1).text == "db-2 leads")
        #expect(
            harness.headline(for: [.refuses, .refuses, .follows], at: 13).text
                == "billing has had no leader for {for}: start raftd on db-1 or db-2")
    }

    @Test(
        "the headline stays neutral during a normal failover, and turns red if the service stays down"
    )
    func failover() throws {
        var harness = try Harness()
        _ = harness.headline(for: [.leads(.running, for: 9), .follows, .follows], at: 10)
        let steps: [[Response]] = [
            [.refuses, .follows, .follows], [.refuses, .candidate, .follows],
            [.refuses, .leads(.idle), .follows], [.refuses, .leads(.starting), .follows],
        ]
        for (index, answers) in steps.enumerated() {
            let headline = harness.headline(for: answers, at: 10.1 + Double(index) / 10)
            #expect(headline.tone == .unknown, "\(headline.text)")
        }
        let end = harness.headline(for: [.refuses, .leads(.running, for: 0), .follows], at: 11)
        #expect(end.text == "billing runs on db-2 (10.0.1.12) since {since}")
        let late = harness.headline(for: [.refuses, .leads(.idle), .follows], at: 17)
        #expect(
            late.text == "billing has been down for {for}: db-2 leads, and does not run it")
        #expect(late.tone == .bad)
    }

    @Test("the headline shows a repeatedly crashing service as failing, even between its crashes")
    func crashes() throws {
        var harness = try Harness()
        let first = harness.headline(
            for: [.leads(.backingOff, exits: 1), .follows, .follows], at: 1)
        #expect(first.text == "billing on db-1 exited with status 3")
        #expect(first.tone == .bad)
        #expect(
            harness.headline(for: [.leads(.running, exits: 1), .follows, .follows], at: 2).tone
                == .good)
        for state in [CommandReport.State.running, .starting] {
            let headline = harness.headline(
                for: [.leads(state, exits: 8), .follows, .follows], at: 3)
            #expect(
                headline.text == "billing on db-1 keeps failing with status 3, 8 times in a row")
            #expect(headline.tone == .bad)
        }
    }

    @Test(
        "if a majority of the peers is down, the headline is red and tells the operator what to do")
    func down() throws {
        var harness = try Harness()
        _ = harness.headline(for: [.follows, .leads(.running, for: 1), .follows], at: 10)
        let refused = harness.headline(for: [.refuses, .follows, .refuses], at: 22)
        #expect(
            refused.text == "billing has been down for {for}: start raftd on db-1 or db-3")
        #expect(refused.tone == .bad)
        #expect(refused.since == eventTime(10_000))
        #expect(
            harness.headline(for: [.refuses, .refuses, .refuses], at: 23).text.hasSuffix(
                "start raftd on 2 of db-1, db-2 and db-3"))
        for (answers, text) in [
            (
                [Response.follows, .silent, .silent],
                "No majority of billing answers: bring back db-2 or db-3"
            ),
            (
                [.silent, .follows, .refuses],
                "No majority of billing answers: bring back db-1 or db-3"
            ),
            (
                [.silent, .silent, .silent],
                "No peer of billing answers: check the network of this machine"
            ),
        ] {
            let headline = harness.headline(for: answers, at: 40)
            #expect(headline.text == text)
            #expect(headline.tone == .bad)
        }
    }

    @Test("the headline turns red if the peers fail to elect a leader for several seconds")
    func noLeader() throws {
        var harness = try Harness()
        #expect(harness.headline(for: [.candidate, .follows, .follows], at: 1).tone == .unknown)
        let headline = harness.headline(for: [.candidate, .follows, .follows], at: 8)
        #expect(headline.text == "billing has no leader: no peer wins an election")
        #expect(headline.tone == .bad)
    }

    @Test(
        "the headline says why the service is not running",
        arguments: [
            (
                CommandReport.State.failingCheck,
                "billing on db-1 fails its check", StatusTone.bad
            ),
            (.cannotStart, "billing on db-1 cannot start: unknown reason", .bad),
            (.starting, "billing moves to db-1", .unknown),
            (.stopping, "billing moves to db-1", .unknown),
        ])
    func serviceNotRunning(_ state: CommandReport.State, _ text: String, _ tone: StatusTone) throws
    {
        var harness = try Harness()
        let headline = harness.headline(for: [.leads(state), .follows, .follows], at: 1)
        #expect(headline.text == text)
        #expect(headline.tone == tone)
    }

    @Test(
        "the page advises checking the power, the network and the firewall of a peer that does not reply at all"
    )
    func silent() throws {
        var harness = try Harness()
        #expect(
            harness.headline(for: [.leads(.running), .silent, .follows], at: 1).advice.last
                == "db-2 does not answer: check the power, the network and the firewall there")
    }

    @Test("peers that share a host are named by their id and port instead of the host name")
    func oneHost() throws {
        let machines = MachineNames(try cluster(of: 3))
        #expect(machines.nameWithAddress(of: NodeID(2)) == "peer 2 (127.0.0.1:7002)")
        #expect(machines.sentenceInitialName(of: NodeID(2)) == "Peer 2")
        #expect(
            machines.joinedNames([NodeID(1), NodeID(3)], conjunction: "or") == "peer 1 or peer 3")
    }

    @Test("network jitter does not shift the time from which the headline counts its duration")
    func steady() {
        let last = StatusHeadline(text: "a", tone: .good, since: eventTime(5_000))
        var next = last
        next.since = eventTime(5_040)
        #expect(next.ignoringTimestampJitter(from: last) == last)
        next.since = eventTime(7_000)
        #expect(next.ignoringTimestampJitter(from: last) == next)
    }
}

/// How one of the three peers responds to a state query.
private enum Response {
    case leads(CommandReport.State?, for: Int64 = 0, exits: UInt64 = 0)
    case follows, candidate, silent, refuses
}

/// Feeds views of the three-machine cluster "billing" to a `HeadlineBuilder`.
private struct Harness {
    private let configuration: ClusterConfiguration
    private var builder: HeadlineBuilder
    var addresses: String?

    init() throws {
        let peers = (1...3).map { #"{ "id": \#($0), "address": "db-\#($0):7001" }"# }
        let json = #"{ "cluster": "billing", "peers": [\#(peers.joined(separator: ", "))] }"#
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        builder = HeadlineBuilder(MachineNames(configuration))
        builder.machines.resolvedAddresses = ["10.0.1.11", "10.0.1.12", "10.0.1.13"]
    }

    mutating func headline(for answers: [Response], at seconds: Double) -> StatusHeadline {
        let leader = answers.firstIndex { if case .leads = $0 { true } else { false } }
            .map { NodeID(UInt64($0) + 1) }
        let peers = zip(configuration.peers, answers).map { peer, answer in
            PeerView(peer: peer, status: status(of: peer.id, answer, leader))
        }
        return builder.headline(
            for: ClusterView(cluster: configuration.cluster, peers: peers),
            at: instant(UInt64(seconds * 1_000)))
    }

    private func status(
        of id: NodeID, _ answer: Response, _ leader: NodeID?
    ) -> PeerView.Status {
        switch answer {
        case .leads(let state, let seconds, let exits):
            var report = report(id, .leader, 4, leader: id)
            report.holdsLease = true
            report.command = state.map {
                CommandReport(
                    state: $0, timeInState: .seconds(seconds), exits: exits,
                    lastStatus: exits > 0 ? 3 : nil)
            }
            report.command?.failures = exits > 1 ? exits : nil
            report.command?.addresses = addresses
            report.command?.holdsAddresses = addresses != nil
            return .answered(report)
        case .follows: return .answered(report(id, .follower, 4, leader: leader))
        case .candidate: return .answered(report(id, .candidate, 5, leader: nil))
        case .silent: return .unreachable(.noAnswer)
        case .refuses: return .unreachable(.refused)
        }
    }
}
