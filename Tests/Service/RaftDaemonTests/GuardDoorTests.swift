import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import RaftServer
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

/// A door whose guard is a script that says that it is ready; a process may create only one.
private final class ScriptedGuard {
    let directory: DaemonDirectory
    var door: GuardDriver

    /// Waits for an order, and appends it to the file `orders`.
    static let takeOrder = "until read order <&3; do sleep 0.01; done; echo $order >>orders; "

    /// Starts a process outside the guard's session, and writes its number to the file `command`.
    static let startCommand = "setsid sleep 1000 3>&- & echo $! >command; "

    /// The script begins with `before`, says that it is ready, and goes on with `after`.
    init(before: String = "", after: String) throws {
        let directory = try DaemonDirectory()
        let program = try directory.write(
            "#!/bin/sh\ncd \(directory.path); \(before)\(Self.say(.ready))\(after)\n", to: "guard")
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        door = try GuardDriver(
            GuardOptions(command: ["true"]), environment: .inherited, socket: socket.descriptor,
            lock: socket.descriptor, program: program)
        self.directory = directory
        #expect(try next() == [.guardReport(.ready)])
    }

    static func say(_ report: GuardReport) -> String {
        "printf '\(String(decoding: report.bytes, as: UTF8.self))' >&3; "
    }

    func command() throws -> ProcessID {
        let number = CInt(directory.read("command").dropLast())
        return try #require(number.flatMap(ProcessID.init))
    }

    /// Waits for the next news about the guard.
    func next() throws -> [ServiceInput] {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            _ = try Poll.wait(
                for: door.descriptor.map { [$0] } ?? [],
                until: end.orEarlier(door.deadline))
            let news = door.advance(sparing: nil)
            if !news.isEmpty { return news }
        }
        return []
    }

    deinit {
        for process in ProcessID.current.descendants() { try? process.send(.kill) }
    }
}

@Suite("The daemon's side of its guard")
struct GuardDoorTests {
    @Test("A lost guard is reported only when its command is gone, and another guard follows")
    func lost() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand, after: ScriptedGuard.takeOrder)
            let command = try stage.command()
            _ = stage.door.send([.extend(until: .zero)], sparing: nil)
            #expect(try stage.next() == [.guardGone])
            #expect(command.state == nil)
            #expect(try stage.next() == [.guardReport(.ready)])
        }
    }

    @Test("If no other guard can be started, the reason is reported")
    func cannotStart() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: ScriptedGuard.takeOrder + "rm guard")
            var news = stage.door.send([.extend(until: .zero)], sparing: nil)
            for _ in 1...2 where news.count < 2 { news += try stage.next() }
            guard news.first == .guardGone, case .guardFailed(let reason)? = news.last else {
                return #expect(Bool(false), "\(news)")
            }
            #expect(reason.contains("No such file or directory"))
        }
    }

    @Test("At the end of the lease, the daemon kills the command of a silent guard in any session")
    func overdue() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand, after: "exec sleep 1000")
            let watch = try ProcessExitMonitor(stage.command())
            _ = stage.door.send([.start(Term(1), leaseUntil: .now)], sparing: nil)
            let news = stage.door.advance(sparing: nil)
            let descriptor = stage.door.descriptor
            #expect(news == [])
            #expect(descriptor != nil)
            let limit = Instant.now + .seconds(20)
            #expect(try Poll.wait(for: [watch.descriptor], until: limit) != [[]])
        }
    }

    @Test("A guard that reads no orders counts as lost when its channel is full")
    func fullChannel() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: "exec sleep 1000")
            var news: [ServiceInput] = []
            for _ in 1...100_000 where stage.door.descriptor != nil {
                news += stage.door.send([.extend(until: .zero)], sparing: nil)
            }
            let descriptor = stage.door.descriptor
            if news.isEmpty { news = try stage.next() }
            #expect(descriptor == nil)
            #expect(news == [.guardGone])
        }
    }

    @Test("A daemon that leaves waits for its guard, and learns only what could not be killed")
    func leave() async {
        await #expect(processExitsWith: .success) {
            let refusal = GuardReport.cannotEnd(process: 7, errno: 1)
            let stage = try ScriptedGuard(
                before: ScriptedGuard.startCommand,
                after: ScriptedGuard.takeOrder + ScriptedGuard.say(.cleaning(Term(1)))
                    + ScriptedGuard.say(refusal))
            let news = stage.door.stopGuard(leaseEnd: .now + .seconds(20))
            #expect(news == [.guardReport(refusal)])
            let orders = stage.directory.read("orders")
            #expect(orders == "quit\n")
        }
    }

    @Test("An orphan that has ended is reaped, and a hook that has ended is left to its owner")
    func orphans() async {
        await #expect(processExitsWith: .success) {
            let stage = try ScriptedGuard(after: "exec sleep 1000")
            for isSpared in [false, true] {
                let child = try LaunchConfiguration.shell("true").start()
                while child.state != .ended { Poll.sleep(for: .milliseconds(1)) }
                stage.door.reapOrphans(sparing: isSpared ? child : nil)
                #expect(child.state == (isSpared ? .ended : nil))
            }
        }
    }
}
