import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftDaemon

@Suite("Stopping and killing a command whose workers have sessions of their own")
struct KillingTests {
    /// A command with one worker, which has left the command's session.
    private struct Service {
        var tasks: GuardTasks
        let worker: ProcessID

        /// Starts the command, whose worker ignores the stop signal if `isStubborn` is true.
        init(isStubborn: Bool) throws {
            let directory = try DaemonDirectory()
            let trap = isStubborn ? "trap '' TERM; " : ""
            let script = """
                \(trap)cd \(directory.path)
                setsid sh -c 'echo $$ >id; mv id worker; exec sleep 100' & wait
                """
            tasks = try GuardTasks(GuardOptions(command: ["/bin/sh", "-c", script]))
            guard case .spawned = tasks.spawn(.command, in: Term(1)),
                eventually({ directory.has("worker") })
            else { throw Unexpected() }
            worker = try #require(CInt(directory.read("worker").dropLast()).flatMap(ProcessID.init))
        }

        /// Kills and reaps whatever is left.
        mutating func end() {
            let isGone = eventually {
                _ = tasks.killAll()
                return (try? tasks.nextExitEvent()) == .descendantsGone
            }
            #expect(isGone)
        }
    }

    private static func eventually(_ condition: () -> Bool) -> Bool {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            if condition() { return true }
            Poll.sleep(for: .milliseconds(1))
        }
        return false
    }

    private static func startSleeper() throws -> ChildProcess {
        try ChildProcess(LaunchConfiguration("sleep", ["100"]))
    }

    @Test("a worker that got the stop signal stands still before the guard searches for more")
    func knownWorkerComesBeforeSearch() async {
        await #expect(processExitsWith: .success) {
            var service = try Service(isStubborn: true)
            defer { service.end() }
            let worker = service.worker
            service.tasks.terminateAll()
            let search = DescendantSearch(below: .current) { _ in
                #expect(Self.eventually { worker.state == .stopped })
                return []
            }
            #expect(service.tasks.killAll(search: search) == [])
            #expect(Self.eventually { worker.state == .ended })
        }
    }

    @Test("a search suspends each process that it finds before it goes on")
    func searchSuspendsAsItFinds() async {
        await #expect(processExitsWith: .success) {
            var child = try Self.startSleeper()
            let id = child.id
            let search = DescendantSearch(below: .current) { parent in
                if parent == id { #expect(Self.eventually { id.state == .stopped }) }
                return parent == .current ? [id] : []
            }
            var killer = DescendantKiller(below: .current)
            killer.suspend(foundBy: search)
            #expect(killer.killSuspended().isEmpty)
            #expect(try child.wait() == .signal(number: 9))
        }
    }

    @Test("a process id that no longer belongs to a descendant gets no signal")
    func reusedIDIsLeftAlone() async {
        await #expect(processExitsWith: .success) {
            let ancestor = try Self.startSleeper()
            var unrelated = try Self.startSleeper()
            let reusedID = unrelated.id
            var killer = DescendantKiller(below: ancestor.id)
            killer.suspend(known: [reusedID])
            killer.suspend(foundBy: DescendantSearch(below: ancestor.id) { _ in [reusedID] })
            killer.killSuspended()
            try #require(killer.suspended == [])
            unrelated.send(.terminate)
            #expect(try unrelated.wait() == .signal(number: 15))
            ancestor.send(.kill)
        }
    }

    @Test("the search for the stop signal gives way to a deadline, and continues afterwards")
    func stopSignalGivesWayToDeadline() async {
        await #expect(processExitsWith: .success) {
            var service = try Service(isStubborn: false)
            defer { service.end() }
            let worker = service.worker
            // The stop signal comes with SIGCONT, so the worker stays suspended until it gets one.
            try worker.send(.stop)
            #expect(Self.eventually { worker.state == .stopped })
            service.tasks.terminateAll(until: .now)
            #expect(worker.state == .stopped)
            #expect(service.tasks.isStopSignalPending)
            service.tasks.continueTerminating(until: nil)
            #expect(!service.tasks.isStopSignalPending)
            #expect(Self.eventually { worker.state == .ended })
        }
    }
}
