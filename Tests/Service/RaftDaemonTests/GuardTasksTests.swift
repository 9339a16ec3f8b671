import Glibc
import RaftPOSIX
import Raft
import RaftGuard
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("The guard's options and the processes that it starts")
struct GuardTasksTests {
    @Test("the guard's options survive a round trip through its command line")
    func arguments() {
        var options = GuardOptions(
            command: ["./svc", "--guard", ""], cleanup: "rm -f a", check: "test -e a",
            checkPlan: HealthCheckPlan(
                interval: .seconds(1), timeout: .seconds(2), failures: 3, startupGrace: .seconds(4)),
            grace: .seconds(5))
        options.pendingCleanupTerm = Term(6)
        options.electionTimeout = .seconds(3)
        #expect(GuardOptions(options.arguments) == options)
        #expect(GuardOptions(GuardOptions().arguments) == GuardOptions())
        #expect(GuardOptions(["--id", "1"]) == nil)
    }

    @Test(
        "the options for stopping the service survive a round trip through the guard's command line"
    )
    func stopOptions() throws {
        let signal = try #require(StopSignal("SIGRTMIN+3"))
        let options = GuardOptions(command: ["./svc"], stopSignal: signal, stopsMainFirst: true)
        let read = try #require(GuardOptions(options.arguments))
        #expect(read == options)
        #expect(read.plan.stopSignal == signal)
        #expect(read.plan.stopsMainFirst)
    }

    /// Collects the events of these tasks until all their processes are gone.
    private static func collectEvents(
        _ tasks: inout GuardTasks, killing isKilling: Bool = false
    ) throws -> [GuardInput] {
        if isKilling { _ = tasks.killAll() }
        var inputs: [GuardInput] = []
        let end = Instant.now + .seconds(20)
        while !inputs.contains(.descendantsGone), Instant.now < end {
            tasks.checkOutput?.readNewOutput()
            while let input = try tasks.nextExitEvent() {
                inputs.append(input)
                if input == .descendantsGone { break }
            }
            Poll.sleep(for: .milliseconds(1))
        }
        _ = tasks.killAll()
        return inputs
    }

    /// Waits until a script has written this file.
    private static func wait(for name: String, in directory: DaemonDirectory) -> Bool {
        let end = Instant.now + .seconds(20)
        while !directory.has(name), Instant.now < end { Poll.sleep(for: .milliseconds(1)) }
        return directory.has(name)
    }

    @Test("when a health check exits, the guard kills any processes that it left in the background")
    func background() async {
        await #expect(processExitsWith: .success) {
            let check = "sleep 1000 & exit 3"
            var tasks = try GuardTasks(GuardOptions(command: ["true"], check: check))
            guard case .spawned = tasks.spawn(.check, in: Term(1)) else { throw Unexpected() }
            let inputs = try Self.collectEvents(&tasks)
            #expect(inputs == [.taskEnded(.check, .status(3)), .descendantsGone])
        }
    }

    @Test(
        "killing a health check or cleanup command also kills its descendants, but not the service",
        arguments: [true, false])
    func givenUp(isCleanup: Bool) async {
        await #expect(processExitsWith: .success) { [isCleanup = isCleanup as Bool] in
            let directory = try DaemonDirectory()
            let task = isCleanup ? GuardTask.cleanup : .check
            let script = """
                cd \(directory.path); (setsid sh -c 'touch orphan; exec sleep 1000' &)
                timeout 1000 sh -c 'touch step; exec sleep 1000'; touch next
                """
            var tasks = try GuardTasks(
                GuardOptions(command: ["sleep", "1000"], cleanup: script, check: script))
            defer { _ = try? Self.collectEvents(&tasks, killing: true) }
            guard case .spawned(_, let command) = tasks.spawnStandby(run: 1),
                case .spawned = tasks.spawn(task, in: Term(1)),
                ["orphan", "step"].allSatisfy({ Self.wait(for: $0, in: directory) })
            else { throw Unexpected() }
            tasks.kill(task)
            func living() -> [UInt32] {
                ProcessID.current.descendants().filter { $0.state != .ended }
                    .map { UInt32($0.rawValue) }
            }
            let end = Instant.now + .seconds(10)
            while living() != [command], Instant.now < end { Poll.sleep(for: .milliseconds(1)) }
            #expect(living() == [command])
            #expect(!directory.has("next"))
        }
    }

    @Test("the guard reports the last lines of a failed health check's output")
    func output() async {
        await #expect(
            processExitsWith: .success,
            observing: [\.standardOutputContent, \.standardErrorContent],
            performing: {
                // The check prints more than a pipe holds, and must not block on that.
                let check =
                    #"head -c 200000 /dev/zero; echo; printf "one\\n\\033[2Jtwo" >&2; exit 22"#
                var tasks = try GuardTasks(GuardOptions(command: ["true"], check: check))
                guard case .spawned = tasks.spawn(.check, in: Term(1)) else { throw Unexpected() }
                guard try Self.collectEvents(&tasks).first == .taskEnded(.check, .status(22)) else {
                    throw Unexpected()
                }
                let failure = GuardReport.checked(.failing(inARow: 1, .ended(.status(22))))
                guard
                    case .checked(.failing(1, .ended(.status(22)), let text)) =
                        tasks.addingDiagnostics(
                            to: failure)
                else { throw Unexpected() }
                #expect(text == "one; [2Jtwo")
            })
    }

    @Test(
        "if a script cannot start because its interpreter is missing, the report names the interpreter"
    )
    func missingInterpreter() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let script = try directory.write("#!/no/such/python\n", to: "svc")
            var tasks = try GuardTasks(GuardOptions(command: [script]))
            guard tasks.spawn(.command, in: Term(1)) == .spawnFailed(.command, errno: 2) else {
                throw Unexpected()
            }
            let reason = "its interpreter /no/such/python is missing"
            let report = tasks.addingDiagnostics(to: .cannotStart(Term(1), errno: 2))
            #expect(report == .cannotStart(Term(1), errno: 2, because: reason))
        }
    }

    @Test(
        "the guard can send the stop signal to all processes of the service, or to its main process only"
    )
    func stopSignal() async {
        for isMainFirst in [false, true] {
            await #expect(processExitsWith: .success) { [isMainFirst = isMainFirst as Bool] in
                let directory = try DaemonDirectory()
                let worker =
                    "trap 'echo asked >asked; exit' USR1; touch ready; "
                    + "until test -e end; do sleep 0.01; done"
                let script =
                    "trap 'exit 0' USR1; cd \(directory.path); setsid sh -c \"\(worker)\" & "
                    + "while :; do sleep 0.01; done"
                var tasks = try GuardTasks(
                    GuardOptions(
                        command: ["/bin/sh", "-c", script],
                        stopSignal: StopSignal("USR1") ?? .terminate))
                guard case .spawned = tasks.spawn(.command, in: Term(1)),
                    Self.wait(for: "ready", in: directory)
                else { throw Unexpected() }
                if isMainFirst { tasks.terminateMainProcess() } else { tasks.terminateAll() }
                if isMainFirst {
                    // The worker keeps running, and exits later by itself.
                    let end = Instant.now + .seconds(20)
                    var first: GuardInput?
                    while first == nil, Instant.now < end { first = try tasks.nextExitEvent() }
                    guard first == .taskEnded(.command, .status(0), leavingOthers: true) else {
                        throw Unexpected()
                    }
                    try directory.write("", to: "end")
                }
                guard try Self.collectEvents(&tasks).last == .descendantsGone else {
                    throw Unexpected()
                }
                #expect(directory.has("asked") != isMainFirst)
            }
        }
    }

    @Test(
        "the service and the health check get RAFT_TERM and RAFT_SOCKET, and the cleanup gets only RAFT_TERM"
    )
    func environment() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            _ = unsafe setenv("RAFT_SOCKET", "/sockets", 1)
            let script = "echo $RAFT_TERM $RAFT_SOCKET >>\(directory.file("told"))"
            var tasks = try GuardTasks(
                GuardOptions(command: ["/bin/sh", "-c", script], cleanup: script, check: script))
            for task in [GuardTask.command, .check, .cleanup] {
                _ = tasks.spawn(task, in: Term(7))
                #expect(
                    try Self.collectEvents(&tasks) == [
                        .taskEnded(task, .status(0)), .descendantsGone,
                    ])
            }
            #expect(directory.read("told") == "7 /sockets/7\n7 /sockets/7\n7\n")
        }
    }

    @Test("a running health check does not count as a process that the service has left behind")
    func checkIsNoLeftover() async {
        await #expect(processExitsWith: .success) {
            var tasks = try GuardTasks(GuardOptions(command: ["true"], check: "exec sleep 1000"))
            for task in [GuardTask.check, .command] { _ = tasks.spawn(task, in: Term(1)) }
            let end = Instant.now + .seconds(20)
            var first: GuardInput?
            while first == nil, Instant.now < end { first = try tasks.nextExitEvent() }
            #expect(first == .taskEnded(.command, .status(0), leavingOthers: false))
            _ = try Self.collectEvents(&tasks, killing: true)
        }
    }

    @Test("the stop signal ends even a frozen service, and is not sent to a running health check")
    func separateEnds() async {
        await #expect(processExitsWith: .success) {
            var tasks = try GuardTasks(
                GuardOptions(command: ["sleep", "1000"], check: "exec sleep 1000"))
            guard case .spawned = tasks.spawn(.check, in: Term(1)),
                case .spawned(_, let number) = tasks.spawn(.command, in: Term(1)),
                let command = ProcessID(rawValue: CInt(number))
            else { throw Unexpected() }
            try command.send(.stop)
            while command.state != .stopped { Poll.sleep(for: .milliseconds(1)) }
            tasks.terminateAll()
            let end = Instant.now + .seconds(20)
            while command.state != .ended, Instant.now < end { Poll.sleep(for: .milliseconds(1)) }
            #expect(try tasks.nextExitEvent() == .taskEnded(.command, .signal(15)))
            tasks.kill(.check)
            #expect(
                try Self.collectEvents(&tasks) == [
                    .taskEnded(.check, .signal(9)), .descendantsGone,
                ])
        }
    }

    @Test("the guard detects a service that was frozen by SIGSTOP, even behind a shell")
    func stopped() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let script = "cd \(directory.path); sleep 1000 & echo $! >service; wait"
            var tasks = try GuardTasks(GuardOptions(command: ["/bin/sh", "-c", script]))
            guard case .spawned = tasks.spawn(.command, in: Term(1)),
                Self.wait(for: "service", in: directory)
            else { throw Unexpected() }
            while directory.read("service").isEmpty { Poll.sleep(for: .milliseconds(1)) }
            let number = CInt(directory.read("service").dropLast())
            let service = try #require(number.flatMap(ProcessID.init))
            #expect(tasks.suspendedProcess == nil)
            try service.send(.stop)
            let end = Instant.now + .seconds(20)
            while tasks.suspendedProcess != UInt32(service.rawValue) {
                try #require(Instant.now < end)
            }
            _ = tasks.killAll()
            guard try Self.collectEvents(&tasks).last == .descendantsGone else {
                throw Unexpected()
            }
        }
    }

    @Test(
        "if the service does not exit, the guard's report names the process that is still running"
    )
    func remainder() async {
        await #expect(processExitsWith: .success) {
            var tasks = try GuardTasks(GuardOptions(command: ["sleep", "1000"]))
            let nothing = "no process of it can be found"
            #expect(
                tasks.addingDiagnostics(to: .lingers(Term(1)))
                    == .lingers(Term(1), because: nothing))
            guard case .spawned(_, let process) = tasks.spawn(.command, in: Term(1)) else {
                throw Unexpected()
            }
            let reason = "process \(process) (sleep) has not ended yet"
            let expected = GuardReport.lingers(Term(1), because: reason)
            // While its program is loaded, a new process may wait in the kernel, which the report
            // would rightly give as the reason.
            let end = Instant.now + .seconds(20)
            while case let report = tasks.addingDiagnostics(to: .lingers(Term(1))),
                report != expected
            {
                try #require(Instant.now < end, "\(report)")
                Poll.sleep(for: .milliseconds(1))
            }
            _ = try Self.collectEvents(&tasks, killing: true)
        }
    }

    @Test("a starting peer waits for its cleanup command to finish, unless it receives SIGTERM")
    func cleanupAtStart() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate])
            for (command, outcome) in [
                (nil, GuardOptions.CleanupOutcome.done), ("sleep 0.1", .done),
                ("exit 3", .failed("exited with status 3")),
            ] {
                let options = GuardOptions(cleanup: command)
                #expect(
                    options.runStartupCleanup(in: .inherited, interruptedBy: signals) == outcome)
            }
            raise(SIGTERM)
            let options = GuardOptions(cleanup: "sleep 1000 & sleep 1000")
            #expect(options.runStartupCleanup(in: .inherited, interruptedBy: signals) == .stopped)
        }
    }

    @Test("the orphans of a dead guard process are killed and reaped, but a running hook is spared")
    func orphans() async {
        await #expect(processExitsWith: .success) {
            try ThisProcess.adoptOrphans()
            let shell = { LaunchConfiguration.forShellCommand($0, environment: .inherited) }
            var starter = try ChildProcess(shell("sleep 1000 & setsid sleep 1000 & exit 0"))
            _ = try starter.wait()
            let hook = try shell("sleep 1000; true").start()
            let leftovers = AdoptedOrphans(sparing: [hook])
            let end = Instant.now + .seconds(20)
            while leftovers.killAll().isEmpty, Instant.now < end {
                Poll.sleep(for: .milliseconds(1))
            }
            #expect(ProcessID.current.children == [hook])
            #expect(hook.state != .ended)
            hook.sendToGroup(.kill)
        }
    }
}
