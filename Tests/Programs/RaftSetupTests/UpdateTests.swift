import Raft
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import RaftResources
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftSetup
@testable import raftctl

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
    func files(_ steps: String) throws -> SharedClusterFiles {
        let lines = steps.split(separator: ";", omittingEmptySubsequences: false)
        let founding = try InitRequest(arguments("init web db1 db2 db3 \(lines[0])"))
        var files = SharedClusterFiles(
            clusterFileText: founding.clusterFileText, service: founding.service)
        for line in lines.dropFirst() {
            let given = try arguments("update web \(line)")
            let editor = ClusterFileEditor(files.clusterFileText)
            let moves = try editor.requestedMoves(given, nil, members: (1...3).map { NodeID($0) })
            files.clusterFileText =
                try editor.editedText(applying: given, moves: moves) ?? files.clusterFileText
            files.service = try files.service.applying(given)
        }
        return files
    }

    func file(_ text: String?) throws -> ClusterConfiguration {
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
        "a moved machine keeps its id, also if the move is repeated or follows a mistaken list",
        arguments: [
            ("; --move DB3=10.0.1.23", "1=db1 2=db2 3=10.0.1.23"),
            ("; --move db3=fd00::3; --move [fd00:0::3]=db3", "1=db1 2=db2 3=db3"),
            ("; --move db2=db3 --move db3=db2", "1=db1 2=db3 3=db2"),
            ("; --move db3=a; --move db3=a --move db2=b", "1=db1 2=b 3=a"),
            ("; --move db2=db3 --move db3=a; --move db2=db3 --move db3=a", "1=db1 2=db3 3=a"),
            ("; db1 db2 db4; --move db3=db4", "1=db1 2=db2 3=db4"),
            ("; db1 db2 db3 db4; --move db3=db4", "1=db1 2=db2 3=db4"),
            ("; a b c; --move db1=a --move db2=b --move db3=c; a b c d", "1=a 2=b 3=c 4=d"),
        ])
    func moves(_ steps: String, _ expected: String) throws {
        #expect(try peers(files(steps).clusterFileText) == expected)
    }

    @Test("a listed NEW makes a move a repetition only if that member had the address OLD")
    func repeatedMove() throws {
        let editor = try ClusterFileEditor(files("; --move db3=c").clusterFileText)
        let record = membershipRecord(of: [1, 2, 3])
        func moves(_ value: String) throws -> [MachineMove] {
            try editor.requestedMoves(
                arguments("update web --move \(value)"), record, members: record.ids)
        }
        #expect(try moves("db3=c").map(\.id) == [NodeID(3)])
        #expect(throws: UsageError.self) { try moves("typo=c") }
    }

    @Test("a moved machine keeps its priority and its part as a witness")
    func movedSettings() throws {
        let old = try files("--witness db3 --prefer db2")
        let moved = try files("--witness db3 --prefer db2; --move db3=c --move db2=b")
        #expect(try file(moved.clusterFileText).peers.map(\.priority) == [1, 2, 0])
        #expect(moved.differences(from: old) == ["Moved: db2 to b", "Moved: db3 to c"])
    }

    @Test(
        "a move that is malformed, or names no machine or another member, is a usage error",
        arguments: [
            ("--move db3", "OLD=NEW"), ("--move db3=", "OLD=NEW"), ("--move db3=db3", "to itself"),
            ("--move db3=a:7001", "without a port"), ("--move db9=a", "not one of the machines"),
            ("--move db3=db2", "another member"), ("--move db3=a --move db2=a", "named twice"),
            ("--move db3=a --move db3=b", "named twice"), ("db1 db2 --move db3=a", "either"),
        ])
    func badMoves(_ line: String, _ phrase: String) {
        let error = #expect(throws: UsageError.self) { try files("; \(line)") }
        #expect(error?.description.contains(phrase) == true)
    }

    @Test(
        "a move to an address that is no single machine's is refused",
        arguments: [
            ("--move db3=0.0.0.0", true), ("--move db3=::", true), ("--move db3=10.0.1.99", true),
            ("--move db3=LocalHost", true), ("--move db3=127.0.1.1", true),
            ("--move db3=::1", true), ("--move db3=10.0.1.98 --floating-ip 10.0.1.98/24", true),
            ("--move db3=10.0.1.99 --floating-ip 10.0.1.98/24", false), ("--move db3=c", false),
            ("db1; --move db1=localhost", false),
        ])
    func wrongAddress(_ line: String, isRefused: Bool) throws {
        let start = "--floating-ip 10.0.1.99/24"
        let new = try files("\(start); \(line)")
        let move = try #require(new.moves(since: files(start)).first)
        let moved = try file(new.clusterFileText)
        let floating = new.service.options.addresses.map(\.address.host)
        let result: Void? = try? move.checkNewAddress(in: moved, floatingHosts: floating)
        #expect((result == nil) == isRefused)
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
        #expect(try files("\(steps); db3 db2 db1 \(steps)") == files(steps))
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

    @Test(
        "the way back that raftctl update prints restores the earlier settings",
        arguments: [
            "--unit a; --unit b --unit c", "--unit a; -- sleep 1", "-- sleep 1; --unit a",
            "; --unit a",
            "--unit a; --check-command x --grace 5",
            "--unit a --check-command x; --without check-command",
            "--floating-ip 10.0.1.9; --check-command x", "--witness db3; --witness db2",
            "--prefer db1; --prefer db2", "--witness db3 --prefer db2; --move db3=a --move db2=b",
            "; db1 db2 db4 --prefer db4 --port 7002 --election-timeout 1s",
        ])
    func wayBack(_ steps: String) throws {
        let old = try files(String(steps.prefix { $0 != ";" }))
        let back = try files(steps).argumentsToRevert(to: old).joined(separator: " ")
        #expect(try files("\(steps); \(back)").shellArguments == old.shellArguments)
    }

    @Test(
        "a failed rollout restores the options, but neither the machines nor their addresses",
        arguments: [
            ("--unit b --election-timeout 1s --prefer db2", ""),
            ("db1 db2 db4 --unit b", "db1 db2 db4"), ("--move db3=c --grace 5", "--move db3=c"),
            ("db1 db2", nil), ("--port 7002", nil), ("", nil),
        ] as [(String, String?)])
    func restoredOptions(_ change: String, _ kept: String?) throws {
        let restored = try files("--unit a; \(change)").restoringOptions(of: files("--unit a"))
        #expect(try restored == kept.map { try files("--unit a; \($0)") })
    }

    @Test(
        "an update sets ports and timing back to their defaults, and a new machine shares the port")
    func defaults() throws {
        func settings(_ steps: String) throws -> String {
            try files(steps).shellArguments.joined(separator: " ")
        }
        verify(
            try settings("--port 7002; db1 db4"), is: "db1 db4 --port 7002 --election-timeout 3s")
        verify(try settings("--port 7002; --without port"), is: "db1 db2 db3 --election-timeout 3s")
        verify(
            try settings("--election-timeout 1s; --without election-timeout"),
            is: "db1 db2 db3 --election-timeout 3s")
        verify(
            try settings("--prefer db2; --prefer db2; --witness db2"),
            is: "db1 db2 db3 --witness db2 --election-timeout 3s")
        verify(
            try files("--prefer db2; --prefer db3").differences(from: files("")),
            are: """
                Added: --prefer db3
                Added: "preempt": true
                Added: priority 2 for db2
                Added: priority 3 for db3
                """)
    }
}
