import Glibc
import Raft
import RaftConfiguration
import RaftGuard
import RaftStorage
import Testing

@testable import RaftPOSIX
@testable import RaftDaemon
@testable import RaftHost

@Suite("The start of a peer")
struct DaemonTests {
    @Test("a peer whose address is in use skips the clean-up, because a command may be running")
    func takenAddress() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let holder = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let configuration = try DaemonDirectory.configuration(port: holder.localAddress.port)
            let options = DaemonOptions(
                directory: directory.file("data"),
                guardOptions: GuardOptions(cleanup: "touch \(directory.file("cleaned"))"))
            do throws(HostFailure) {
                let status = try Daemon(NodeID(1), of: configuration, options).run()
                Issue.record("it exits with \(status)")
            } catch {
                #expect("\(error)".contains("Address already in use"))
            }
            #expect(!directory.has("cleaned"))
        }
    }

    @Test("A lone peer leads, notifies its hook, and exits with 0 on SIGTERM")
    func lonePeer() async throws {
        let result = await #expect(
            processExitsWith: .success, observing: [\.standardErrorContent]
        ) {
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RAFT_SOCKET", "/that/of/another/raftd", 1)
            _ = unsafe setenv("NOTIFY_SOCKET", directory.file("manager"), 1)
            let hook = "test \"$RAFT_LEADER\" && env >\(directory.file("told")) && kill $PPID"
            let options = DaemonOptions(
                directory: directory.file("data"),
                listenAddress: try PeerAddress(listeningOn: "127.0.0.1:0"), onChange: hook,
                logFormat: .json, version: "1.2.3")
            let configuration = try DaemonDirectory.configuration(port: 7_001)
            #expect(try Daemon.run(NodeID(1), of: configuration, options) == 0)
            let told = directory.read("told").split(separator: "\n")
            for variable in [
                "RAFT_CLUSTER=demo", "RAFT_ID=1", "RAFT_TERM=1", "RAFT_LEADER=1",
                "RAFT_LEADER_ADDRESS=127.0.0.1:7001",
            ] {
                #expect(told.contains { $0 == variable }, "\(variable)")
            }
            #expect(
                !told.contains { $0.hasPrefix("RAFT_SOCKET=") || $0.hasPrefix("NOTIFY_SOCKET=") })
        }
        let log = String(decoding: try #require(result).standardErrorContent, as: UTF8.self)
        let events = log.split(separator: "\n").filter { $0.hasPrefix("{") }
        let listening = try #require(events.first { $0.contains("\"listening\"") })
        #expect(listening.contains("1.2.3"))
        #expect(!listening.contains("127.0.0.1:7001"))
        #expect(events.last?.contains("\"stopped\"") == true, "\(log)")
    }

    @Test("A peer that was started with nohup gets SIGHUP")
    func nohup() async throws {
        let result = await #expect(
            processExitsWith: .success, observing: [\.standardErrorContent]
        ) {
            let directory = try DaemonDirectory()
            signal(SIGHUP, SIG_IGN)
            let options = DaemonOptions(
                directory: directory.file("data"),
                listenAddress: try PeerAddress(listeningOn: "127.0.0.1:0"),
                onChange: "test \"$RAFT_LEADER\" && kill -HUP $PPID && kill $PPID")
            let configuration = try DaemonDirectory.configuration(port: 7_001)
            #expect(try Daemon.run(NodeID(1), of: configuration, options) == 0)
        }
        let log = String(decoding: try #require(result).standardErrorContent, as: UTF8.self)
        #expect(log.contains("SIGHUP"), "\(log)")
    }

    @Test("A peer logs its warnings, a command that cannot start and a clean-up that has failed")
    func problems() async throws {
        let result = await #expect(
            processExitsWith: .success, observing: [\.standardErrorContent]
        ) {
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", directory.path, 1)
            var options = DaemonOptions(
                directory: directory.file("data"),
                listenAddress: try PeerAddress(listeningOn: "127.0.0.1:0"),
                guardOptions: GuardOptions(command: ["/no/such/service"], cleanup: "exit 3"),
                onChange: "test \"$RAFT_LEADER\" && kill $PPID")
            options.warnings = ["the timing is odd"]
            let configuration = try DaemonDirectory.configuration(port: 7_001)
            #expect(try Daemon.run(NodeID(1), of: configuration, options) == 0)
        }
        let log = String(decoding: try #require(result).standardErrorContent, as: UTF8.self)
        for words in ["the timing is odd", "/no/such/service", "exited with status 3"] {
            #expect(log.contains(words), "\(log)")
        }
    }

    @Test("A peer does not start with an unreadable key file, or with another peer's directory")
    func refusedStart() async {
        for hasKeyFile in [false, true] {
            await #expect(processExitsWith: .success) { [hasKeyFile = hasKeyFile as Bool] in
                let directory = try DaemonDirectory()
                let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(2))
                _ = try Storage.open(directory.path, of: owner, in: LocalFileSystem())
                let options = DaemonOptions(
                    directory: directory.path, keyFile: hasKeyFile ? "/no/such/key" : nil)
                let configuration = try DaemonDirectory.configuration(port: 7_001)
                let failure = try #require(throws: HostFailure.self) {
                    _ = try Daemon(NodeID(1), of: configuration, options)
                }
                #expect(failure.exitStatus == .badConfiguration)
                #expect("\(failure)".contains(hasKeyFile ? "/no/such/key" : "peer 2"))
            }
        }
    }

    @Test("A peer that remembers other peers says that its cluster.json may be an old one")
    func otherMembers() async throws {
        let result = await #expect(
            processExitsWith: .success, observing: [\.standardErrorContent]
        ) {
            let directory = try DaemonDirectory()
            do {
                var storage = try Storage.open(
                    directory.path, of: DataDirectoryOwner(cluster: "demo", id: NodeID(1)),
                    in: LocalFileSystem())
                let state = DurableState(term: Term(1), vote: nil, votingRights: .unlimited)
                try storage.save(DurableChange(state: state, log: nil))
                try storage.save(ClusterMemory(members: [NodeID(1), NodeID(2), NodeID(3)]))
            }
            let options = DaemonOptions(
                directory: directory.path,
                listenAddress: try PeerAddress(listeningOn: "127.0.0.1:0"),
                logFormat: .json)
            let daemon = try Daemon(
                NodeID(1), of: try DaemonDirectory.configuration(port: 7_001), options)
            raise(SIGTERM)
            #expect(try daemon.run() == 0)
        }
        let log = String(decoding: try #require(result).standardErrorContent, as: UTF8.self)
        #expect(log.contains(#""event":"otherMembers""#), "\(log)")
    }

    @Test("A peer waits for the lock that the guard of an earlier run still holds")
    func heldLock() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let configuration = try DaemonDirectory.configuration(port: 7_001)
            let options = DaemonOptions(directory: directory.path)
            let notes = try DaemonDirectory()
            let script = "echo >\(notes.file("locked")); sleep 0.2"
            var holder = try ChildProcess(.shell("exec flock \(directory.path) -c '\(script)'"))
            while notes.read("locked").isEmpty { Poll.sleep(for: .milliseconds(1)) }
            _ = try Daemon(NodeID(1), of: configuration, options)
            #expect(try holder.wait() == .status(0))
        }
    }

    @Test("a temporary failure has an exit status that makes the service manager retry")
    func statuses() {
        let unknown = ResolveError(host: "peer7", reason: "Temporary failure in name resolution")
        #expect(HostFailure.unknownAddress(unknown).exitStatus == .systemCallFailed)
        let taken = SystemError(call: "bind", number: .addressInUse)
        #expect(HostFailure.system(taken).exitStatus == .systemCallFailed)
    }

    @Test(
        "The error for an unusable address says how to fix it",
        arguments: [
            (ErrorNumber.addressInUse, "; is this peer running already?"),
            (.addressNotAvailable, "; the address must be one of this machine's"),
            (.invalidArgument, "; an address that begins with fe80 needs its interface"),
        ])
    func remedy(_ number: ErrorNumber, _ words: String) {
        let failure = HostFailure.system(SystemError(call: "bind", number: number))
        #expect("\(failure)".contains(words))
        #expect(!"\(HostFailure.system(SystemError(call: "a", number: .noSpace)))".contains(";"))
    }
}
