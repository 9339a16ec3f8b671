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

@Suite("The service's access to the store through a Unix socket")
struct StoreSocketDriverTests {
    private static let timeout = Duration.seconds(20)

    /// Returns the server of a single-peer cluster, after it has become leader.
    static func leader() -> ServiceServer<Store> {
        var generator = SplitMix64(seed: 3)
        var server = ServiceServer(
            Fixture.settings([1]),
            restoring: DurableState(term: Term(4), vote: nil, votingRights: .unlimited),
            machine: Store(), at: .zero, using: &generator)
        var input = ServerInput.tick
        while !server.node.isLeader {
            let output = server.runStep([.peer(input)], at: server.deadline, using: &generator)
            let change = output.durableChange
            input = change.map { .event(.persisted($0)) } ?? .tick
        }
        return server
    }

    /// Returns the actions with which the server allows the read with this ticket.
    static func allowing(_ ticket: UInt64) -> ServiceActions {
        var actions = ServiceActions()
        actions.responses = [ClientResponse(ticket: ticket, outcome: .readable)]
        return actions
    }

    private static func start(_ term: Term) -> [GuardOrder] { [.start(term, leaseUntil: .now)] }

    @Test(
        "the store's Unix socket is closed when the leader's term ends"
    )
    func leadership() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", "\(directory.path):/no/such", 1)
            var driver = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: "/no/such")
            let path = try #require(driver.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            #expect(path.hasPrefix("\(directory.path)/"))
            let leader = Self.leader()
            let term = Self.leader().node.durable.term

            #expect(driver.openIfNeeded(for: Self.start(term), at: .now) == [])
            let client = try StoreSocketTests.sendRequest("GET /store/a", at: "\(path)/\(term)")
            // The service restarts in the same term.
            #expect(driver.openIfNeeded(for: Self.start(term), at: .now) == [])
            var inputs: [ServiceInput] = []
            let end = Instant.now + Self.timeout
            while inputs.isEmpty, Instant.now < end {
                inputs = driver.receiveRequests { _ in true }
            }
            guard case .read(let ticket)? = inputs.first else { throw Unexpected() }
            #expect(driver.respondToClients(Self.allowing(ticket), of: leader) == [])
            #expect(try StoreSocketTests.status(client) == "HTTP/1.1 404 Not Found")
            #expect(driver.descriptor != nil)

            #expect(driver.openIfNeeded(for: Self.start(Term(99)), at: .now) == [])
            #expect(throws: SystemError.self) {
                _ = try FileDescriptor(connectedTo: "\(path)/\(term)")
            }
            _ = try FileDescriptor(connectedTo: "\(path)/99")
            #expect(driver.respondToClients(ServiceActions(), of: Fixture.server(at: .zero)) == [])
            #expect(driver.descriptor == nil)
            #expect(throws: SystemError.self) { _ = try FileDescriptor(connectedTo: "\(path)/99") }
            driver.closeSocketAndRemoveDirectory()
            #expect(throws: SystemError.self) { _ = try UnixSocketListener(at: "\(path)/1") }
        }
    }

    @Test(
        "a deleted store socket and its directory are recreated, and a failure to do so is reported once"
    )
    func removed() async {
        await #expect(processExitsWith: .success) {
            SignalPipe.ignoreBrokenPipes()
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", directory.path, 1)
            var driver = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: "/no/such")
            let path = try #require(driver.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            func check(at second: Int) -> [ServiceInput] {
                driver.openIfNeeded(for: [], at: .zero + .seconds(second))
            }
            #expect(driver.problems == [])
            #expect(driver.openIfNeeded(for: Self.start(Term(1)), at: .zero) == [])
            #expect(check(at: 1) == [])
            _ = unsafe unlink("\(path)/1")
            #expect(check(at: 2) == [.socketRestored])
            SocketDirectory(existing: path).remove()
            _ = unsafe symlink(directory.path, path)
            #expect(check(at: 3) == [.socketFailed("mkdir \(path): File exists")])
            #expect(check(at: 4) == [])
            _ = unsafe unlink(path)
            #expect(check(at: 5) == [.socketRestored])
            let client = try StoreSocketTests.sendRequest("GET /store/a", at: "\(path)/1")
            var inputs: [ServiceInput] = []
            let end = Instant.now + Self.timeout
            while inputs.isEmpty, Instant.now < end {
                inputs = driver.receiveRequests { _ in true }
            }
            #expect(inputs.count == 1)
            _ = consume client
            driver.closeSocketAndRemoveDirectory()
        }
    }

    @Test(
        "the service's environment names the cluster file and omits raftd's own runtime directory"
    )
    func environment() {
        let driver = StoreSocketDriver(for: GuardOptions(), lock: STDERR_FILENO, in: "/no/such")
        let given = ["RAFT_CONFIG": "/a.json", "RUNTIME_DIRECTORY": "/run/app:/run/raft/a"]
        #expect(
            driver.guardEnvironment(from: Environment(given))["RAFT_SOCKET_CONFIG"] == "/a.json")
        #expect(
            driver.guardEnvironment(from: Environment(given))["RUNTIME_DIRECTORY"] == "/run/app")
        #expect(driver.guardEnvironment(from: Environment())["RAFT_SOCKET_CONFIG"] == "")
    }

    @Test("without a service, no store socket is opened, and an inherited RAFT_SOCKET is removed")
    func withoutCommand() {
        var driver = StoreSocketDriver(for: GuardOptions(), lock: STDERR_FILENO, in: "/no/such")
        #expect(
            driver.guardEnvironment(from: Environment(["RAFT_SOCKET": "/a"]))["RAFT_SOCKET"] == nil)
        #expect(driver.openIfNeeded(for: Self.start(Term(1)), at: .now) == [])
        #expect(driver.descriptor == nil)
        #expect(driver.problems.isEmpty)
    }

    /// Returns a store to which this many entries have been applied.
    static func applier(_ count: UInt64) throws -> Applier {
        var applier = try #require(Applier(Store()))
        for index in 1...count {
            _ = applier.apply(LogEntry(term: Term(1), index: LogIndex(index), command: []))
        }
        return applier
    }

    @Test("snapshots are taken in the background, and wake the event loop when they are done")
    func snapshots() throws {
        var jobs = BackgroundJobs<Applier, Snapshot> { $0.snapshot() }
        #expect(jobs.descriptor == nil)
        for count in UInt64(1)...2 {
            let source = try Self.applier(count)
            #expect(jobs.start(source) == nil)
            let descriptor = try #require(jobs.descriptor)
            let limit = Instant.now + Self.timeout
            #expect(try Poll.wait(for: [descriptor], until: limit) == [.readable])
            #expect(jobs.nextResult() == source.snapshot())
            #expect(jobs.nextResult() == nil)
        }
    }
}
