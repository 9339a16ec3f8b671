import Glibc
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftGuard
import RaftStorage
import RaftStore
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

// Tests of how the host deals with its guard process and the service.
extension LocalDaemonHostTests {
    @Test("a guard process that hangs is treated as lost when the service's lease ends")
    func silentGuard() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            let ready = String(decoding: GuardReport.ready.bytes, as: UTF8.self)
            var host = try Self.makeHost(
                in: directory, guardedBy: "printf '\(ready)' >&3; exec sleep 1000")
            _ = try Self.wait(for: .guardReport(.ready), on: &host)
            _ = host.perform(Self.start(Term(1), leaseUntil: .now + .milliseconds(50)))
            _ = try Self.wait(for: .guardGone, on: &host)
        }
    }

    @Test(
        "if a guard process dies while the service runs, its replacement is told to clean up, but later guards are not"
    )
    func lostTerm() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            try directory.write(
                String(decoding: GuardReport.ready.bytes, as: UTF8.self), to: "ready")
            // Each guard reports that it is ready, and exits at its first order.
            let script =
                "cd \(directory.path); echo \"$7\" >>told; cat ready >&3;"
                + " until read order <&3; do sleep 0.01; done"
            var host = try Self.makeHost(in: directory, guardedBy: script, cleanup: "true")
            _ = try Self.wait(for: .guardReport(.ready), on: &host)
            _ = host.perform(Self.start(Term(7), leaseUntil: .now + .seconds(60)))
            _ = try Self.wait(for: .guardReport(.ready), on: &host)
            var stop = ServiceActions()
            stop.guardOrders = [.stop(by: .now)]
            _ = host.perform(stop)
            _ = try Self.wait(for: .guardReport(.ready), on: &host)
            #expect(directory.read("told") == "-\nafter 7\n-\n")
        }
    }

    @Test(
        "raftd's log starts a new line after the service exits, in case the service left a line unfinished"
    )
    func lineFeed() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            let end = GuardReport.ended(Term(1), CommandEnd(.status(0), because: .itself))
            for (report, name) in [(GuardReport.ready, "ready"), (end, "end")] {
                try directory.write(String(decoding: report.bytes, as: UTF8.self), to: name)
            }
            let script =
                "cd \(directory.path); cat ready >&3; until read order <&3; do sleep 0.01; done;"
                + " cat end >&3; exec sleep 1000"
            var host = try Self.makeHost(in: directory, guardedBy: script)
            let lines = try Self.log {
                _ = try Self.wait(for: .guardReport(.ready), on: &host)
                host.write([.fatal("a")])
                _ = host.perform(Self.start(Term(1), leaseUntil: .now + .seconds(60)))
                _ = try Self.wait(for: .guardReport(end), on: &host)
                host.write([.fatal("b"), .fatal("c")])
            }
            #expect(lines.map { $0.last.map(String.init) ?? "" } == ["a", "", "b", "c"])
        }
    }

    @Test(
        "starting the service opens the store's Unix socket, which then answers requests"
    )
    func store() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", directory.path, 1)
            let driver = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: directory.path)
            let path = try #require(driver.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            var host = try Self.makeHost(
                in: directory, guardedBy: "exec sleep 1000", storeDriver: driver)
            let leader = StoreSocketDriverTests.leader()
            let term = leader.node.durable.term
            _ = host.perform(Self.start(term, leaseUntil: .now + .seconds(60)))
            let client = try StoreSocketTests.sendRequest("GET /store/a", at: "\(path)/\(term)")
            let isRead = { (input: ServiceInput) in if case .read = input { true } else { false } }
            let inputs = try Self.wait(on: &host, for: isRead)
            guard case .read(let ticket)? = inputs.first(where: isRead) else { throw Unexpected() }
            _ = host.perform(StoreSocketDriverTests.allowing(ticket), of: leader)
            #expect(try StoreSocketTests.status(client) == "HTTP/1.1 404 Not Found")
        }
    }

    @Test(
        "an unrelated process is never mistaken for a descendant of the guard process"
    )
    func unrelatedProcess() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            let program = try directory.write("#!/bin/sh\nexec sleep 1000\n", to: "guard")
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            var driver = try GuardDriver(
                GuardOptions(), environment: .inherited, socket: socket.descriptor,
                lock: socket.descriptor, program: program)
            let listener = try UnixSocketListener(at: directory.file("socket"))
            let client = try FileDescriptor(connectedTo: directory.file("socket"))
            guard let stream = try listener.accept(), let known = UnixSocketClient(of: stream)
            else {
                throw Unexpected()
            }
            let isStarted = driver.isDescendantOfGuard(known)
            #expect(!isStarted)
            Self.killDescendants()
            let end = Instant.now + .seconds(20)
            while !driver.advance(sparing: nil).contains(.guardGone), Instant.now < end {
                Poll.sleep(for: .milliseconds(1))
            }
            let isStartedByNone = driver.isDescendantOfGuard(known)
            #expect(!isStartedByNone)
            _ = client
        }
    }
}
