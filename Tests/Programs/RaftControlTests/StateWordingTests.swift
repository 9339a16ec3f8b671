import Raft
import RaftCommandLine
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("The output of raftctl state fits a terminal, and states each fact once")
struct StateWordingTests {
    private let plain = TextPainter(isOn: false)

    /// Returns a view of a cluster whose service runs on peer 1, and whose last peers are
    /// unreachable for the given reasons.
    private func serving(_ count: Int, losing reasons: [UnreachableReason]) throws -> ClusterView {
        var view = try servingView(of: count) { $0[0].command?.timeInState = .seconds(3_599) }
        for (index, reason) in zip((count - reasons.count)..., reasons) {
            view.peers[index].status = .unreachable(reason)
        }
        return view
    }

    /// Returns the same view with the peers on the machines db1, db2 and so on.
    private func named(_ view: ClusterView) throws -> ClusterView {
        let file = try cluster(of: view.peers.count) { "db\($0)" }
        var view = view
        view.peers = zip(file.peers, view.peers).map { PeerView(peer: $0, status: $1.status) }
        view.fileName = "/etc/raft/web.json"
        return view
    }

    private func count(_ text: String, in lines: [String]) -> Int {
        lines.joined(separator: "\n").ranges(of: text).count
    }

    @Test("for the cluster of run-cluster.sh, an advised raftctl has its path and is not wrapped")
    func raftctlOfScript() throws {
        var view = try servingView(of: 3) { $0[1].isDrained = true }
        view.script = "./run-cluster.sh"
        view.raftctlCommand = ".build/debug/raftctl"
        for width in 40...120 {
            let lines = view.tableLines(plain, width: width)
            #expect(lines.contains { $0.contains(".build/debug/raftctl undrain 2") }, "\(lines)")
        }
    }

    @Test("a command of run-cluster.sh is not wrapped, at any width of the terminal")
    func scriptCommand() throws {
        var view = try view([.refuses, .refuses, .refuses, .nothing, .nothing])
        view.script = "./run-cluster.sh"
        for width in 40...120 {
            let lines = view.tableLines(plain, width: width)
            for command in ["./run-cluster.sh restart 1 2 3", "./run-cluster.sh thaw 4 5"] {
                #expect(lines.contains { $0.contains(command) && $0.count <= width }, "\(lines)")
            }
        }
    }

    @Test(
        "each unreachable peer has a short row in the table, and the reason is printed only once",
        arguments: [
            (3, [.refused]), (3, [.noAnswer]), (3, [.refused, .refused]),
            (3, [.refused, .noAnswer]),
            (3, [.refused, .refused, .refused]), (5, [.refused, .refused]),
            (5, [.noAnswer, .refused]), (5, [.refused, .refused, .noAnswer]),
        ] as [(Int, [UnreachableReason])])
    func lostPeers(size: Int, reasons: [UnreachableReason]) throws {
        let lines = try serving(size, losing: reasons).tableLines(plain)
        #expect(lines.count { $0.hasSuffix("  unreachable") } == reasons.count)
        #expect(lines.prefix(size + 1).allSatisfy { $0.count <= 80 })
        #expect(count("connection refused", in: lines) == (reasons.contains(.refused) ? 1 : 0))
        #expect(["firewall", "power", "network"].allSatisfy { count($0, in: lines) == 0 })
    }

    @Test("the advice for an unreachable peer on another machine mentions its firewall")
    func remoteAdvice() throws {
        #expect(
            try named(serving(5, losing: [.noRoute, .refused])).texts == [
                "db4 does not answer (no route to that host): check the power, the network and the firewall there",
                "db5 does not answer (connection refused): start raftd there, or open its port in the firewall",
            ])
    }

    @Test(
        "the state output is wrapped to the terminal's width and loses only unremarkable columns",
        arguments: [60, 80])
    func width(_ width: Int) throws {
        func words(_ lines: [String]) -> Set<Substring> {
            Set(lines.flatMap { $0.split(separator: " ") })
        }
        for view in try faultyViews().prefix(300) {
            let lines = view.tableLines(plain, width: width)
            // A command gets a line of its own, however long it is.
            let commands = view.verdict.commandLines
            #expect(
                lines.filter { $0.count > width && !commands.contains(String($0.dropFirst(2))) }
                    == [])
            let optional: Set<Substring> = view.leaderReport == nil ? [] : ["VOTE", "LEADER"]
            #expect(words(lines).union(optional) == words(view.tableLines(plain)).union(optional))
            let painted = view.tableLines(TextPainter(isOn: true), width: width)
            #expect(painted.map(\.visibleWidth) == lines.map(\.count))
        }
    }

    @Test("columns that do not fit the terminal continue in a second table below the first")
    func continuedTable() throws {
        var view = try servingView { reports in
            for index in reports.indices {
                reports[index].key = "ebae9045"
                reports[index].command?.addresses = "10.0.1.99"
            }
            reports[0].command?.holdsAddresses = true
        }
        view.peers[1].status = .unreachable(.refused)
        #expect(
            view.tableLines(plain, width: 60).prefix(8).joined(separator: "\n") == """
                ID  ADDRESS         ROLE      TERM  LEASE  FLOATING IP
                 1  127.0.0.1:7001  leader       4  held   10.0.1.99
                 2  127.0.0.1:7002  unreachable
                 3  127.0.0.1:7003  follower     4  -      -

                ID  COMMAND
                 1  running for 0 ms
                 3  idle
                """)
    }

    @Test(
        "the summary line repeats no finding, except that raftctl check appends the worst one"
    )
    func summaries() throws {
        for verdict in try faultyViews().map(\.verdict) {
            let causes = verdict.problems.map { verdict.sentence(for: $0).cause }
            #expect(causes.filter(verdict.summary.contains) == [])
            #expect(causes.prefix(1).allSatisfy(verdict.summaryWithCause.hasSuffix))
        }
    }

    @Test(
        "the summary line names the service's unit, and says where the service runs or that it is down"
    )
    func service() throws {
        func summary(_ view: ClusterView) throws -> String {
            try named(view.withModifiedReports { $0.command?.unit = "nginx" }).verdict.summary
        }
        #expect(
            try summary(servingView())
                == "nginx runs on db1; 3 of 3 peers agree; the cluster can lose 1 more peer")
        #expect(
            try summary(servingView { $0[0].command?.state = .backingOff })
                == "nginx is down; db1 leads term 4; 3 of 3 peers agree")
        #expect(
            try summary(servingView { $0[0].command?.isUnchecked = true })
                .hasPrefix("nginx is starting on db1; "))
        func alone(_ reason: UnreachableReason) throws -> ClusterView {
            try serving(3, losing: [reason, reason]).withModifiedReports {
                $0.role = .follower
                $0.leader = nil
                $0.command?.state = .idle
            }
        }
        #expect(
            try summary(alone(.refused))
                == "nginx is down; no agreed leader; a leader needs 2 of the 3 peers")
        #expect(try summary(alone(.noAnswer)).hasPrefix("nginx is down, or runs on a machine "))
    }

    @Test(
        "the summary says \"may be down\" if the leader refuses raftctl's connection but still has followers"
    )
    func rejectedByLeader() throws {
        var view = try named(servingView())
        view.peers[0] = PeerView(peer: view.peers[0].peer, status: .unreachable(.refused))
        #expect(view.verdict.summary.hasPrefix("demo may be down; "))
    }

    @Test(
        "the summary says that the cluster can lose a peer only if another peer could run the service"
    )
    func redundancy() throws {
        let faults: [(inout StateReport) -> Void] = [
            { $0.command = nil }, { $0.command?.state = .cannotStart },
            { $0.command?.failing = .check }, { $0.command?.standby = .warming },
            {
                $0.command = CommandReport(
                    state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)
            },
        ]
        for fault in faults {
            func summary(of size: Int, faulty: Range<Int>) throws -> String {
                try servingView(of: size) { for index in faulty { fault(&$0[index]) } }.verdict
                    .summary
            }
            #expect(
                try summary(of: 3, faulty: 1..<2).hasSuffix("; the cluster can lose 1 more peer"))
            #expect(
                try summary(of: 3, faulty: 1..<3).hasSuffix("may not survive the loss of peer 1"))
            #expect(
                try summary(of: 5, faulty: 1..<4).hasSuffix(
                    "can lose 1 more peer, because only peer 5 could run the service then"))
        }
    }

    @Test(
        "the state output uses host names instead of peer ids, and the real name of the cluster file"
    )
    func names() throws {
        for var view in try faultyViews().map(named) {
            view.waitingFor = "peer 1 is getting the log"
            // A peer of another cluster has no name in this file.
            guard view.reports.allSatisfy({ $0.foreignPeer == nil }) else { continue }
            // A member that the cluster file omits has no name either.
            guard view.peers.count > 1 else { continue }
            let text = view.tableLines(plain).joined(separator: "\n")
            #expect(!text.contains(/peers? \d/), "\(text)")
            #expect(!text.contains("cluster.json"), "\(text)")
        }
    }

    @Test(
        "the cause of the last election is printed only once if all peers agree on it"
    )
    func sharedReason() throws {
        func lines(naming leader: UInt64?) throws -> [String] {
            try view([.follows(leader, 4), .follows(leader, 4), .refuses, .refuses, .refuses])
                .withModifiedReports { $0.cause = "refused" }.tableLines(plain)
        }
        #expect(try count("the previous leader's process died", in: lines(naming: nil)) == 1)
        #expect(try count("the previous leader's process died", in: lines(naming: 3)) == 0)
    }

    @Test(
        "under a healthy table, the cause of the election is not said of the present leader",
        arguments: ElectionCause.allCases, [false, true])
    func previousLeader(cause: ElectionCause, hasGivenWay: Bool) throws {
        let lines = try view([.leads(4), .follows(1, 4), .follows(1, 4)]).withModifiedReports {
            $0.cause = cause.rawValue
            $0.hasLeaderGivenWay = hasGivenWay
        }.tableLines(plain)
        #expect(count("peer 1 was elected because ", in: lines) == 1)
        #expect(count("the leader", in: lines) == 0)
    }

    @Test("the column WHY does not say the cause of the election of the present leader either")
    func previousLeaderInColumn() throws {
        let lines = try view([.leads(4), .follows(1, 4), .follows(nil, 3)]).withModifiedReports {
            $0.cause = $0.leader == nil ? "lostQuorum" : "silent"
        }.tableLines(plain)
        #expect(lines[1].hasSuffix("the previous leader stopped answering"))
        #expect(lines[3].hasSuffix("no majority answered the leader"))
    }

    @Test("while the old leader is cut off, no row misleads, and a terminal has no column WHY")
    func cutLeader() throws {
        let cut = try view([.leads(4), .follows(1, 4), .follows(nil, 3)]).withModifiedReports {
            $0.cause = $0.leader == nil ? "lostQuorum" : "timeout"
            $0.hasLeaderGivenWay = $0.leader == nil
        }
        let elected = "peer 1 was elected because no leader was heard for an election timeout"
        let terminal = cut.tableLines(plain, width: 80)
        #expect(terminal[0].hasSuffix("LEASE") && terminal[4...5] == ["", elected])
        let pipe = cut.tableLines(plain)
        #expect(pipe[0].hasSuffix("WHY") && pipe[2].hasSuffix(elected))
        #expect(pipe[3].hasSuffix("no majority answered the leader in time"))
    }

    @Test("a row names no leader once its peer has given up on it", arguments: [false, true])
    func lostLeader(isOlderRelease: Bool) throws {
        let lines = try view([.refuses, .follows(1, 4), .refuses]).withModifiedReports {
            $0.cause = "silent"
            $0.hasLostLeader = !isOlderRelease
            $0.silentMembers = isOlderRelease ? [NodeID(1)] : []
        }.tableLines(plain)
        #expect(lines[2] == " 2  127.0.0.1:7002  follower     4       -     1  -")
        #expect(count("without a leader because", in: lines) == 0)
    }

    @Test("a follower that has given up on the leader does not count as agreeing")
    func lostLeaderInSummary() throws {
        let lines = try view([.leads(4), .follows(1, 4), .follows(1, 4)]).withModifiedReports {
            $0.hasLostLeader = $0.id == NodeID(3)
        }.tableLines(plain)
        #expect(count("peer 1 leads term 4; 2 of 3 peers agree", in: lines) == 1)
    }

    @Test("a table wraps a column that has 20 characters of room, and moves a narrower one down")
    func wrappedColumn() {
        let table = Table(
            columns: [("ID", true), ("NAME", false), ("WHY", false)],
            rows: [["1", "db1", "one two three four five"], ["2", "a long note"]])
        verify(
            table.lines(plain, width: 33),
            are: """
                ID  NAME  WHY
                 1  db1   one two three four five
                 2  a long note
                """)
        verify(
            table.lines(plain, width: 30),
            are: """
                ID  NAME  WHY
                 1  db1   one two three four
                          five
                 2  a long note
                """)
        verify(
            table.lines(plain, width: 29),
            are: """
                ID  NAME
                 1  db1
                 2  a long note

                ID  WHY
                 1  one two three four five
                """)
        verify(
            ["aa bb cc dd", "aa  b"].wrapped(to: 5),
            are: """
                aa bb
                  cc
                  dd
                aa  b
                """)
    }
}
