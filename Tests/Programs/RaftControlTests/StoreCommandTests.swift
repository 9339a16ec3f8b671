import RaftCommandLine
import Foundation
import Glibc
import RaftControlKit
import RaftPOSIX
import Raft
import RaftStore
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit
@testable import raftctl

@Suite("raftctl reads and changes the store")
struct StoreCommandTests {
    private func withPeers(_ body: (FakePeers) throws -> Void) throws {
        let peers = try FakePeers()
        defer { peers.stop() }
        try body(peers)
    }

    private func outcome(
        _ text: String = "", _ status: RaftPOSIX.ExitStatus = .done, _ error: String = ""
    ) -> Outcome {
        Outcome(text: text, status: status, error: error)
    }

    @Test("keys prints the keys sorted by their bytes, in whatever order they were written")
    func order() throws {
        try withPeers { peers in
            for key in ["b/2", "é", "a", "b/10", "B"] {
                #expect(peers.run("put \(key) 1") == outcome())
            }
            #expect(peers.run("keys") == outcome("B\na\nb/10\nb/2\né\n"))
        }
    }

    @Test(
        "put and delete print nothing, get prints only the value, and keys prints one key per line")
    func basics() throws {
        try withPeers { peers in
            #expect(peers.run("put a 1") == outcome())
            #expect(peers.run("put a/b 2 --json") == outcome(#"{"key":"a/b","revision":2}"# + "\n"))
            #expect(peers.run("get a") == outcome("1"))
            #expect(
                peers.run("get a --json")
                    == outcome(#"{"key":"a","value":"1","revision":1}"# + "\n"))
            #expect(peers.run("keys") == outcome("a\na/b\n"))
            #expect(peers.run("keys a/") == outcome("a/b\n"))
            #expect(
                peers.run("keys a/ --json")
                    == outcome(
                        #"{"revision":2,"keys":[{"key":"a/b","revision":2,"bytes":1}]}"# + "\n"))
            #expect(peers.run("delete a") == outcome())
            #expect(peers.run("delete a") == outcome())
            #expect(peers.run("get a") == outcome("", .no, #"the store has no key "a""#))
            #expect(peers.run("get a --default 0") == outcome("0"))
            #expect(peers.run("get a --default=") == outcome())
        }
    }

    @Test(
        "with --json, the store commands print their errors as JSON objects",
        arguments: [
            ("put a --json", #"{"error":"badRequest","#, RaftPOSIX.ExitStatus.usage),
            ("--json import /no/such/file", #"{"error":"badRequest","#, .usage),
            ("get a --json --config /no/such/file", #"{"error":"badRequest","#, .badConfiguration),
            ("put a b -- --json", "raftctl: ", .usage), ("state get --json", "raftctl: ", .usage),
        ])
    func errors(line: String, beginning: String, status: RaftPOSIX.ExitStatus) throws {
        let arguments = line.split(separator: " ").map(String.init)
        let error = try #require(throws: (any Error).self) {
            try Raftctl.runCommand(arguments, on: CapturedOutput().console)
        }
        #expect(Raftctl.errorMessage(for: error, arguments).hasPrefix(beginning))
        #expect(RaftPOSIX.ExitStatus(error) == status)
    }

    @Test("raftctl put accepts a value that begins with a hyphen only after --")
    func hyphen() throws {
        try withPeers { peers in
            #expect(
                peers.run("put a -5").error.hasPrefix(
                    "there is no flag -5; if it is a value, write --"))
            let context = try Raftctl.syntax.parse(["put", "--create", "a", "--", "-5"])
            guard case .run(let arguments) = context else {
                Issue.record("it is a command")
                return
            }
            #expect(arguments.operands == ["a", "-5"])
        }
    }

    @Test(
        "a rejected write has a different exit status for a failed condition, an old term and a full store"
    )
    func refusals() throws {
        try withPeers { peers in
            #expect(peers.run("put a 1 --create") == outcome())
            let conflict = outcome(
                "", .no, #"nothing was changed: the key "a" is there, with revision 1"#)
            #expect(peers.run("put a 2 --create") == conflict)
            #expect(peers.run("put a 2 --if-revision 9") == conflict)
            #expect(peers.run("delete a --if-revision 0") == conflict)
            #expect(peers.run("put a 2 --term 3").status == .forbidden)
            #expect(peers.run("put a 2 --term 4").status == .done)
            #expect(peers.run("put a 2 --term 4 --unfenced").status == .usage)
            #expect(peers.run("put a 2 --create --if-revision 0").status == .usage)
            #expect(peers.run("put \(String(repeating: "k", count: 257)) 1").status == .usage)
            let value = [UInt8](repeating: 0, count: 65_536)
            peers.change { state in
                for index in 0..<63 {
                    let change = StoreChange.put(StoreKey("full/\(index)")!, value: value)
                    let position = LogPosition(term: Term(4), index: LogIndex(UInt64(100 + index)))
                    _ = state.store.applyTransaction(
                        StoreTransaction(term: nil, changes: [change]), at: position)
                }
                let rest = StoreLimits.storeBytes - state.store.size - 64 - 4
                let last = StoreChange.put(StoreKey("last")!, value: Array(value.prefix(rest)))
                let position = LogPosition(term: Term(4), index: LogIndex(200))
                _ = state.store.applyTransaction(
                    StoreTransaction(term: nil, changes: [last]), at: position)
            }
            #expect(peers.run("put b 1").status == .full)
        }
    }

    @Test(
        "if the replies to a conditional write are lost, raftctl retries and reports the true outcome"
    )
    func lostReplies() throws {
        try withPeers { peers in
            peers.change { $0.lostReplies = 3 }
            #expect(peers.run("put a 1 --create") == outcome())
            peers.change { $0.lostReplies = 3 }
            #expect(peers.run("put a 2 --create").status == .no)
            peers.change { $0.lostReplies = 3 }
            #expect(peers.run("delete a --if-revision 4").status != .tryAgain)
        }
    }

    @Test(
        "a store command that gets no reply exits with status 75, and says whether anything may have changed"
    )
    func silence() throws {
        try withPeers { peers in
            peers.change { $0.hasStore = false }
            let put = peers.run("put a 1 --timeout 800")
            #expect(put.status == .tryAgain)
            #expect(
                put.error.hasPrefix(
                    "nothing was changed within 800 ms: peer 1 leads term 4, and does not"))
            #expect(put.error.hasSuffix("try a longer --timeout"))
            #expect(peers.run("get a --default 0 --timeout 100").status == .tryAgain)
            peers.change {
                $0.hasStore = true
                $0.leader = nil
            }
            #expect(
                peers.run("put a 1 --timeout 100").error.hasPrefix(
                    "nothing was changed within 100 ms: "))
            peers.change {
                $0.leader = 1
                $0.losesRepliesToChanges = true
            }
            let unknown = peers.run("put a 1 --timeout 1000")
            #expect(unknown.status == .tryAgain)
            #expect(unknown.error.hasPrefix("the outcome is unknown: "))
            #expect(
                unknown.error.hasSuffix("raftctl get a --config \(peers.path) shows whether it has")
            )
        }
    }

    @Test("if the peers run the RaftPeer library, raftctl get explains that they have no store")
    func library() throws {
        try withPeers { peers in
            peers.change { $0.isLibrary = true }
            let refused = peers.run("get a")
            #expect(refused.status == .tryAgain)
            #expect(
                refused.error.hasPrefix("the peers have no store: they run the library RaftPeer"))
        }
    }

    @Test(
        "importing an export restores the keys, can be repeated, and refuses to overwrite a different value"
    )
    func importing() throws {
        try withPeers { peers in
            _ = peers.run("put a 1")
            _ = peers.run("put b/ü 2")
            let export = peers.run("export").text
            #expect(
                export == """
                    {"key":"a","value":"1","revision":1}
                    {"key":"b/ü","value":"2","revision":2}

                    """)
            let file = "\(peers.path).jsonl"
            try FileUtilities.write(export, to: file)
            defer { try? FileManager.default.removeItem(atPath: file) }
            _ = peers.run("delete a")
            #expect(peers.run("import \(file)") == outcome())
            #expect(peers.run("import \(file)") == outcome())
            #expect(peers.run("keys --json").text.hasPrefix(#"{"revision":4,"#))
            _ = peers.run("put a 3")
            let conflict = peers.run("import \(file)")
            #expect(conflict.status == .no)
            #expect(conflict.error.hasPrefix(#"the key "a" has another value"#))
            #expect(peers.run("import \(file) --overwrite") == outcome())
            #expect(peers.run("get a") == outcome("1"))
            try FileUtilities.write("{}\n", to: file)
            #expect(peers.run("import \(file)").status == .usage)
        }
    }

    @Test("raftctl import fails on endless input such as /dev/zero")
    func longImport() throws {
        try withPeers { peers in
            let rejected = peers.run("import /dev/zero")
            #expect(rejected.status == .usage)
            #expect(rejected.error.hasPrefix("/dev/zero: the file is longer than 64 MiB"))
        }
    }

    @Test(
        "raftctl put uses RAFT_TERM as its fencing term, unless --term or --unfenced is given"
    )
    func inheritedTerm() throws {
        try withPeers { peers in
            func put(_ flags: String, _ variables: [String: String]) throws -> StoreProblem.Kind? {
                let context = try peers.context("put a 1 \(flags)", on: CapturedOutput())
                let store = try context.openStore(in: Environment(variables))
                let key = try #require(StoreKey("a"))
                do {
                    _ = try store.change(if: [], [.put(key, value: [])])
                    return nil
                } catch let problem as StoreProblem {
                    return problem.kind
                }
            }
            let old = ["RAFT_CLUSTER": "demo", "RAFT_TERM": "3"]
            #expect(try put("", old) == .fenced)
            #expect(try put("--term 4", old) == nil)
            #expect(try put("--unfenced", old) == nil)
            #expect(try put("", ["RAFT_CLUSTER": "other", "RAFT_TERM": "3"]) == nil)
            #expect(try put("", ["RAFT_CLUSTER": "demo", "RAFT_TERM": ""]) == nil)
            #expect(throws: UsageError.self) {
                try put("", ["RAFT_CLUSTER": "demo", "RAFT_TERM": "3 "])
            }
            let socket = ["RAFT_SOCKET": "/no/such/socket"]
            #expect(try put("", socket) == nil, "--config names another cluster")
            let context = try commandContext("put a 1")
            #expect(try context.openStore(in: Environment(socket)) is SocketStore)
            func usesSocket(named: String, passed: String) -> Bool {
                var environment = Environment(socket)
                environment["RAFT_CONFIG"] = named
                environment["RAFT_SOCKET_CONFIG"] = passed
                return (try? context.openStore(in: environment)) is SocketStore
            }
            #expect(usesSocket(named: "/a.json", passed: "/a.json"))
            #expect(!usesSocket(named: "/b.json", passed: "/a.json"))
            #expect(!usesSocket(named: "/b.json", passed: ""))
        }
    }

    @Test(
        "get --watch prints the value at the start and after each change, until it is interrupted")
    func watch() async {
        await #expect(processExitsWith: .success) {
            let peers = try FakePeers()
            defer { peers.stop() }
            _ = peers.run("put a 1")
            let output = CapturedOutput()
            Thread.detachNewThread {
                let end = Instant.now + .seconds(20)
                func waits(for text: String) {
                    while output.text != text, Instant.now < end {
                        Poll.sleep(for: .milliseconds(1))
                    }
                }
                waits(for: "1\n")
                _ = peers.run("put b 1")
                _ = peers.run("put a 2")
                waits(for: "1\n2\n")
                _ = peers.run("delete a")
                _ = peers.run("put a 3")
                waits(for: "1\n2\n3\n")
                kill(getpid(), SIGTERM)
            }
            let line = ["get", "a", "--watch", "--config", peers.path]
            #expect(try Raftctl.runCommand(line, on: output.console) == .done)
            #expect(output.text == "1\n2\n3\n")
        }
    }

    @Test("put and import read standard input when given a hyphen, and put rejects oversized input")
    func standardInput() async {
        await #expect(processExitsWith: .success) {
            let peers = try FakePeers()
            defer { peers.stop() }
            func run(_ line: String, reading bytes: [UInt8]) throws -> Outcome {
                let path = "\(peers.path).input"
                try FileUtilities.write(String(decoding: bytes, as: UTF8.self), to: path)
                defer { try? FileManager.default.removeItem(atPath: path) }
                // The previous command closed standard input, so the file gets that descriptor.
                close(STDIN_FILENO)
                guard unsafe open(path, O_RDONLY) == STDIN_FILENO else { exit(1) }
                return peers.run(line)
            }
            #expect(try run("put a -", reading: Array("1\n".utf8)).status == .done)
            #expect(peers.run("get a").text == "1\n")
            let tooLong = [UInt8](repeating: 120, count: 65_537)
            #expect(try run("put a -", reading: tooLong).status == .usage)
            let line = Array(#"{"key":"b","value":"2"}"#.utf8)
            #expect(try run("import -", reading: line).status == .done)
            #expect(peers.run("get b").text == "2")
        }
    }

    @Test("a standby that bypasses its socket may write only with --term or --unfenced")
    func standby() throws {
        try withPeers { peers in
            func put(_ flags: String, cluster: String = "demo") throws -> String {
                let environment = Environment(["RAFT_STANDBY": "1", "RAFT_CLUSTER": cluster])
                let context = try peers.context("put a 1 \(flags)", on: CapturedOutput())
                let change = StoreChange.delete(try context.storeKey())
                let revision = try? context.openStore(in: environment).change(if: [], [change])
                return revision == nil ? "refused" : "done"
            }
            verify(
                try [put(""), put("--term 4"), put("--unfenced"), put("", cluster: "other")],
                are: "refused\ndone\ndone\ndone")
        }
    }

    @Test("the store commands say what they did, and why they need the key file")
    func notices() throws {
        try withPeers { peers in
            verify(
                peers.transcript("export --output -"),
                is: "raftctl: exported 0 keys: the store is empty")
            verify(peers.transcript("delete --prefix a"), is: "raftctl: deleted 0 keys")
            verify(
                peers.transcript("get a --default 0 --json"),
                is: #"{"key":"a","value":"0","revision":0}"#)
            verify(
                peers.transcript("import /dev/null --json"),
                is: """
                    raftctl: wrote 0 keys: the file has no keys
                    {"keys":0,"written":0}
                    """)
            verify(
                peers.transcript("get a --key-file /no/such/key"),
                is: """
                    exit 77: the store needs the cluster's key, and /no/such/key cannot be read: \
                    No such file or directory
                    """)
        }
    }

    @Test(
        "get --watch --json prints null for a deleted key, but nothing for one that never existed")
    func watchAsJSON() async {
        await #expect(processExitsWith: .success) {
            try withFakePeers { peers in
                peers.change {
                    $0.onQuery = { state, peer, query in
                        guard case .store = query, peer == 1, let key = StoreKey("a") else {
                            return
                        }
                        let changes: [StoreChange] = [.put(key, value: [49]), .delete(key)]
                        let count = state.receivedQueries.count { $0.peer == 1 }
                        guard count < 9 else { return _ = kill(getpid(), SIGTERM) }
                        guard count.isMultiple(of: 3) else { return }
                        state.index += 1
                        _ = state.store.applyTransaction(
                            StoreTransaction(term: nil, changes: [changes[count / 3 - 1]]),
                            at: LogPosition(term: Term(4), index: LogIndex(state.index)))
                    }
                }
                verify(
                    peers.transcript("get a --watch --json"),
                    is: """
                        {"key":"a","value":"1","revision":1}
                        {"key":"a","value":null,"revision":0}
                        """)
            }
        }
    }
}
