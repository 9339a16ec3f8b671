import Raft
import RaftCommandLine
import RaftConfiguration
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftControl

@Suite("How raftctl update applies its arguments, and which follow-up commands it prints")
struct UpdateTests {
    private func arguments(_ line: String) throws -> ParsedArguments {
        guard
            case .run(let arguments) = try Raftctl.syntax.parse(
                line.split(separator: " ").map(String.init))
        else { throw UsageError("it prints something instead") }
        try arguments.validateRemovedSettings()
        return arguments
    }

    /// Returns the shared files after `init` on three machines and a series of updates.
    ///
    /// The argument is split at semicolons. Its first part holds the options of `init`, and each
    /// further part holds the arguments of one `update`.
    private func files(_ steps: String) throws -> SharedClusterFiles {
        let lines = steps.split(separator: ";", omittingEmptySubsequences: false)
        let founding = try InitRequest(arguments("init web db1 db2 db3 \(lines[0])"))
        var files = SharedClusterFiles(
            clusterFileText: founding.clusterFileText, service: founding.service)
        for line in lines.dropFirst() {
            let given = try arguments("update web \(line)")
            files.clusterFileText =
                try ClusterFileEditor(files.clusterFileText).editedText(applying: given)
                ?? files.clusterFileText
            files.service = try files.service.applying(given)
        }
        return files
    }

    private func file(_ text: String?) throws -> ClusterConfiguration {
        try ClusterConfiguration(json: Array(#require(text).utf8), fileName: "web.json")
    }

    private func peers(_ text: String?) throws -> String {
        try file(text).peers.map { "\($0.id)=\($0.address.host)" }.joined(separator: " ")
    }

    @Test(
        "raftctl update keeps the id of a machine that stays or returns, and gives a new machine an unused id",
        arguments: [
            ("; db4 DB3 db1", "4=db4 3=db3 1=db1"), ("; db1; db1 db4", "1=db1 4=db4"),
            ("; db1; db1 db4; db1 --port 7002; db3 db5 db1", "3=db3 5=db5 1=db1"),
            ("; --witness db4", "1=db1 2=db2 3=db3 4=db4"),
        ])
    func ids(_ steps: String, _ expected: String) throws {
        #expect(try peers(files(steps).clusterFileText) == expected)
    }

    @Test(
        "raftctl update reuses a machine's id if the machine has a new name or appears only in the membership record"
    )
    func otherSources() throws {
        var layout = try ClusterFileEditor(files("").clusterFileText)
        layout.isSameMachine = { Set([$0.host, $1.host]) == ["db2", "10.0.1.12"] }
        let record = MembershipRecord(
            clusterID: 1, version: .init(Term(1), 1),
            members: [.init(NodeID(7), disk: 1, address: "db7:7001", priority: 1)])
        let text = try layout.editedText(
            applying: arguments("update web 10.0.1.12 db4 db7"), record)
        #expect(try peers(text) == "2=10.0.1.12 8=db4 7=db7")
    }

    @Test(
        "raftctl update keeps the peers' priorities unless --prefer, --witness or --without changes them",
        arguments: [
            ("--witness db3; db1 db2 db3 db4", [1, 1, 0, 1], false),
            ("--witness db3; --without witness --witness db2", [1, 0, 1], false),
            ("--witness db3 --prefer db2; db1; db1 db2 db3", [1, 2, 0], true),
            ("--prefer db2; --prefer db3", [1, 2, 3], true),
            ("--witness db1 --prefer db2; --prefer db3; --without prefer", [0, 1, 1], false),
        ])
    func priorities(_ steps: String, _ expected: [Int], _ preempts: Bool) throws {
        let file = try file(files(steps).clusterFileText)
        #expect(file.peers.map(\.priority) == expected)
        #expect(file.isPreempting == preempts)
    }

    @Test(
        "raftctl update preserves hand-written settings in the cluster file, and adds no election timeout"
    )
    func byHand() throws {
        let text = """
            {
              "cluster": "web",
              "_why": {"ticket": [1.50, "é"]},
              "logLevel": "debug",
              "peers": [
                { "id": 0, "address": "db1:7005", "priority": 100, "_rack": 4 },
                { "id": 9, "address": "db2:7006", "priority": 5 }
              ]
            }

            """
        let preferring = try ClusterFileEditor(text).editedText(
            applying: arguments("update web db1 db2 --prefer db2"))
        #expect(try file(preferring).peers.map(\.priority) == [99, 100])
        #expect(
            try ClusterFileEditor(preferring ?? "").editedText(
                applying: arguments("update web --without prefer"))
                == text)
    }

    @Test(
        "raftctl update replaces a service option, and recomputes the defaults that depend on it",
        arguments: [
            ("--unit a --unit b --grace 5; --unit c", "--unit c --on-exit resign --grace 5"),
            ("--unit a.service; --unit a", "--unit a.service --on-exit resign"),
            ("--unit a; -- app --x", "--on-exit resign -- app --x"),
            ("--on-exit restart -- app; --unit a", "--unit a --on-exit restart"),
            ("-- app; --without command", ""), ("-- app; --without on-exit; -- b", "-- b"),
            ("IP; --check-command a", "IP --on-exit resign --check-command a --check-on all"),
            ("IP --check-command a; --without check-command", "IP --on-exit resign"),
            ("IP --check-command a; --unit b", "--unit b IP --on-exit resign --check-command a"),
            (
                "IP --check-command a; --check-command 10.0.1.9",
                "IP --on-exit resign --check-command 10.0.1.9"
            ),
            (
                "IP --check-on leader; --check-command a",
                "IP --on-exit resign --check-command a --check-on leader"
            ),
        ])
    func service(_ steps: String, _ words: String) throws {
        let address = "--floating-ip 10.0.1.9"
        let service = try files(steps.replacing("IP", with: address)).service
        #expect(
            service.shellArguments.joined(separator: " ") == words.replacing("IP", with: address))
    }

    @Test("raftctl update changes nothing if it is given the current settings")
    func presentWords() throws {
        let steps =
            "--witness db3 --prefer db2 --port 7002 --election-timeout 1500ms --on-exit resign -- app"
        #expect(try files(steps).shellArguments.joined(separator: " ") == "db1 db2 db3 \(steps)")
        #expect(try files("\(steps); db3 db2 db1 --force \(steps)") == files(steps))
        #expect(try files("--prefer db2; db1").shellArguments == ["db1", "--election-timeout 3s"])
    }

    @Test(
        "raftctl update rejects unknown or contradictory arguments with a usage error",
        arguments: [
            "; db1 DB1", "; --without chek-command", "; --without grace --grace 1",
            "; --prefer db4",
            "; --prefer db2 --witness db2", "; --floating_ip 10.0.1.9", "--unit a; --standby",
            "--floating-ip 10.0.1.9 --check-command 10.0.1.9; --floating-ip 10.0.1.8",
        ])
    func usageErrors(_ steps: String) {
        #expect(#expect(throws: UsageError.self) { try files(steps) }?.command == "update")
    }

    @Test("raftctl join lists which machines and options an invitation adds or removes")
    func differences() throws {
        #expect(
            try files("--unit a; db1 db2 db4").differences(from: files("--unit a --grace 5"))
                == ["Removed: db3", "Removed: --grace 5", "Added: db4"])
    }

    /// Returns an abbreviated form of the commands that `update` prints on db1.
    ///
    /// By default, db2 is the leader.
    private func commands(
        _ words: String, outdated: [UInt64] = [],
        _ responses: [Saying] = [.follows(2, 1), .leads(1), .follows(2, 1)]
    ) throws -> String {
        let old = try file(files("").clusterFileText)
        let peers = zip(old.peers, responses).map {
            PeerView(peer: $0, status: $1.status(of: $0.id))
        }
        let rollout = try RolloutInstructions(
            name: "web", ownID: NodeID(1),
            view: ClusterView(cluster: "web", peers: peers).withModifiedReports {
                $0.configuration = old.digest
            },
            file: file(files("; \(words)").clusterFileText),
            peersNeedingRestart: outdated.map { NodeID($0) })
        return ["invite web | ", "--cluster web ", "raftctl ", "ssh ", "systemctl ", " raftd@web"]
            .reduce(rollout.commands.joined(separator: "; ")) { $0.replacing($1, with: "") }
    }

    @Test(
        "while a member is down, the rollout commands wait only for a leader, not for full readiness"
    )
    func oneDown() throws {
        #expect(
            try commands("", outdated: [1, 2, 3], [.leads(1), .follows(1, 1), .nothing])
                == "db2 join; db3 join; db2 restart && wait; restart && wait")
    }

    @Test("the rollout commands for a changed service restart the leader last")
    func newService() throws {
        #expect(
            try commands("", outdated: [1, 2, 3]) == """
                db2 join; db3 join; restart && wait --ready; db3 restart && wait --ready; db2 restart && wait --ready
                """)
    }

    @Test(
        "the rollout commands update the leader first, so that a bad health check is rejected before it spreads"
    )
    func leaderFirst() throws {
        #expect(
            try commands("", [.follows(3, 1), .follows(3, 1), .leads(1)])
                == "db3 join; db2 join; wait --ready")
    }

    @Test(
        "the rollout commands drain the followers during the leader's restart only if the leader is the preferred peer",
        arguments: [
            ("db2", "drain db1; drain db3; db2 restart && wait; undrain db1; undrain db3; wait"),
            ("db3", "db2 restart && wait"),
        ])
    func preferredLeader(_ preferred: String, _ last: String) throws {
        let followers = "restart && wait --ready; db3 restart && wait --ready"
        #expect(
            try commands("--prefer \(preferred)", outdated: [1, 2, 3])
                == "db2 join; db3 join; \(followers); \(last) --ready")
    }

    @Test(
        "the rollout commands for a new election timeout restart the leader as soon as it would complete a majority"
    )
    func newTiming() throws {
        #expect(
            try commands("db1 db2 db3 db4 --election-timeout 1s") == """
                db2 join; db3 join; db4 join; drain db1; drain db3; restart; db2 restart && wait; db3 restart; \
                undrain db1; undrain db3; members --wait; wait --ready
                """)
    }

    @Test(
        "the rollout commands remove a machine with raftctl leave, or with raftctl recover if no majority is reachable"
    )
    func removal() throws {
        #expect(
            try commands("db1", [.leads(1), .follows(1, 1), .nothing])
                == "db2 join; members --wait; wait --ready; db2 leave web")
        #expect(
            try commands("db1", [.stands(1), .nothing, .refuses])
                == "recover --gone db2,db3; wait --ready")
        #expect(
            try commands("db1", [.leads(1), .refuses, .refuses]) == "members --wait; wait --ready")
    }
}
