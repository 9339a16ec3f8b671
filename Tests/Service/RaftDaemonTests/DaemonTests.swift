import Glibc
import Raft
import RaftConfiguration
import RaftGuard
import RaftStorage
import Testing

@testable import RaftPOSIX
@testable import RaftDaemon
@testable import RaftHost

@Suite("Starting the daemon")
struct DaemonTests {
    @Test(
        "raftd skips its startup cleanup if its port is taken, since another raftd may be running the service"
    )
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

    @Test(
        "a single peer becomes leader, runs its --on-change hook, and exits with status 0 on SIGTERM"
    )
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
            let hookEnvironment = directory.read("told").split(separator: "\n")
            for variable in [
                "RAFT_CLUSTER=demo", "RAFT_ID=1", "RAFT_TERM=1", "RAFT_LEADER=1",
                "RAFT_LEADER_ADDRESS=127.0.0.1:7001",
            ] {
                #expect(hookEnvironment.contains { $0 == variable }, "\(variable)")
            }
            #expect(
                !hookEnvironment.contains {
                    $0.hasPrefix("RAFT_SOCKET=") || $0.hasPrefix("NOTIFY_SOCKET=")
                })
        }
        let log = String(decoding: try #require(result).standardErrorContent, as: UTF8.self)
        let events = log.split(separator: "\n").filter { $0.hasPrefix("{") }
        let listening = try #require(events.first { $0.contains("\"listening\"") })
        #expect(listening.contains("1.2.3"))
        #expect(!listening.contains("127.0.0.1:7001"))
        #expect(events.last?.contains("\"stopped\"") == true, "\(log)")
    }

    @Test("a peer handles SIGHUP even if it was started with that signal ignored, as under nohup")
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

    @Test(
        "raftd logs startup warnings, a failure to start the service, and a failure of the cleanup command"
    )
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
        for expectedText in ["the timing is odd", "/no/such/service", "exited with status 3"] {
            #expect(log.contains(expectedText), "\(log)")
        }
    }

    @Test(
        "a peer does not start with an unreadable key file, or with another peer's data directory")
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

    @Test(
        "a peer warns at startup if the members saved on its disk differ from those in its cluster.json"
    )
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

    @Test("a starting peer waits for the data directory's lock if another process holds it briefly")
    func heldLock() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let configuration = try DaemonDirectory.configuration(port: 7_001)
            let options = DaemonOptions(directory: directory.path)
            let notes = try DaemonDirectory()
            let script = "echo >\(notes.file("locked")); sleep 0.2"
            var holder = try ChildProcess(
                .forShellCommand("exec flock \(directory.path) -c '\(script)'"))
            while notes.read("locked").isEmpty { Poll.sleep(for: .milliseconds(1)) }
            _ = try Daemon(NodeID(1), of: configuration, options)
            #expect(try holder.wait() == .status(0))
        }
    }

    @Test(
        "a failed name lookup or an address in use gives an exit status that makes systemd restart raftd"
    )
    func statuses() {
        let unknown = ResolveError(host: "peer7", reason: "Temporary failure in name resolution")
        #expect(HostFailure.unknownAddress(unknown).exitStatus == .systemCallFailed)
        let taken = SystemError(call: "bind", number: .addressInUse)
        #expect(HostFailure.system(taken).exitStatus == .systemCallFailed)
    }

    @Test(
        "the error message for an address that cannot be bound says how to fix the problem",
        arguments: [
            (ErrorNumber.addressInUse, "; is this peer running already?"),
            (.addressNotAvailable, "; the address must be one of this machine's"),
            (.invalidArgument, "; an address that begins with fe80 needs its interface"),
        ])
    func remedy(_ number: ErrorNumber, _ advice: String) {
        let failure = HostFailure.system(SystemError(call: "bind", number: number))
        #expect("\(failure)".contains(advice))
        #expect(!"\(HostFailure.system(SystemError(call: "a", number: .noSpace)))".contains(";"))
    }
}
