import RaftJSON
import RaftCommandLine
import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("raftctl state")
struct StateTests {
    private func example() throws -> ClusterView {
        var leader = report(NodeID(2), .leader, 14, leader: NodeID(2))
        leader.lease = .milliseconds(231)
        leader.cause = "refused"
        var follower = report(NodeID(1), .follower, 14, leader: NodeID(2))
        follower.votedFor = nil
        follower.commitIndex = LogIndex(7)
        follower.lastLog = LogPosition(term: Term(3), index: LogIndex(12))
        let statuses: [PeerView.Status] = [
            .answered(follower), .answered(leader), .unreachable(.refused),
        ]
        let cluster = try cluster(of: 3)
        return ClusterView(
            cluster: "demo",
            peers: zip(cluster.peers, statuses).map { PeerView(peer: $0, status: $1) })
    }

    @Test("the state table has aligned columns, and ends with a summary line")
    func table() throws {
        let expected = """
            ID  ADDRESS         ROLE      TERM  LEADER  VOTE  LEASE   LOG  COMMIT
             1  127.0.0.1:7001  follower    14       2     -  -      12/3       7
             2  127.0.0.1:7002  leader      14       2     2  held    0/0       0
             3  127.0.0.1:7003  unreachable

            peer 2 was elected because the previous leader's process died
            ✗ peer 3 does not answer (connection refused): start raftd again
            peer 2 leads term 14; 2 of 3 peers agree; the cluster cannot lose another peer
            """
        let lines = try example().tableLines(TextPainter(isOn: false))
        #expect(lines.joined(separator: "\n") == expected)
    }

    @Test("the state table omits the log columns if the cluster has no log entries")
    func narrow() throws {
        let lines = try view([.leads(4), .follows(1, 4), .nothing]).tableLines(
            TextPainter(isOn: false))
        #expect(
            lines.joined(separator: "\n") == """
                ID  ADDRESS         ROLE      TERM  LEADER  VOTE  LEASE
                 1  127.0.0.1:7001  leader       4       1     1  held
                 2  127.0.0.1:7002  follower     4       1     1  -
                 3  127.0.0.1:7003  unreachable

                ✗ peer 3 does not answer: see if raftd is frozen or too busy
                peer 1 leads term 4; 2 of 3 peers agree; the cluster cannot lose another peer
                """)
    }

    @Test("raftctl state shows the snapshot and the store size of each peer that has data")
    func store() throws {
        let view = try changedView {
            $0[0].store = StoreReport(revision: LogIndex(9), keys: 1, bytes: 67, logBytes: 60)
            $0[1].store = StoreReport(
                revision: LogIndex(9), keys: 2, bytes: 123_456, logBytes: 0,
                snapshotIndex: LogIndex(7), snapshotBytes: 50)
        }
        #expect(
            view.tableLines(TextPainter(isOn: false)).prefix(4).map { String($0.dropFirst(55)) }
                == [
                    "  SNAPSHOT  STORE", "         -  1 key, 67 B", "         7  2 keys, 123 kB",
                    "         -  -",
                ])
        #expect(view.json.contains(#","logBytes":60,"store":{"revision":9,"keys":1,"bytes":67}}"#))
        #expect(
            view.json.contains(
                #","logBytes":0,"snapshot":{"index":7,"bytes":50},"store":{"revision":9,"#))
    }

    @Test("raftctl state marks drained peers, and shows the priorities if they are set")
    func drained() throws {
        var peers = try view([.leads(4), .follows(1, 4), .follows(1, 4)]).reports
        peers[1].isDrained = true
        for (index, priority) in [5, 1, 0].enumerated() { peers[index].priority = priority }
        let view = ClusterView(
            cluster: "demo",
            peers: zip(try cluster(of: 3).peers, peers).map {
                PeerView(peer: $0, status: .answered($1))
            })
        #expect(
            view.tableLines(TextPainter(isOn: false)).joined(separator: "\n") == """
                ID  ADDRESS         ROLE               TERM  LEADER  VOTE  LEASE  PRIORITY
                 1  127.0.0.1:7001  leader                4       1     1  held          5
                 2  127.0.0.1:7002  follower, drained     4       1     1  -             1
                 3  127.0.0.1:7003  follower              4       1     1  -             0

                ! peer 2 is drained: when the work there is done, run raftctl undrain 2
                peer 1 leads term 4; 3 of 3 peers agree; the cluster cannot lose another peer, \
                because no other peer would lead
                """)
        #expect(view.json.contains(#""drained":true,"priority":1"#))
        #expect(view.json.contains(#""priority":0"#))
        #expect(view.json.split(separator: "\n").count { $0.contains("drained") } == 1)
    }

    @Test("raftctl state reports a peer whose disk is full, and says what to do")
    func fullDisk() throws {
        let view = try changedView { $0[1].isDiskFull = true }
        let lines = view.tableLines(TextPainter(isOn: false))
        #expect(lines[2].contains("follower, disk full"))
        #expect(lines[5] == "✗ the disk of peer 2 is full: make some room")
        #expect(view.json.split(separator: "\n").count { $0.contains(#""diskFull":true"#) } == 1)
        #expect(view.verdict.colour == .doubtful)
    }

    @Test(
        "raftctl state reports a hung disk as a fault, and says that the cluster cannot lose another peer"
    )
    func hungDisk() throws {
        let view = try changedView { $0[1].isDiskHung = true }
        let lines = view.tableLines(TextPainter(isOn: false))
        #expect(lines[2].contains("follower, disk hung"))
        #expect(lines[5].hasPrefix("✗ a write to the disk of peer 2 hangs"))
        #expect(try #require(lines.last).hasSuffix("cannot lose another peer"))
        #expect(view.json.split(separator: "\n").count { $0.contains(#""diskHung":true"#) } == 1)
        #expect(view.verdict.severity == .fault)
    }

    @Test(
        "raftctl state reports each kind of disk problem as a fault, in the table and in the JSON",
        arguments: DiskFault.allCases
    )
    func diskFault(_ fault: DiskFault) throws {
        let view = try changedView { $0[1].diskFault = fault }
        let lines = view.tableLines(TextPainter(isOn: false))
        let (label, cause) =
            switch fault {
            case .readOnly: ("disk read-only", "has a read-only disk")
            case .unwritable: ("cannot write", "cannot write to the data directory")
            case .rewritten: ("files rewritten", "lost data files recently and wrote them again")
            case .damaged: ("log damaged", "has a damaged Raft log")
            }
        #expect(lines[2].contains("follower, \(label)"))
        #expect(lines.count == 7)
        #expect(lines[5].hasPrefix("✗ peer 2 \(cause): "))
        #expect(view.json.contains(#""diskFault":"\#(fault.rawValue)""#))
        #expect(view.verdict.severity == .fault)
    }

    @Test(
        "raftctl state reports a peer that is catching up, and how much it still has to receive",
        arguments: [
            (CatchUpProgress.entries(missing: 900), "900 entries", #"{"entries":900}"#),
            (
                .snapshot(received: 12_500, of: 40_000), "27 kB of a snapshot",
                #"{"received":12500,"bytes":40000}"#
            ),
        ])
    func catchingUp(catchUp: CatchUpProgress, words: String, json: String) throws {
        let view = try changedView { $0[1].catchUp = catchUp }
        #expect(view.tableLines(TextPainter(isOn: false))[2].contains("follower, catching up"))
        #expect(
            view.verdict.description.hasSuffix("; peer 2 is catching up, with \(words) to go: wait")
        )
        #expect(view.json.contains(#""catchUp":\#(json)"#))
        #expect(view.verdict.colour == .doubtful)
    }

    @Test(
        "if the peers report different causes for the last election, the table shows each peer's cause"
    )
    func reasons() throws {
        var peers = try view([.leads(4), .follows(1, 4)]).reports
        peers[0].cause = "timeout"
        peers[1].cause = "silent"
        let view = ClusterView(
            cluster: "demo",
            peers: zip(try cluster(of: 2).peers, peers).map {
                PeerView(peer: $0, status: .answered($1))
            })
        let lines = view.tableLines(TextPainter(isOn: false))
        #expect(lines[1].hasSuffix("elected because \(ElectionCause.timeout)"))
        #expect(lines[2].hasSuffix("elected because the previous leader stopped answering"))
    }

    @Test("colour codes do not change the alignment of the state table")
    func colours() throws {
        let plain = try example().tableLines(TextPainter(isOn: false)).joined(separator: "\n")
        let painted = try example().tableLines(TextPainter(isOn: true)).joined(separator: "\n")
        #expect(painted.contains("\u{1B}[1;32mleader\u{1B}[0m     "))
        #expect(painted.contains("\u{1B}[33munreachable\u{1B}[0m"))
        #expect(painted.replacing(/\u{1B}\[[0-9;]*m/, with: "") == plain)
    }

    @Test("raftctl state --json prints one object per peer")
    func json() throws {
        #expect(
            try example().json == #"""
                [
                  {"id":1,"address":"127.0.0.1:7001","reachable":true,"role":"follower","term":14,"isLeader":false,"leader":2,"votedFor":null,"commitIndex":7,"lastLogTerm":3,"lastLogIndex":12,"cause":null,"lease":null,"holdsLease":false,"mayVote":true},
                  {"id":2,"address":"127.0.0.1:7002","reachable":true,"role":"leader","term":14,"isLeader":true,"leader":2,"votedFor":2,"commitIndex":0,"lastLogTerm":0,"lastLogIndex":0,"cause":"refused","lease":231,"holdsLease":true,"mayVote":true},
                  {"id":3,"address":"127.0.0.1:7003","reachable":false,"reason":"connection refused: no process listens"}
                ]

                """#)
    }

    @Test("the JSON omits the remaining time of the leader's lease if raftctl did not query it")
    func leaseNotAsked() throws {
        let json = try changedView { $0[0].holdsLease = true }.json
        #expect(
            json.split(separator: "\n").map { $0.contains(#""lease":"#) } == [
                false, false, true, true, false,
            ])
    }

    @Test("raftctl state shows a peer's signing key only if the cluster uses keys")
    func keys() throws {
        var report = try #require(try example().reports.first)
        report.key = "ebae9045"
        report.version = "0.2.0"
        let peer = PeerView(
            peer: try #require(try cluster(of: 1).peers.first), status: .answered(report))
        let view = ClusterView(cluster: "demo", peers: [peer])
        #expect(
            view.json.contains(
                #""holdsLease":false,"mayVote":true,"key":"ebae9045","version":"0.2.0"}"#))
        #expect(view.tableLines(TextPainter(isOn: false))[0].contains("KEY"))
        #expect(view.tableLines(TextPainter(isOn: false))[1].contains("ebae9045"))
        #expect(try !example().tableLines(TextPainter(isOn: false))[0].contains("KEY"))
    }

    @Test(
        "state --json shows whether a peer's cluster file differs from the majority's and from the local copy"
    )
    func otherFiles() throws {
        func digest(_ ids: ClosedRange<UInt64>, _ layout: [String] = []) -> ConfigurationDigest {
            ConfigurationDigest(Membership(ids.map { NodeID($0) }), Timing(), layout: layout)
        }
        let view = try changedView { reports in
            reports[0].configuration = digest(1...3)
            reports[1].configuration = digest(1...3, ["moved"])
            reports[2].configuration = digest(1...5)
        }
        func differences(seenBy own: ConfigurationDigest?) -> [String] {
            let view = ClusterView(cluster: "demo", peers: view.peers, configuration: own)
            return view.json.split(separator: "\n").dropFirst().dropLast().map { line in
                line.split(separator: ",").filter { $0.contains("differs") }
                    .joined(separator: ",")
            }
        }
        let moved = #""differsFromMost":"layout""#
        let old = #""differsFromMost":"safety""#
        #expect(differences(seenBy: nil) == ["", moved + "}", old + "}"])
        #expect(
            differences(seenBy: digest(1...3)) == [
                "", moved + #","differsFromHere":"layout"}"#,
                old + #","differsFromHere":"safety"}"#,
            ])
        #expect(
            differences(seenBy: digest(1...5)) == [
                #""differsFromHere":"safety"}"#, moved + #","differsFromHere":"safety"}"#,
                old + "}",
            ])
    }

    @Test("control characters in text from a peer are escaped in JSON and in terminal output")
    func hostileText() {
        #expect("a\"\\\n\u{1B}é".quoted == #""a\"\\\n\u001bé""#)
        #expect("x\u{1B}[2J\n\u{9B}y".leaderChangeCauseDescription == #"x\u001b[2J\n\u009by"#)
    }

    @Test("raftctl state --json has a field for each condition of a peer and of its service")
    func conditions() throws {
        let view = try changedView { reports in
            reports[0].hasLeaderGivenWay = true
            reports[0].awaitedPeers = [NodeID(2)]
            reports[0].replayingPeers = [NodeID(2)]
            reports[0].distantFollowers = [NodeID(3)]
            reports[0].suggestedElectionTimeout = .seconds(1)
            reports[0].isShortened = true
            reports[0].bootstrapBlocker = .missingKey
            reports[0].acceptsUnsigned = true
            reports[0].isRemoved = true
            reports[0].isPaused = true
            reports[0].hasFailedHook = true
            var command = CommandReport(state: .running, timeInState: .zero)
            command.reportedHealth = ServiceHealth()
            command.reportedHealth?.isProven = true
            command.failedCheck = true
            command.unitWarnings = [.unstoppableWork, .outdatedGate]
            command.hasStrayAddress = true
            reports[0].command = command
        }
        verify(
            String(view.json.split(separator: "\n")[1]),
            is: """
                  {"id":1,"address":"127.0.0.1:7001","reachable":true,"role":"leader",\
                "term":4,"isLeader":true,"leader":1,"votedFor":1,"commitIndex":0,\
                "lastLogTerm":0,"lastLogIndex":0,"cause":null,"gaveWay":true,\
                "holdsLease":true,"mayVote":true,"awaitedPeers":[2],"replayed":[2],"distant":[3],\
                "fittingTimeout":1000,"bootstrapBlocker":"missingKey",\
                "acceptsUnsigned":true,"removed":true,"paused":true,\
                "command":{"state":"running","pid":null,"since":0,"exits":0,\
                "lastStatus":null,"nextTry":null,"reason":null,\
                "failedCheck":true,"unstoppableWork":true,"gateOutdated":true,\
                "strayFloatingIP":true,"proven":true},"hookFailed":true,"shortened":true},
                """)
    }
}
