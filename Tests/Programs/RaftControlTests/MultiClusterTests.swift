import Foundation
import RaftCommandLine
import RaftHTTP
import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit
@testable import raftctl

@Suite("Several clusters on the same machines")
struct MultiClusterTests {
    /// Runs a test with a temporary directory that contains the given files.
    private func withDirectory<Value>(_ files: [String: String], _ body: (String) throws -> Value)
        throws
        -> Value
    {
        let path = "\(NSTemporaryDirectory())raft-services-\(UUID())"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: path) }
        for (name, text) in files { try FileUtilities.write(text, to: "\(path)/\(name)") }
        return try body(path)
    }

    /// Returns a cluster file for the machines db1 to db3.
    ///
    /// Each digit of `priorities` is the priority of one machine.
    private func file(_ name: String, port: Int, _ priorities: String = "111") -> String {
        let peers = priorities.enumerated().map {
            #"{"id":\#($0 + 1),"address":"db\#($0 + 1):\#(port)","priority":\#($1)}"#
        }
        return #"{"cluster":"\#(name)","peers":[\#(peers.joined(separator: ","))]}"#
    }

    private func findings(_ files: [String]) throws -> [String] {
        let named = Dictionary(uniqueKeysWithValues: files.enumerated().map { ("\($0).json", $1) })
        return try withDirectory(named) { path in
            PlacementCheck(
                try ClusterDirectory(in: path).clusters.map { PlacementCheck.ClusterPlacement($0) }
            ).findings.map {
                "\($0.mark.rawValue) \($0.text.replacing("\(path)/", with: "").prefix { $0 != ";" })"
            }
        }
    }

    private func findings(priorities: String...) throws -> [String] {
        try findings(priorities.enumerated().map { file("s\($0)", port: 7_001 + $0, $1) })
    }

    @Test(
        "an invalid cluster file is reported, and the other files in its directory are each loaded once"
    )
    func files() throws {
        try withDirectory(["a.json": "{", "b.json": file("mail", port: 1), "key": "x"]) { path in
            try FileManager.default.createSymbolicLink(
                atPath: "\(path)/cluster.json", withDestinationPath: "b.json")
            let services = try ClusterDirectory(in: path)
            #expect(services.clusters.map(\.name) == ["mail"])
            #expect(services.problems.map { $0.hasPrefix("\(path)/a.json: ") } == [true])
        }
    }

    @Test(
        "reading a directory of cluster files fails if it has no clusters, is missing, or is not a directory"
    )
    func noCluster() throws {
        try withDirectory(["key": "x"]) { path in
            for given in [path, "\(path)/key", "\(path)/missing"] {
                let error = #expect(throws: CommandError.self) { try ClusterDirectory(in: given) }
                #expect(error?.status == .badConfiguration)
            }
        }
    }

    private func path(_ line: String, in directory: String) throws -> String? {
        let words = line.split(separator: " ").map(String.init)
        guard case .run(let arguments) = try Raftctl.syntax.parse(words) else { return nil }
        return try arguments.configurationPath(in: directory) { $0 }
    }

    @Test(
        "--cluster selects a file in /etc/raft, and can be omitted if there is only one cluster file"
    )
    func namedCluster() throws {
        #expect(try path("--cluster web state", in: "/etc/raft") == "/etc/raft/web.json")
        try withDirectory(["web.json": "", "web.key": ""]) { directory in
            #expect(try path("state", in: directory) == "\(directory)/web.json")
            #expect(try path("state --config a.json", in: directory) == "a.json")
            try FileUtilities.write("", to: "\(directory)/mail.json")
            #expect(try path("state", in: directory) == "cluster.json")
        }
    }

    @Test(
        "a service finds its own cluster's file, whatever that is called and even if it is broken",
        arguments: [
            ("web", nil, "web.json"), ("web", "cluster.json", "web.json"),
            ("web", "a-copy.json", "a-copy.json"), ("mail", "web.json", "cluster.json"),
            ("broken", "cluster.json", "broken.json"), ("unknown", nil, nil), ("", nil, nil),
        ] as [(String, String?, String?)])
    func ownCluster(name: String, usual: String?, expected: String?) throws {
        let files = [
            "a-copy.json": file("web", port: 7_003), "broken.json": "{",
            "cluster.json": file("mail", port: 7_002), "web.json": file("web", port: 7_001),
        ]
        try withDirectory(files) { directory in
            let found = ParsedArguments.findFile(
                ofCluster: name, usual: usual.map { "\(directory)/\($0)" }, in: directory)
            #expect(found == expected.map { "\(directory)/\($0)" })
        }
    }

    @Test(
        "--cluster accepts only a plain name, and cannot be combined with --config or --all",
        arguments: [
            ("../web", "such as web"), ("web.json", "such as web"),
            ("web --all", "--cluster and --all exclude each other"),
            ("web --config a.json", "--cluster and --config exclude each other"),
        ])
    func badCluster(_ rest: String, _ reason: String) {
        let error = #expect(throws: UsageError.self) {
            try path("state --cluster \(rest)", in: "/")
        }
        #expect(error.map { "\($0)" }?.contains(reason) == true)
    }

    @Test("giving --config two different values is a usage error even with --all")
    func twice() {
        let error = #expect(throws: UsageError.self) {
            try Raftctl.runCommand(["state", "--all", "--config", "/a", "--config", "/b"])
        }
        #expect(error?.description == "--config has several values: /a and /b")
    }

    @Test("checking all clusters together reports two that have the same name or use the same port")
    func clashes() throws {
        let files = [
            file("a", port: 1, "100"), file("a", port: 2, "010"), file("b", port: 2, "001"),
        ]
        #expect(
            try findings(files) == [
                "✗ 0.json and 1.json both have the name a", "✗ 1.json and 2.json both use db1:2",
            ])
    }

    @Test(
        "checking all clusters together reports priorities that needlessly put too many services on one machine"
    )
    func piles() throws {
        let fine = ["✓ names, ports and priorities fit together"]
        #expect(try findings(priorities: "321", "132", "213", "312", "231") == fine)
        #expect(try findings(priorities: "210", "210", "120") == fine)
        #expect(
            try findings(priorities: "211", "121", "112", "211", "121").first
                == "✗ if db1 fails, the priorities let 4 of 5 services pile up on db2 (s0, s1, s3, s4)"
        )
        #expect(
            try findings(priorities: "111", "111", "111")
                == ["! without priorities, all services may run on one machine"])
    }

    @Test(
        "the overview table has a row for each cluster and a column for each machine, and lists problems below"
    )
    func table() throws {
        let service = try withDirectory(["a.json": file("mail", port: 1)]) {
            try ClusterDirectory(in: $0).clusters[0]
        }
        func lines(_ third: StateReport?) -> [String] {
            var first = follower(1, of: 2)
            var second = leader(2)
            first.isDrained = true
            first.command = CommandReport(state: .idle, timeInState: .zero)
            second.command = CommandReport(state: .running, timeInState: .zero)
            var view = answeredQuery([first, second, third]).makeClusterView(
                of: service.configuration, at: .zero)
            view.configuration = nil
            return MultiClusterOverview(rows: [.init(cluster: service, view: view)]).tableLines(
                TextPainter(isOn: false))
        }
        #expect(
            lines(follower(3, of: 2))
                == ["SERVICE  db1      db2      db3", "mail     drained  running  follower"])
        #expect(lines(nil)[1] == "mail     drained  running  unreachable")
        #expect(
            lines(nil).last?.hasPrefix("mail: mail runs on db2; 2 of 3 peers agree")
                == true)
    }

    @Test(
        "a machine may be stopped only if it does not lead and the other peers form a voting majority"
    )
    func losing() throws {
        let configuration = try cluster(of: 3)
        func reasonNotToStop(_ third: StateReport?, without id: UInt64 = 1) -> String? {
            answeredQuery([follower(1, of: 2), leader(2), third]).makeClusterView(
                of: configuration, at: .zero
            )
            .reasonNotToStop([NodeID(id)])
        }
        var third = follower(3, of: 2)
        #expect(reasonNotToStop(third) == nil)
        #expect(reasonNotToStop(third, without: 2) == "this machine still leads; see raftctl state")
        let words = "the cluster has no majority without this machine"
        #expect(reasonNotToStop(nil) == "\(words) (peer 3: it does not answer)")
        third.mayVote = false
        #expect(reasonNotToStop(third) == "\(words) (peer 3: it may not vote yet)")
    }

    @Test(
        "when raftctl serve covers several clusters, a client gets only the events of the cluster that it watches"
    )
    func events() throws {
        var harness = try WebHarness()
        let hosts = AllowedHostNames(["a"])
        harness.handler = ClusterRequestHandler(harness.configuration, named: "mail", hosts: hosts)
        let mail = harness.request("/cluster/mail/events")
        let beat = harness.request("/cluster/beat/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: .zero)
        harness.handler.server.beginStream(to: beat, at: .zero)
        let view = answeredQuery([leader(1), nil, nil]).makeClusterView(
            of: harness.configuration, at: .zero)
        _ = harness.handler.answerStateRequests(view: view, at: .zero)
        #expect(harness.text(mail).contains("event: state"))
        #expect(!harness.text(beat).contains("event: "))
    }

    @Test("with --all, a command covers each cluster, and fails if one of them does")
    func commands() throws {
        try withFakePeers { peers in
            try peers.listWithSlowTiming()
            let file = try String(contentsOfFile: peers.path, encoding: .utf8)
            try withDirectory(["demo.json": file]) { path in
                func run(_ line: String) -> String {
                    let words = "\(line) --all --timeout 20s --config \(path)".split(separator: " ")
                    return transcript(of: words.map(String.init))
                }
                verify(
                    run("state"),
                    is: """
                        SERVICE  peer 1  peer 2    peer 3
                        demo     leader  follower  follower
                        """)
                verify(
                    run("check"),
                    is: """
                        ✓ demo: peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more \
                        peer
                        ✓ names, ports and priorities fit together
                        """)
                verify(
                    run("check --json"),
                    is: "exit 64: check --json covers only one cluster: use --cluster")
                verify(run("metrics --here 2").lastLine, is: #"raft_term{peer="2"} 4"#)
                verify(run("drain 2"), is: "demo: peer 2 is drained; peer 1 leads term 4")
                verify(run("undrain"), is: "demo: peers 1, 2 and 3 may lead")
                #expect(peers.change { $0.drained } == [])
                peers.change { $0.leader = nil }
                verify(run("state").lastLine, is: "exit 1")
                verify(run("check").lastLine, is: "exit 1")
            }
        }
    }

    @Test("the start page waits for all clusters, and counts the ones that need attention")
    func startPage() throws {
        let clusters = try ["mail", "web"].map {
            ClusterDirectory.LoadedCluster(name: $0, path: $0, configuration: try cluster(of: 3))
        }
        func headline(_ second: ClusterView?, problems: [String] = []) throws -> String? {
            var page = StartPage(clusters, problems: problems)
            page.storeQueryResults(.init(view: try servingView()), forClusterAt: 0)
            page.storeQueryResults(.init(view: second), forClusterAt: 1)
            guard let response = page.response(for: "/", at: instant(0)) else { return nil }
            var harness = try WebHarness()
            let number = harness.request("/")
            harness.handler.server.respond(response, to: number, at: .zero)
            return harness.text(number).firstMatch(
                of: /id="headline" data-tone="(\w+)"><h1>(.*)<\/h1>/
            )
            .map { "\($0.1): \($0.2)" }
        }
        verify(try headline(nil), is: "nil")
        verify(try headline(servingView()), is: "good: All is well with 2 services")
        verify(
            try headline(servingView { $0[1].isDrained = true }),
            is: "warning: Look at 1 of 2 services")
        verify(
            try headline(servingView { $0[0].command?.state = .cannotStart }),
            is: "bad: Look at 1 of 2 services")
        verify(
            try headline(servingView(), problems: ["broken"]), is: "bad: Look at 1 of 3 services")
    }

    @Test("the start page keeps a result only while a request is waiting for it")
    func startPageQueries() throws {
        let entry = ClusterDirectory.LoadedCluster(
            name: "a", path: "a", configuration: try cluster(of: 3))
        func needs(_ path: String, after waiting: String) throws -> String {
            var page = StartPage([entry], problems: [])
            page.storeQueryResults(.init(view: try servingView(), metrics: ""), forClusterAt: 0)
            page.discardResults(exceptFor: [waiting])
            return page.neededQueries(forClusterAt: 0, paths: [path]).map { "\($0)" }.joined()
        }
        verify(try needs("/", after: "/state") + needs("/state", after: "/"), is: "")
        verify(try needs("/metrics", after: "/metrics") + needs("/a", after: "/a"), is: "")
        verify(try needs("/", after: "/metrics"), is: "state")
        verify(try needs("/state", after: "/metrics"), is: "state")
        verify(try needs("/metrics", after: "/"), is: "metrics")
    }

    @Test("a pile-up of two services is only a warning, and a witness takes none")
    func smallPiles() throws {
        verify(
            try findings(priorities: "321", "321"),
            are: """
                ! if db1 fails, the priorities let 2 of 2 services pile up on db2 (s0, s1)
                ! if db2 fails, the priorities let 2 of 2 services pile up on db1 (s0, s1)
                ! if db3 fails, the priorities let 2 of 2 services pile up on db1 (s0, s1)
                """)
        verify(
            try findings(priorities: "321", "321", "321"),
            are: """
                ✗ if db1 fails, the priorities let 3 of 3 services pile up on db2 (s0, s1, s2)
                ✗ if db2 fails, the priorities let 3 of 3 services pile up on db1 (s0, s1, s2)
                ✗ if db3 fails, the priorities let 3 of 3 services pile up on db1 (s0, s1, s2)
                """)
        verify(
            try findings(priorities: "2100", "2100"),
            are: """
                ! even without a failure, the priorities let 2 of 2 services pile up on db1 (s0, s1)
                """)
        verify(
            try findings(priorities: "110", "110", "011"),
            are: "! without priorities, all services may run on one machine")
    }
}
