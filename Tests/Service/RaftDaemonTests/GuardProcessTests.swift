import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("The guard as a process, with a script as its daemon")
struct GuardProcessTests {
    /// Runs a guard to completion, with a script that sends the daemon's orders after the start.
    ///
    /// - Returns: the guard's reports.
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

    /// Waits until the guard has noticed the end of the process whose number is in the file `pid`.
    private static let waitUntilEnded =
        "until test -s pid; do sleep 0.01; done; "
        + "while kill -0 $(cat pid) 2>/dev/null; do sleep 0.01; done; "

    /// How the command ended; `nil` if the last report is about something else.
    private static func end(_ reports: [GuardReport]) -> CommandEnd? {
        if case .ended(Term(7), let end)? = reports.last { end } else { nil }
    }

    @Test(
        "a service that a shell has started saves its data before its guard says that it has ended")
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

    @Test("a service that ignores the stop signal is killed when its grace is over")
    func graceOver() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let stop = GuardOrder.stop(by: .now).line
            let reports = try Self.reports(
                "trap '' TERM; touch ready; while :; do sleep 0.01; done", in: directory,
                daemon: Self.waitUntilReady + "echo \(stop) >&3; echo quit >&3")
            #expect(Self.end(reports) == CommandEnd(.signal(9), because: .ordered))
        }
    }

    @Test("a program that daemonizes is distinguished from one that has finished")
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

    @Test("a check that fails is reported with what it has printed, and ends the command")
    func check() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let reports = try Self.reports(
                "echo $$ >pid; exec sleep 1000", in: directory,
                daemon: Self.waitUntilEnded + "echo quit >&3"
            ) { options in
                // It passes until the command has begun.
                options.check = "test -s \(directory.path)/pid || exit 0; printf 503; exit 22"
                options.checkPlan = HealthCheckPlan(
                    interval: .milliseconds(50), timeout: .seconds(20), failures: 1, grace: .zero)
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

    @Test("After a system error, a guard kills everything that it has started")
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
            #expect(try ChildReaper.findEndedChild() == ChildReaper.Outcome.none)
        }
    }

    @Test("A guard without a command ends as soon as it is told to")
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

    @Test("A guard that cannot watch its daemon takes the end of the channel for its death")
    func endOfChannel() async {
        await #expect(processExitsWith: .success) {
            var pair = try SocketPair()
            let start = GuardOrder.start(Term(7), leaseUntil: .now + .seconds(3_600))
            _ = try pair.takeFirst().write(start.bytes[...])
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let guardian = try GuardProcess(
                GuardOptions(command: ["sleep", "1000"]), channel: pair.takeSecond(),
                socket: FileDescriptor(owning: dup(socket.descriptor)))
            // SIGALRM ends a guard that would wait for ever.
            alarm(20)
            try guardian.runLoop(cleaningUpAfter: nil)
            #expect(try ChildReaper.findEndedChild() == ChildReaper.Outcome.none)
        }
    }

    @Test("After the death of its daemon, a guard ends the command and sends the will")
    func will() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let place = "cd \(directory.path);"
            var starter = try ChildProcess(.shell("\(place) sleep 1000 & echo $! >daemon"))
            guard try starter.wait() == .status(0),
                let daemon = CInt(directory.read("daemon").dropLast()).flatMap(ProcessID.init)
            else { throw Unexpected() }
            let peer = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let message = LastWill.Message(
                to: Array("\(peer.localAddress)".utf8), after: [.zero],
                versions: [.init([7], requiresServiceEnd: false)])
            var pair = try SocketPair()
            let ours = pair.takeFirst()
            for order in [
                GuardOrder.lastWill(LastWill([message])),
                .start(Term(7), leaseUntil: .now + .seconds(60)),
            ] {
                _ = try ours.write(order.bytes[...])
            }
            let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let command = "\(place) kill -9 $(cat daemon); exec sleep 1000"
            let guardian = try GuardProcess(
                GuardOptions(command: ["/bin/sh", "-c", command]), channel: pair.takeSecond(),
                socket: FileDescriptor(owning: dup(socket.descriptor)),
                daemon: ProcessExitMonitor(daemon))
            try guardian.runLoop(cleaningUpAfter: nil)
            #expect(try ChildReaper.findEndedChild() == ChildReaper.Outcome.none)
            #expect(try peer.receive(maximumBytes: 9)?.bytes == [7])
        }
    }
}
