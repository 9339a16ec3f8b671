import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("When the command has ended")
struct CommandEndTests {
    @Test("a command that exits is restarted after 100 ms, doubling up to 10 s")
    func restart() {
        var rig = Rig.running()
        var pauses: [Int64] = []
        for _ in 1...9 {
            rig.take(.commandEnded(3, .itself))
            #expect(rig.state()?.command?.state == .backingOff)
            let ended = rig.now
            let orders = rig.orders.count { if case .start = $0 { true } else { false } }
            while rig.orders.count(where: { if case .start = $0 { true } else { false } }) == orders
            {
                rig.leadOn(for: .milliseconds(1))
            }
            pauses.append((rig.now - ended).milliseconds)
            rig.take(.guardReport(.started(Term(5), process: 900)))
        }
        for (pause, expected) in zip(
            pauses, [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000])
        {
            #expect(expected...expected + 2 ~= Int(pause))
        }
        let report = rig.state()?.command
        #expect(report?.exits == 9)
        #expect(report?.lastStatus == 3)
        #expect(
            rig.messages(of: "commandEnded").first
                == "./svc exited with status 3; restarting in 100 ms")
    }

    @Test("the state says whether its health check has ended the last run")
    func failedCheck() {
        var rig = Rig.running()
        for reason in [CommandEnd.Reason.check, .itself] {
            rig.take(.commandEnded(0, reason))
            rig.leadOn(for: .milliseconds(300))
            rig.take(.guardReport(.started(Term(5), process: 900)))
            #expect(rig.state()?.command?.failedCheck == (reason == .check))
        }
    }

    @Test("the state and the metrics show the time until the next attempt")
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

    @Test("a peer that is deposed or shutting down does not retry the command")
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

    @Test("the backoff resets after the command has run for a minute")
    func healthy() {
        var rig = Rig.running()
        rig.take(.commandEnded(3, .itself))
        rig.leadOn(for: .milliseconds(150))
        rig.take(.guardReport(.started(Term(5), process: 900)))
        rig.leadOn(for: .seconds(61))
        rig.take(.commandEnded(3, .itself))
        #expect(rig.messages(of: "commandEnded").last?.hasSuffix("restarting in 100 ms") == true)
    }

    @Test("a command stopped by lease expiry restarts without a backoff")
    func endedByLease() {
        var rig = Rig.running()
        rig.take(.commandEnded(143, .lease))
        #expect(rig.orders.last.map { if case .start = $0 { true } else { false } } == true)
        #expect(rig.state()?.command?.exits == 0)
        #expect(
            rig.messages(of: "commandEnded")
                == ["./svc exited with status 143 (SIGTERM sent: lease not renewed)"])
    }

    @Test("lost leases cause the shortest pause, and leave the pause after a crash as it is")
    func endedByLeaseAgain() {
        var rig = Rig.running()
        for _ in 1...4 {
            rig.take(.commandEnded(143, .lease))
            rig.leadOn(for: .seconds(1))
            rig.take(.guardReport(.started(Term(5), process: 900)))
        }
        let words = "./svc exited with status 143 (SIGTERM sent: lease not renewed)"
        let pauses = [100, 100, 100].map { "\(words); restarting in \($0) ms" }
        #expect(rig.messages(of: "commandEnded") == [words] + pauses)
        #expect(rig.state()?.command?.exits == 0)
        #expect(rig.state()?.command?.failures == nil)
        rig.take(.commandEnded(3, .itself))
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(100))
    }

    @Test(
        "a command keeps failing until a run lasts twice as long as the last, and at least 5 s",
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

    @Test("a leader without a socket stops its command and hands over, but not again at once")
    func withoutSocket() {
        var rig = Rig.running()
        rig.take(.socketFailed("mkdir /a: Read-only file system"))
        #expect(rig.state()?.command?.state == .stopping)
        rig.take(.commandEnded())
        #expect(rig.messages(of: "transferStarted").count == 1)
        // No other peer takes over, so this one is elected again.
        rig.run(for: .seconds(1))
        rig.lead()
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 900)))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.state()?.command?.reason == "it has no socket: mkdir /a: Read-only file system")
        rig.take(.socketRestored)
        #expect(rig.state()?.command?.reason == nil)
    }

    @Test("a failure to start is logged once and shown with its reason")
    func cannotStart() {
        var rig = Rig.commanding()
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

    @Test("the error names the missing interpreter of a script")
    func missingInterpreter() {
        var rig = Rig.commanding()
        rig.lead()
        let reason = "its interpreter /usr/bin/python is missing"
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2, because: reason)))
        #expect(
            rig.messages(of: "commandCannotStart")
                == ["cannot start ./svc: \(reason); retrying, at most every 10 s"])
        #expect(rig.state()?.command?.reason == reason)
    }

    @Test("a program that daemonizes is reported, with advice")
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

    @Test("the log names the signal that was sent")
    func stopSignal() throws {
        let plan = GuardPlan(stopSignal: try #require(StopSignal("SIGQUIT")))
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        rig.take(.commandEnded(0, .ordered))
        #expect(rig.messages(of: "commandEnded") == ["./svc exited with status 0 (SIGQUIT sent)"])
    }

    @Test("the peer exits with 1 after a failed check, even if the command exits with 0")
    func exitAfterCheck() {
        var rig = Rig.running(.exit)
        rig.take(.commandEnded(0, .check))
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 1)
    }

    @Test("resign: the peer hands over, but leads again if its successor dies")
    func resign() {
        var rig = Rig.running(.resign)
        rig.take(.commandEnded(1, .itself))
        guard case .timeoutNow? = rig.sent.first?.message else {
            Issue.record("\(rig.sent)")
            return
        }
        rig.heartbeat(from: 2, term: 6)
        rig.take(.refused(by: Rig.endpoint(2)))
        rig.run(for: .seconds(3)) { $0.oblige() }
        #expect(rig.server.node.isLeader)
    }

    @Test("resign: without a willing successor, the peer keeps leading and restarts the command")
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

    @Test("exit: the peer hands over and exits with the command's status")
    func exit() {
        var rig = Rig.running(.exit)
        rig.take(.commandEnded(7, .itself))
        #expect(rig.actions.notifications.contains(.stopping))
        #expect(rig.actions.exitStatus == nil)
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 7)
    }
}
