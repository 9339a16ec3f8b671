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

// The guard and its command.
extension LocalMachineTests {
    @Test("a silent guard does not block the loop beyond the end of its command's lease")
    func silentGuard() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            let ready = String(decoding: GuardReport.ready.bytes, as: UTF8.self)
            var machine = try Self.machine(
                in: directory, guardedBy: "printf '\(ready)' >&3; exec sleep 1000")
            _ = try Self.wait(for: .guardReport(.ready), on: &machine)
            _ = machine.perform(Self.start(Term(1), leaseUntil: .now + .milliseconds(50)))
            _ = try Self.wait(for: .guardGone, on: &machine)
        }
    }

    @Test("only the first guard after a lost command cleans up after it")
    func lostTerm() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            try directory.write(
                String(decoding: GuardReport.ready.bytes, as: UTF8.self), to: "ready")
            // Each says that it is ready, and ends at its first order.
            let script =
                "cd \(directory.path); echo \"$7\" >>told; cat ready >&3;"
                + " until read order <&3; do sleep 0.01; done"
            var machine = try Self.machine(in: directory, guardedBy: script, cleanup: "true")
            _ = try Self.wait(for: .guardReport(.ready), on: &machine)
            _ = machine.perform(Self.start(Term(7), leaseUntil: .now + .seconds(60)))
            _ = try Self.wait(for: .guardReport(.ready), on: &machine)
            var stop = ServiceActions()
            stop.guardOrders = [.stop(by: .now)]
            _ = machine.perform(stop)
            _ = try Self.wait(for: .guardReport(.ready), on: &machine)
            #expect(directory.read("told") == "-\nafter 7\n-\n")
        }
    }

    @Test("A line feed comes before the next record only if a command has ended")
    func lineFeed() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            let end = GuardReport.ended(Term(1), CommandEnd(.status(0), because: .itself))
            for (report, name) in [(GuardReport.ready, "ready"), (end, "end")] {
                try directory.write(String(decoding: report.bytes, as: UTF8.self), to: name)
            }
            let script =
                "cd \(directory.path); cat ready >&3; until read order <&3; do sleep 0.01; done;"
                + " cat end >&3; exec sleep 1000"
            var machine = try Self.machine(in: directory, guardedBy: script)
            let lines = try Self.log {
                _ = try Self.wait(for: .guardReport(.ready), on: &machine)
                machine.write([.fatal("a")])
                _ = machine.perform(Self.start(Term(1), leaseUntil: .now + .seconds(60)))
                _ = try Self.wait(for: .guardReport(end), on: &machine)
                machine.write([.fatal("b"), .fatal("c")])
            }
            #expect(lines.map { $0.last.map(String.init) ?? "" } == ["a", "", "b", "c"])
        }
    }

    @Test("The socket of the store exists before the command starts, and its clients are answered")
    func store() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RUNTIME_DIRECTORY", directory.path, 1)
            let door = StoreSocketDriver(
                for: GuardOptions(command: ["true"]), lock: STDERR_FILENO, in: directory.path)
            let path = try #require(door.guardEnvironment(from: Environment())["RAFT_SOCKET"])
            var machine = try Self.machine(
                in: directory, guardedBy: "exec sleep 1000", storeDoor: door)
            let leader = StoreDoorTests.leader()
            let term = leader.node.durable.term
            _ = machine.perform(Self.start(term, leaseUntil: .now + .seconds(60)))
            let client = try StoreSocketTests.ask("GET /store/a", at: "\(path)/\(term)")
            let isRead = { (input: ServiceInput) in if case .read = input { true } else { false } }
            let inputs = try Self.wait(on: &machine, for: isRead)
            guard case .read(let ticket)? = inputs.first(where: isRead) else { throw Unexpected() }
            _ = machine.perform(StoreDoorTests.allowing(ticket), of: leader)
            #expect(try StoreSocketTests.status(client) == "HTTP/1.1 404 Not Found")
        }
    }

    @Test("A process that the guard did not start is a stranger, even after the guard is gone")
    func stranger() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            let program = try directory.write("#!/bin/sh\nexec sleep 1000\n", to: "guard")
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            var door = try GuardDriver(
                GuardOptions(), environment: .inherited, socket: socket.descriptor,
                lock: socket.descriptor, program: program)
            let listener = try UnixSocketListener(at: directory.file("socket"))
            let client = try FileDescriptor(connectedTo: directory.file("socket"))
            guard let stream = try listener.accept(), let known = UnixSocketClient(of: stream)
            else {
                throw Unexpected()
            }
            let isStarted = door.isDescendantOfGuard(known)
            #expect(!isStarted)
            Self.clear()
            let end = Instant.now + .seconds(20)
            while !door.advance(sparing: nil).contains(.guardGone), Instant.now < end {
                Poll.sleep(for: .milliseconds(1))
            }
            let isStartedByNone = door.isDescendantOfGuard(known)
            #expect(!isStartedByNone)
            _ = client
        }
    }
}
