import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import RaftStore
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

@Suite("The guarded command's access to the store")
struct StoreDoorTests {
    private static let patience = Duration.seconds(20)

    /// The only peer of a cluster, which leads.
    static func leader() -> ServiceServer<Store> {
        var generator = SplitMix64(seed: 3)
        var server = ServiceServer(
            Fixture.settings([1]),
            restoring: DurableState(term: Term(4), vote: nil, votingRights: .unlimited),
            machine: Store(), at: .zero, using: &generator)
        var input = ServerInput.tick
        while !server.node.isLeader {
            let output = server.handle([.peer(input)], at: server.deadline, using: &generator)
            let change = output.durableChange
            input = change.map { .event(.persisted($0)) } ?? .tick
        }
        return server
    }

    /// The actions that allow a read.
    static func allowing(_ ticket: UInt64) -> ServiceActions {
        var actions = ServiceActions()
        actions.responses = [ClientResponse(ticket: ticket, outcome: .readable)]
        return actions
    }

    private static func start(_ term: Term) -> [GuardOrder] { [.start(term, leaseUntil: .now)] }

    @Test("A leadership has one socket, which closes when the next one begins or the peer follows")
    func leadership() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", "\(directory.path):/no/such", 1)
            var door = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: "/no/such")
            let path = try #require(door.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            #expect(path.hasPrefix("\(directory.path)/"))
            let leader = Self.leader()
            let term = Self.leader().node.durable.term

            #expect(door.openIfNeeded(for: Self.start(term), at: .now) == [])
            let client = try StoreSocketTests.ask("GET /store/a", at: "\(path)/\(term)")
            // The command starts again in the same leadership.
            #expect(door.openIfNeeded(for: Self.start(term), at: .now) == [])
            var inputs: [ServiceInput] = []
            let end = Instant.now + Self.patience
            while inputs.isEmpty, Instant.now < end { inputs = door.receive { _ in true } }
            guard case .read(let ticket)? = inputs.first else { throw Unexpected() }
            #expect(door.respondToClients(Self.allowing(ticket), of: leader) == [])
            #expect(try StoreSocketTests.status(client) == "HTTP/1.1 404 Not Found")
            #expect(door.descriptor != nil)

            #expect(door.openIfNeeded(for: Self.start(Term(99)), at: .now) == [])
            #expect(throws: SystemError.self) {
                _ = try FileDescriptor(connectedTo: "\(path)/\(term)")
            }
            _ = try FileDescriptor(connectedTo: "\(path)/99")
            #expect(door.respondToClients(ServiceActions(), of: Fixture.server(at: .zero)) == [])
            #expect(door.descriptor == nil)
            #expect(throws: SystemError.self) { _ = try FileDescriptor(connectedTo: "\(path)/99") }
            door.close()
            #expect(throws: SystemError.self) { _ = try UnixSocketListener(at: "\(path)/1") }
        }
    }

    @Test(
        "A removed socket is made again, with its directory; if that fails, the server is told once"
    )
    func removed() async {
        await #expect(processExitsWith: .success) {
            SignalPipe.ignoreBrokenPipes()
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", directory.path, 1)
            var door = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: "/no/such")
            let path = try #require(door.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            func look(at second: Int) -> [ServiceInput] {
                door.openIfNeeded(for: [], at: .zero + .seconds(second))
            }
            #expect(door.problems == [])
            #expect(door.openIfNeeded(for: Self.start(Term(1)), at: .zero) == [])
            #expect(look(at: 1) == [])
            _ = unsafe unlink("\(path)/1")
            #expect(look(at: 2) == [.socketRestored])
            SocketDirectory(existing: path).remove()
            _ = unsafe symlink(directory.path, path)
            #expect(look(at: 3) == [.socketFailed("mkdir \(path): File exists")])
            #expect(look(at: 4) == [])
            _ = unsafe unlink(path)
            #expect(look(at: 5) == [.socketRestored])
            let client = try StoreSocketTests.ask("GET /store/a", at: "\(path)/1")
            var inputs: [ServiceInput] = []
            let end = Instant.now + Self.patience
            while inputs.isEmpty, Instant.now < end { inputs = door.receive { _ in true } }
            #expect(inputs.count == 1)
            _ = consume client
            door.close()
        }
    }

    @Test("The command learns which RAFT_CONFIG was passed on, and keeps its own runtime directory")
    func environment() {
        let door = StoreSocketDriver(for: GuardOptions(), lock: STDERR_FILENO, in: "/no/such")
        let given = ["RAFT_CONFIG": "/a.json", "RUNTIME_DIRECTORY": "/run/app:/run/raft/a"]
        #expect(door.guardEnvironment(from: Environment(given))["RAFT_SOCKET_CONFIG"] == "/a.json")
        #expect(door.guardEnvironment(from: Environment(given))["RUNTIME_DIRECTORY"] == "/run/app")
        #expect(door.guardEnvironment(from: Environment())["RAFT_SOCKET_CONFIG"] == "")
    }

    @Test("Without a command there is no socket, and an inherited RAFT_SOCKET is removed")
    func withoutCommand() {
        var door = StoreSocketDriver(for: GuardOptions(), lock: STDERR_FILENO, in: "/no/such")
        #expect(
            door.guardEnvironment(from: Environment(["RAFT_SOCKET": "/a"]))["RAFT_SOCKET"] == nil)
        #expect(door.openIfNeeded(for: Self.start(Term(1)), at: .now) == [])
        #expect(door.descriptor == nil)
        #expect(door.problems.isEmpty)
    }

    /// A store after this many entries.
    static func applier(_ count: UInt64) throws -> Applier {
        var applier = try #require(Applier(Store()))
        for index in 1...count {
            _ = applier.apply(LogEntry(term: Term(1), index: LogIndex(index), command: []))
        }
        return applier
    }

    @Test("Snapshots are taken in the background, and wake the event loop when they are done")
    func snapshots() throws {
        var jobs = BackgroundJobs<Applier, Snapshot> { $0.snapshot() }
        #expect(jobs.descriptor == nil)
        for count in UInt64(1)...2 {
            let source = try Self.applier(count)
            #expect(jobs.start(source) == nil)
            let descriptor = try #require(jobs.descriptor)
            let limit = Instant.now + Self.patience
            #expect(try Poll.wait(for: [descriptor], until: limit) == [.readable])
            #expect(jobs.nextResult() == source.snapshot())
            #expect(jobs.nextResult() == nil)
        }
    }
}
