import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import RaftServer
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

/// A `GuardDriver` whose guard process is replaced by a shell script.
///
/// A process may create only one.
private final class ScriptedGuard {
    let directory: DaemonDirectory
    var driver: GuardDriver

    /// A shell fragment that waits for an order, and appends it to the file `orders`.
    static let readOrder = "until read order <&3; do sleep 0.01; done; echo $order >>orders; "

    /// A shell fragment that starts a process outside the guard's session, and writes its ID to the
    /// file `command`.
    static let startCommand = "setsid sleep 1000 3>&- & echo $! >command; "

    /// Starts a script that runs `before`, reports that it is ready, and then runs `after`.
    init(before: String = "", after: String) throws {
        let directory = try DaemonDirectory()
        let program = try directory.write(
            "#!/bin/sh\ncd \(directory.path); \(before)\(Self.sendReport(.ready))\(after)\n",
            to: "guard")
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        driver = try GuardDriver(
            GuardOptions(command: ["true"]), environment: .inherited, socket: socket.descriptor,
            lock: socket.descriptor, program: program)
        self.directory = directory
        #expect(try next() == [.guardReport(.ready)])
    }

    /// Returns a shell fragment that sends this report to the daemon.
    static func sendReport(_ report: GuardReport) -> String {
        "printf '\(String(decoding: report.bytes, as: UTF8.self))' >&3; "
    }

    func command() throws -> ProcessID {
        let number = CInt(directory.read("command").dropLast())
        return try #require(number.flatMap(ProcessID.init))
    }

    /// Waits for the driver's next inputs, and returns an empty array if there are none within 20
    /// seconds.
    func next() throws -> [ServiceInput] {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            _ = try Poll.wait(
                for: driver.descriptor.map { [$0] } ?? [],
                until: end.orEarlier(driver.deadline))
            let inputs = driver.advance(sparing: nil)
            if !inputs.isEmpty { return inputs }
        }
        return []
    }

    deinit {
        for process in ProcessID.current.descendants() { try? process.send(.kill) }
    }
}

@Suite("How raftd supervises its guard process")
struct GuardDriverTests {
    @Test(
        "if the guard process dies, raftd kills the service and starts a new guard"
    )
    func lost() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand, after: ScriptedGuard.readOrder)
            let command = try stage.command()
            _ = stage.driver.send([.extend(until: .zero)], sparing: nil)
            #expect(try stage.next() == [.guardGone])
            #expect(command.state == nil)
            #expect(try stage.next() == [.guardReport(.ready)])
        }
    }

    @Test("if a replacement for a dead guard process cannot be started, raftd reports the reason")
    func cannotStart() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: ScriptedGuard.readOrder + "rm guard")
            var inputs = stage.driver.send([.extend(until: .zero)], sparing: nil)
            for _ in 1...2 where inputs.count < 2 { inputs += try stage.next() }
            guard inputs.first == .guardGone, case .guardFailed(let reason)? = inputs.last else {
                return #expect(Bool(false), "\(inputs)")
            }
            #expect(reason.contains("No such file or directory"))
        }
    }

    @Test(
        "if the guard process hangs, raftd itself kills the service when the lease ends"
    )
    func overdue() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand, after: "exec sleep 1000")
            let watch = try ProcessExitMonitor(stage.command())
            _ = stage.driver.send([.start(Term(1), leaseUntil: .now)], sparing: nil)
            let inputs = stage.driver.advance(sparing: nil)
            let descriptor = stage.driver.descriptor
            #expect(inputs == [])
            #expect(descriptor != nil)
            let limit = Instant.now + .seconds(20)
            #expect(try Poll.wait(for: [watch.descriptor], until: limit) != [[]])
        }
    }

    @Test(
        "raftd gives up on a guard process that stops reading orders until the socket buffer is full"
    )
    func fullChannel() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: "exec sleep 1000")
            var inputs: [ServiceInput] = []
            for _ in 1...100_000 where stage.driver.descriptor != nil {
                inputs += stage.driver.send([.extend(until: .zero)], sparing: nil)
            }
            let descriptor = stage.driver.descriptor
            if inputs.isEmpty { inputs = try stage.next() }
            #expect(descriptor == nil)
            #expect(inputs == [.guardGone])
        }
    }

    @Test(
        "at shutdown, raftd orders the guard process to quit and learns of any process that it could not kill"
    )
    func shutdown() async {
        await #expect(processExitsWith: .success) {
            let refusal = GuardReport.cannotEnd(process: 7, errno: 1)
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand,
                after: ScriptedGuard.readOrder + ScriptedGuard.sendReport(.cleaning(Term(1)))
                    + ScriptedGuard.sendReport(refusal))
            let inputs = stage.driver.stopGuard(leaseEnd: .now + .seconds(20))
            #expect(inputs == [.guardReport(refusal)])
            let orders = stage.directory.read("orders")
            #expect(orders == "quit\n")
        }
    }

    @Test(
        "raftd reaps orphans that have exited, but not the hook process, which is reaped separately"
    )
    func orphans() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: "exec sleep 1000")
            for isSpared in [false, true] {
                let child = try LaunchConfiguration.forShellCommand("true").start()
                while child.state != .ended { Poll.sleep(for: .milliseconds(1)) }
                stage.driver.reapOrphans(sparing: isSpared ? child : nil)
                #expect(child.state == (isSpared ? .ended : nil))
            }
        }
    }
}
