import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("The guard process, with a script in place of raftd")
struct GuardProcessTests {
    /// Runs a guard until it exits, with a script that sends `raftd`'s orders after the order to
    /// start.
    ///
    /// - Returns: The guard's reports.
    private static func reports(
        _ command: String, in directory: DaemonDirectory, daemon script: String,
        _ change: (inout GuardOptions) -> Void = { _ in }
    ) throws -> [GuardReport] {
        var options = GuardOptions(command: ["/bin/sh", "-c", "cd \(directory.path); \(command)"])
        change(&options)
        var pair = try SocketPair()
        let ours = pair.takeFirst()
        let theirs = pair.takeSecond()
        let start = GuardOrder.start(Term(7), leaseUntil: .now + .seconds(60))
        guard try ours.write(start.bytes[...]) == .written(start.bytes.count) else {
            throw Unexpected()
        }
        // The script must not be a child of this process, because the guard kills all its children.
        var starter = try ChildProcess(
            LaunchConfiguration(
                "/bin/sh", ["-c", "cd \(directory.path); timeout 30 sh -c '\(script)' &"],
                inheritedDescriptors: [ours.rawValue]))
        #expect(try starter.wait() == .status(0))
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let guardian = try GuardProcess(
            options, channel: theirs, socket: FileDescriptor(owning: dup(socket.descriptor)))
        try guardian.runLoop(cleaningUpAfter: nil)
        var lines = GuardMessageReader<GuardReport>()
        guard case .bytes(let bytes) = try ours.read(maximumBytes: 65_536) else {
            throw Unexpected()
        }
        return lines.decode(bytes)
    }

    private static let waitUntilReady = "until test -e ready; do sleep 0.01; done; "

    /// A shell fragment that waits until the guard has reaped the process whose ID is in the file
    /// `pid`.
    private static let waitUntilEnded =
        "until test -s pid; do sleep 0.01; done; "
        + "while kill -0 $(cat pid) 2>/dev/null; do sleep 0.01; done; "

    /// Returns how the service ended, or `nil` if the last report is about something else.
    private static func end(_ reports: [GuardReport]) -> CommandEnd? {
        if case .ended(Term(7), let end)? = reports.last { end } else { nil }
    }

    @Test(
        "the guard gives a service time to save its data even if a wrapper shell exits first"
    )
    func grace() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let service =
                "trap 'sleep 0.2; touch saved; exit' TERM; touch ready; "
                + "while :; do sleep 0.01; done"
            let reports = try Self.reports(
                "sh -c \"\(service)\"; echo ended", in: directory,
                daemon: Self.waitUntilReady + "echo quit >&3")
            #expect(Self.end(reports) == CommandEnd(.signal(15), because: .ordered))
            #expect(directory.has("saved"))
        }
    }

    @Test("the guard kills a service that ignores the stop signal once the grace period is over")
    func graceOver() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let stop = GuardOrder.stop(by: .now).line
            let reports = try Self.reports(
                "trap '' TERM; touch ready; while :; do sleep 0.01; done", in: directory,
                daemon: Self.waitUntilReady + "echo \(stop) >&3; echo quit >&3")
            var end = CommandEnd(.signal(9), because: .ordered)
            end.hasStopTimedOut = true
            #expect(Self.end(reports) == end)
        }
    }

    @Test("when the service exits, the guard reports whether it left background processes running")
    func background() async {
        for (command, leavesOthers) in [("sleep 1000 & exit 0", true), ("sleep 0; exit 0", false)] {
            await #expect(processExitsWith: .success) {
                [command = command as String, leavesOthers = leavesOthers as Bool] in
                let directory = try DaemonDirectory()
                let reports = try Self.reports(
                    "echo $$ >pid; \(command)", in: directory,
                    daemon: Self.waitUntilEnded + "echo quit >&3")
                let end = CommandEnd(.status(0), because: .itself, leavingOthers: leavesOthers)
                #expect(Self.end(reports) == end)
            }
        }
    }

    @Test("the guard reports a failed health check with the check's output, and stops the service")
    func check() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let reports = try Self.reports(
                "echo $$ >pid; exec sleep 1000", in: directory,
                daemon: Self.waitUntilEnded + "echo quit >&3"
            ) { options in
                // The check passes until the service has started.
                options.check = "test -s \(directory.path)/pid || exit 0; printf 503; exit 22"
                options.checkPlan = HealthCheckPlan(
                    interval: .milliseconds(50), timeout: .seconds(20), failures: 1,
                    startupGrace: .zero)
            }
            let failing = GuardReport.checked(
                .failing(inARow: 1, .ended(.status(22)), output: "503"))
            #expect(reports.contains(failing))
            #expect(Self.end(reports) == CommandEnd(.signal(15), because: .check))
        }
    }

    @Test("the guard ignores an invalid order")
    func nonsense() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let reports = try Self.reports(
                "touch ready; exec sleep 1000", in: directory,
                daemon: Self.waitUntilReady + "echo nonsense >&3; echo quit >&3")
            #expect(reports.first == .ready)
            #expect(Self.end(reports) == CommandEnd(.signal(15), because: .ordered))
        }
    }

    @Test("after a system call fails, the guard kills every process that it has started")
    func failure() async {
        await #expect(processExitsWith: .success) {
            // No orders can be read from a directory.
            let channel = FileDescriptor(owning: unsafe open("/", O_RDONLY))
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let guardian = try GuardProcess(
                GuardOptions(command: ["true"], cleanup: "setsid sleep 1000 & sleep 1000"),
                channel: channel, socket: FileDescriptor(owning: dup(socket.descriptor)))
            #expect(throws: SystemError.self) {
                try guardian.runLoop(cleaningUpAfter: Term(7))
            }
            #expect(try ChildReaper.findEndedChild() == ChildReaper.ChildSearchResult.none)
        }
    }

    @Test("a guard that has not started the service exits as soon as it is ordered to quit")
    func quit() async {
        await #expect(processExitsWith: .success) {
            var pair = try SocketPair()
            let ours = pair.takeFirst()
            _ = try ours.write(GuardOrder.quit.bytes[...])
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let guardian = try GuardProcess(
                GuardOptions(command: ["true"]), channel: pair.takeSecond(),
                socket: FileDescriptor(owning: dup(socket.descriptor)))
            try guardian.runLoop(cleaningUpAfter: nil)
            #expect(try ours.read(maximumBytes: 99) == .bytes(GuardReport.ready.bytes))
        }
    }

    @Test(
        "a guard that cannot watch raftd's process detects raftd's death when their connection closes"
    )
    func endOfChannel() async {
        await #expect(processExitsWith: .success) {
            var pair = try SocketPair()
            let start = GuardOrder.start(Term(7), leaseUntil: .now + .seconds(3_600))
            _ = try pair.takeFirst().write(start.bytes[...])
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let guardian = try GuardProcess(
                GuardOptions(command: ["sleep", "1000"]), channel: pair.takeSecond(),
                socket: FileDescriptor(owning: dup(socket.descriptor)))
            // SIGALRM ends the test if the guard would wait forever.
            alarm(20)
            try guardian.runLoop(cleaningUpAfter: nil)
            #expect(try ChildReaper.findEndedChild() == ChildReaper.ChildSearchResult.none)
        }
    }

    @Test(
        "after raftd dies, the guard kills the service and sends raftd's prepared last-will datagram to the peers"
    )
    func lastWill() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let changeDirectory = "cd \(directory.path);"
            var starter = try ChildProcess(
                .forShellCommand("\(changeDirectory) sleep 1000 & echo $! >daemon"))
            guard try starter.wait() == .status(0),
                let daemon = CInt(directory.read("daemon").dropLast()).flatMap(ProcessID.init)
            else { throw Unexpected() }
            let peer = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let message = LastWill.Message(
                to: Array("\(peer.localAddress)".utf8), after: [.zero],
                alternatives: [.init([7], requiresServiceEnd: false)])
            var pair = try SocketPair()
            let ours = pair.takeFirst()
            for order in [
                GuardOrder.lastWill(LastWill([message])),
                .start(Term(7), leaseUntil: .now + .seconds(60)),
            ] {
                _ = try ours.write(order.bytes[...])
            }
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let command = "\(changeDirectory) kill -9 $(cat daemon); exec sleep 1000"
            let guardian = try GuardProcess(
                GuardOptions(command: ["/bin/sh", "-c", command]), channel: pair.takeSecond(),
                socket: FileDescriptor(owning: dup(socket.descriptor)),
                daemon: ProcessExitMonitor(daemon))
            try guardian.runLoop(cleaningUpAfter: nil)
            #expect(try ChildReaper.findEndedChild() == ChildReaper.ChildSearchResult.none)
            #expect(try peer.receive(maximumBytes: 9)?.bytes == [7])
        }
    }
}
