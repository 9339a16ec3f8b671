import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What a leader does after its service has ended")
struct CommandEndTests {
    @Test(
        "a service that keeps exiting is restarted after a backoff that doubles from 100 ms to 10 s"
    )
    func restart() {
        var rig = Rig.running()
        for backoff in [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000] {
            rig.take(.commandEnded(3, .itself))
            #expect(rig.state()?.command?.state == .backingOff)
            let orders = rig.orders.count
            rig.leadOn(for: .milliseconds(backoff - 1))
            #expect(rig.orders.count == orders)
            rig.leadOn(for: .milliseconds(1))
            #expect(
                rig.orders.dropFirst(orders).contains {
                    if case .start = $0 { true } else { false }
                })
            rig.take(.guardReport(.started(Term(5), process: 900)))
        }
        let report = rig.state()?.command
        #expect(report?.exits == 9)
        #expect(report?.lastStatus == 3)
        #expect(
            rig.messages(of: "commandEnded").first
                == "./svc exited with status 3; restarting in 100 ms")
    }

    @Test(
        "the state report says whether the service's last run was stopped by a failed health check")
    func failedCheck() {
        var rig = Rig.running()
        for reason in [CommandEnd.RunEndReason.check, .itself] {
            rig.take(.commandEnded(0, reason))
            rig.leadOn(for: .milliseconds(300))
            rig.take(.guardReport(.started(Term(5), process: 900)))
            #expect(rig.state()?.command?.failedCheck == (reason == .check))
        }
    }

    @Test(
        "the state report says that the check has timed out, until it passes or another run fails",
        arguments: [TaskFailure.tookTooLong, .ended(.status(1))])
    func checkTimeout(failure: TaskFailure) {
        var rig = Rig.running()
        var reported: [Bool?] = []
        func take(_ input: ServiceInput) {
            rig.take(input)
            reported.append(rig.state()?.command?.hasCheckTimedOut)
        }
        take(.guardReport(.checked(.failing(inARow: 1, failure))))
        take(.guardReport(.checked(.passing)))
        take(.guardReport(.checked(.failing(inARow: 3, failure))))
        take(.commandEnded(143, .check))
        rig.leadOn(for: .milliseconds(300))
        rig.take(.guardReport(.started(Term(5), process: 900)))
        take(.commandEnded(1, .itself))
        let isSlow = failure == .tookTooLong
        #expect(reported == [isSlow, false, isSlow, isSlow, false])
    }

    @Test("the state report and the metrics show the time until the service is restarted")
    func nextTry() {
        var rig = Rig.running()
        #expect(rig.state()?.command?.timeUntilRestart == nil)
        rig.take(.commandEnded(3, .itself))
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(100))
        rig.leadOn(for: .milliseconds(40))
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(60))
        #expect(rig.metric("raft_command_next_try_seconds") == "0.060000")
        rig.leadOn(for: .milliseconds(70))
        #expect(rig.state()?.command?.state == .starting)
        #expect(rig.state()?.command?.timeUntilRestart == nil)
        #expect(rig.metric("raft_command_next_try_seconds") == "0.000000")
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(200))
    }

    @Test("a peer that is deposed or shutting down schedules no restart of its crashed service")
    func noNextTry() {
        var deposed = Rig.running()
        deposed.take(.commandEnded(3, .itself))
        var leaving = deposed
        deposed.hear(.probe(Probe(term: Term(9))), from: 2, sequence: 1)
        leaving.take(.signal(.terminate))
        for report in [deposed.state(), leaving.state()] {
            #expect(report?.command?.state == .backingOff)
            #expect(report?.command?.timeUntilRestart == nil)
        }
    }

    @Test("the restart backoff returns to 100 ms after the service has run for a minute")
    func healthy() {
        var rig = Rig.running()
        rig.take(.commandEnded(3, .itself))
        rig.leadOn(for: .milliseconds(150))
        rig.take(.guardReport(.started(Term(5), process: 900)))
        rig.leadOn(for: .seconds(61))
        rig.take(.commandEnded(3, .itself))
        #expect(rig.messages(of: "commandEnded").last?.hasSuffix("restarting in 100 ms") == true)
    }

    @Test("a service that was stopped because the lease expired is restarted without a backoff")
    func endedByLease() {
        var rig = Rig.running()
        rig.take(.commandEnded(143, .lease))
        #expect(rig.orders.last.map { if case .start = $0 { true } else { false } } == true)
        #expect(rig.state()?.command?.exits == 0)
        #expect(
            rig.messages(of: "commandEnded")
                == ["./svc exited with status 143 (SIGTERM sent: lease not renewed)"])
    }

    @Test(
        "repeated lease expiries do not increase the service's restart backoff"
    )
    func endedByLeaseAgain() {
        var rig = Rig.running()
        for _ in 1...4 {
            rig.take(.commandEnded(143, .lease))
            rig.leadOn(for: .seconds(1))
            rig.take(.guardReport(.started(Term(5), process: 900)))
        }
        let message = "./svc exited with status 143 (SIGTERM sent: lease not renewed)"
        let delayedRestarts = [100, 100, 100].map { "\(message); restarting in \($0) ms" }
        #expect(rig.messages(of: "commandEnded") == [message] + delayedRestarts)
        #expect(rig.state()?.command?.exits == 0)
        #expect(rig.state()?.command?.failures == nil)
        rig.take(.commandEnded(3, .itself))
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(100))
    }

    @Test(
        "a service that crashed twice is reported as failing until it has run for twice as long as before",
        arguments: [(1, 5), (4, 8)])
    func keepsFailing(length: Int, probation: Int) {
        var rig = Rig.running()
        for failures: UInt64? in [nil, 2] {
            rig.leadOn(for: .seconds(length))
            rig.take(.commandEnded(3, .itself))
            rig.leadOn(for: .milliseconds(200))
            rig.take(.guardReport(.started(Term(5), process: 900)))
            #expect(rig.state()?.command?.failures == failures)
        }
        rig.leadOn(for: .seconds(probation) - .milliseconds(500))
        #expect(rig.state()?.command?.failures == 2)
        rig.leadOn(for: .seconds(1))
        #expect(rig.state()?.command?.failures == nil)
        rig.take(.commandEnded(143, .lease))
        #expect(rig.state()?.command?.failures == nil, "the next run has a clean record")
    }

    @Test(
        "a leader that cannot create the store's socket hands over, but runs the service anyway if re-elected"
    )
    func withoutSocket() {
        var rig = Rig.running()
        rig.take(.socketFailed("mkdir /a: Read-only file system"))
        #expect(rig.state()?.command?.state == .stopping)
        rig.take(.commandEnded())
        #expect(rig.messages(of: "transferStarted").count == 1)
        // No other peer takes over, so peer 1 is elected again.
        rig.run(for: .seconds(1))
        rig.lead()
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 900)))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.state()?.command?.reason == "it has no socket: mkdir /a: Read-only file system")
        rig.take(.socketRestored)
        #expect(rig.state()?.command?.reason == nil)
    }

    @Test(
        "a repeated failure to start the service is logged once, and the state report shows the reason"
    )
    func cannotStart() {
        var rig = Rig.withService()
        rig.isWillingToLead = false
        rig.lead()
        for _ in 1...3 {
            rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
            #expect(rig.state()?.command?.state == .cannotStart)
            rig.leadOn(for: .seconds(1))
        }
        #expect(
            rig.messages(of: "commandCannotStart")
                == ["cannot start ./svc: no such file; retrying, at most every 10 s"])
        rig.take(.guardReport(.cannotStart(Term(5), errno: 13)))
        #expect(rig.messages(of: "commandCannotStart").count == 2)
        #expect(rig.state()?.command?.reason == "permission denied (is it executable?)")
    }

    @Test(
        "the log and the state report name the missing interpreter of a script that cannot be started"
    )
    func missingInterpreter() {
        var rig = Rig.withService()
        rig.lead()
        let reason = "its interpreter /usr/bin/python is missing"
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2, because: reason)))
        #expect(
            rig.messages(of: "commandCannotStart")
                == ["cannot start ./svc: \(reason); retrying, at most every 10 s"])
        #expect(rig.state()?.command?.reason == reason)
    }

    @Test("if the service forks into the background, the log advises running it in the foreground")
    func background() {
        var rig = Rig.running()
        let end = CommandEnd(.status(0), because: .itself, leavingOthers: true)
        rig.take(.guardReport(.ended(Term(5), end)))
        #expect(
            rig.messages(of: "commandEnded") == [
                "./svc exited with status 0 and left processes running, which were killed: start it so "
                    + "that it stays in the foreground; restarting in 100 ms"
            ])
        #expect(
            rig.state()?.command?.reason
                == "it goes into the background; start it in the foreground")
    }

    @Test("the log names the configured stop signal that was sent to the service")
    func stopSignal() throws {
        let plan = GuardPlan(stopSignal: try #require(StopSignal("SIGQUIT")))
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        rig.take(.commandEnded(0, .ordered))
        #expect(rig.messages(of: "commandEnded") == ["./svc exited with status 0 (SIGQUIT sent)"])
    }

    @Test(
        "with --on-exit exit, raftd exits with 1 after a failed health check, even if the service exited with 0"
    )
    func exitAfterCheck() {
        var rig = Rig.running(.exit)
        rig.take(.commandEnded(0, .check))
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 1)
    }

    @Test(
        "with --on-exit resign, the leader hands over after a crash, but leads again if its successor dies"
    )
    func resign() {
        var rig = Rig.running(.resign)
        rig.take(.commandEnded(1, .itself))
        guard case .timeoutNow? = rig.sent.first?.message else {
            Issue.record("\(rig.sent)")
            return
        }
        rig.heartbeat(from: 2, term: 6)
        rig.take(.refused(by: Rig.endpoint(2)))
        rig.run(for: .seconds(3)) { $0.replyAsPeers() }
        #expect(rig.server.node.isLeader)
    }

    @Test(
        "with --on-exit resign, a leader without a willing successor keeps leading and restarts the service"
    )
    func resignToNobody() {
        var rig = Rig.running(.resign)
        rig.isWillingToLead = false
        rig.leadOn(for: .milliseconds(200))
        rig.take(.commandEnded(1, .itself))
        #expect(rig.messages(of: "transferRefused").count == 1)
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.server.node.isLeader)
        #expect(rig.server.node.isWillingToLead(at: rig.now))
        let starts = rig.orders.count { if case .start = $0 { true } else { false } }
        #expect(starts == 2)
    }

    @Test(
        "with --on-exit exit, raftd hands over leadership and then exits with the service's exit status"
    )
    func exit() {
        var rig = Rig.running(.exit)
        rig.take(.commandEnded(7, .itself))
        #expect(rig.actions.notifications.contains(.stopping))
        #expect(rig.actions.exitStatus == nil)
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 7)
    }
}
