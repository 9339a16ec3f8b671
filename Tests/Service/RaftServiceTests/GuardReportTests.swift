import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("How raftd handles the reports of its guard process")
struct GuardReportTests {
    @Test("the service is reported as stopping, without a process id, while its cleanup runs")
    func cleaning() {
        var rig = Rig.running()
        #expect(rig.state()?.command?.state == .running)
        rig.take(.guardReport(.cleaning(Term(4))))
        #expect(rig.state()?.command?.state == .running, "the report was about an earlier run")
        rig.take(.guardReport(.cleaning(Term(5))))
        let report = rig.state()?.command
        #expect(report?.state == .stopping)
        #expect(report?.processID == nil)
        rig.take(.signal(.terminate))
        #expect(
            rig.state()?.command?.processID == nil, "SIGTERM does not bring the process id back")
    }

    @Test(
        "the log distinguishes a health check or cleanup that timed out from one that failed to start"
    )
    func failures() {
        var rig = Rig.running()
        rig.take(.guardReport(.checked(.failing(inARow: 1, .tookTooLong))))
        rig.take(.guardReport(.checked(.failing(inARow: 2, .couldNotStart(errno: 12)))))
        rig.take(.guardReport(.cleanupFailed(.tookTooLong)))
        rig.take(.guardReport(.cleanupFailed(.couldNotStart(errno: 12))))
        let room = "the system has no room for another process"
        #expect(
            rig.messages(of: "commandUnhealthy") == [
                "the check of ./svc took too long, once; if the service is only slow, raise --check-timeout",
                "the check of ./svc could not be started: \(room), 2 times in a row",
            ])
        #expect(
            rig.messages(of: "cleanupFailed") == [
                "the cleanup took too long", "the cleanup could not be started: \(room)",
            ])
    }

    @Test(
        "a failing health check is reported, and the resulting stop counts as an exit of the service"
    )
    func check() {
        var rig = Rig.running()
        rig.take(.guardReport(.checked(.failing(inARow: 2, .ended(.status(1))))))
        #expect(rig.state()?.command?.state == .failingCheck)
        #expect(
            rig.messages(of: "commandUnhealthy")
                == ["the check of ./svc exited with status 1, 2 times in a row"])
        rig.take(.guardReport(.checked(.passing)))
        #expect(rig.state()?.command?.state == .running)
        rig.take(.commandEnded(143, .check))
        #expect(rig.state()?.command?.exits == 1)
        #expect(rig.state()?.command?.state == .backingOff)
    }

    @Test(
        "a failing health check's output appears in full in the log, and its end in the state report"
    )
    func output() {
        var rig = Rig.running()
        let output =
            String(repeating: "--:-- ", count: 40) + "curl: (22) The requested URL returned error"
        rig.take(
            .guardReport(.checked(.failing(inARow: 3, .ended(.status(22)), output: output))))
        #expect(
            rig.messages(of: "commandUnhealthy")
                == ["the check of ./svc exited with status 22, 3 times in a row: \(output)"])
        let reason = "exited with status 22: ...\(output.suffix(157))"
        #expect(rig.state()?.command?.reason == reason)
        rig.take(.guardReport(.checked(.passing)))
        #expect(rig.state()?.command?.reason == nil)
    }

    @Test("a service that a signal has suspended is reported as suspended until it resumes")
    func stopped() {
        var rig = Rig.running()
        #expect(rig.metric("raft_command_stopped") == "0")
        for _ in 1...2 { rig.take(.guardReport(.suspended(process: 813))) }
        #expect(
            rig.messages(of: "commandStopped") == [
                "a signal has stopped process 813 of ./svc; to let it continue, run "
                    + "kill -CONT 813"
            ])
        #expect(rig.state()?.command?.state == .running)
        #expect(
            rig.state()?.command?.reason
                == "process 813 is stopped by a signal: run kill -CONT 813 to let it continue")
        #expect(rig.metric("raft_command_stopped") == "1")
        rig.take(.guardReport(.suspended(process: nil)))
        #expect(rig.messages(of: "commandResumed") == ["./svc continues"])
        #expect(rig.state()?.command?.reason == nil)
    }

    @Test("the time for which a service has been failing counts from its first failed health check")
    func failingSince() {
        var rig = Rig.running()
        for failures in UInt32(1)...3 {
            rig.take(.guardReport(.checked(.failing(inARow: failures, .tookTooLong))))
            rig.leadOn(for: .seconds(1))
        }
        #expect(rig.state()?.command?.timeInState == .seconds(3))
    }

    @Test("the log says that the service was not started if its lease was about to end")
    func tooLate() {
        var rig = Rig.withService()
        rig.lead()
        rig.take(.guardReport(.ended(Term(5), CommandEnd(nil, because: .lease))))
        #expect(
            rig.messages(of: "commandEnded")
                == ["./svc was not started: its lease was about to end"])
    }

    private let lostGuardAdvice =
        "If nobody has killed raftd-guard, run journalctl -k to see whether the kernel has done so "
        + "for lack of memory"

    @Test("if the guard process dies while idle, the log says that no service was running")
    func idleGuardGone() {
        var rig = Rig()
        rig.take(.guardGone)
        #expect(
            rig.messages(of: "guardLost") == [
                "the guard has ended; it had nothing to stop. \(lostGuardAdvice)"
            ])
    }

    @Test("the service dies with its guard process and is not restarted until a new guard is ready")
    func guardGone() {
        var rig = Rig.running()
        rig.take(.guardGone)
        #expect(
            rig.messages(of: "guardLost") == [
                "the guard of ./svc has ended, so ./svc has ended too. \(lostGuardAdvice)"
            ])
        let before = rig.orders.count
        rig.leadOn(for: .seconds(1))
        #expect(rig.orders.count == before)
        rig.take(.guardReport(.ready))
        #expect(rig.orders.count == before + 1)
    }

    @Test("the service restarts after its guard process is replaced, regardless of --on-exit")
    func guardKilled() {
        for policy in CommandSettings.ExitPolicy.allCases {
            var rig = Rig.running(policy)
            rig.take(.guardGone)
            rig.take(.guardReport(.ready))
            rig.leadOn(for: .milliseconds(200))
            #expect(rig.server.node.isLeader)
            #expect(rig.actions.exitStatus == nil)
            #expect(rig.state()?.command?.state == .starting)
        }
    }

    @Test("the restart backoff grows if the service repeatedly dies with its guard process")
    func dyingWithItsGuard() {
        var rig = Rig.running()
        var backoffs: [Int64] = []
        for _ in 1...4 {
            rig.take(.guardGone)
            rig.take(.guardReport(.ready))
            let lost = rig.now
            let before = rig.orders.count
            while rig.orders.count == before { rig.leadOn(for: .milliseconds(50)) }
            backoffs.append((rig.now - lost).milliseconds)
            rig.take(.guardReport(.started(Term(5), process: 813)))
        }
        #expect(backoffs == backoffs.sorted(), "\(backoffs)")
        #expect(backoffs[3] >= 800, "\(backoffs)")
    }

    @Test(
        "after its guard process dies, a leader waits for the next guard's cleanup before it hands over"
    )
    func cleansUpBeforeHandingOver() {
        for input in [ServiceInput.guardReport(.ready), .guardFailed("clone: no room")] {
            var rig = Rig.running(hasCleanup: true)
            rig.take(.guardGone)
            #expect(rig.state()?.command?.state == .stopping)
            rig.take(.signal(.terminate))
            #expect(rig.messages(of: "transferStarted") == [])
            rig.take(input)
            #expect(rig.messages(of: "transferStarted").count == 1)
        }
    }

    /// Returns a leader whose guard process has died and cannot be restarted.
    private func unguarded(_ policy: CommandSettings.ExitPolicy) -> Rig {
        var rig = Rig.running(policy)
        rig.take(.guardGone)
        rig.take(.guardFailed("clone: no room"))
        rig.leadOn(for: .milliseconds(150))
        return rig
    }

    @Test("a leader that cannot start a guard process reports that the service cannot be started")
    func noGuard() {
        var rig = unguarded(.restart)
        #expect(rig.state()?.command?.state == .cannotStart)
        let reason = "its guard cannot be started: clone: no room"
        #expect(rig.state()?.command?.reason == reason)
        rig.leadOn(for: .seconds(30))
        #expect(
            rig.messages(of: "commandCannotStart")
                == ["cannot start ./svc: \(reason); retrying, at most every 10 s"])
        rig.take(.guardReport(.ready))
        #expect(rig.state()?.command?.state == .starting, "the service starts with the new guard")
    }

    @Test("a leader that cannot start a guard process resigns or exits, as --on-exit specifies")
    func noGuardPolicy() {
        let resigning = unguarded(.resign)
        #expect(!resigning.messages(of: "transferStarted").isEmpty)
        var leaving = unguarded(.exit)
        leaving.heartbeat(from: 2, term: 6)
        #expect(leaving.actions.exitStatus == 127)
    }

    @Test(
        "a process that cannot be killed is logged, and is reported until the service starts again")
    func survivor() {
        var rig = Rig.running()
        rig.take(.guardReport(.cannotEnd(process: 815, errno: 1)))
        #expect(rig.messages(of: "commandCannotEnd").count == 1)
        let reason = "process 815 cannot be ended: it has other rights than raftd"
        #expect(rig.state()?.command?.reason == reason)
        rig.take(.commandEnded(143, .ordered))
        #expect(rig.state()?.command?.reason == reason, "the process is still alive")
        rig.leadOn(for: .seconds(2))
        rig.take(.guardReport(.started(Term(5), process: 816)))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.state()?.command?.reason == nil)
    }

    @Test("a failure to restart the guard process is logged with its reason")
    func guardFailed() {
        var rig = Rig.running()
        rig.take(.guardGone)
        rig.take(.guardFailed("clone: Resource temporarily unavailable"))
        #expect(
            rig.messages(of: "guardFailed") == [
                "cannot start another guard: clone: Resource temporarily "
                    + "unavailable; retrying every second"
            ])
    }

    @Test("a guard report about the service's run in an earlier term is ignored")
    func oldReport() {
        var rig = Rig.running()
        rig.take(.guardReport(.ended(Term(4), CommandEnd(.status(1), because: .itself))))
        #expect(rig.state()?.command?.state == .running)
        rig.take(.guardReport(.started(Term(4), process: 1)))
        #expect(rig.state()?.command?.processID == 812)
    }
}
