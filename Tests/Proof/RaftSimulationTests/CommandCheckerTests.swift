@testable import Raft
import RaftGuard
import RaftServer
@testable import RaftService
@testable import RaftSimulation
import RaftWire
import Testing

/// Returns a peer of a cluster of three that is in the given term and knows no leader.
private func node(term: UInt64) -> RaftNode {
    var generator = SplitMix64(seed: 1)
    return RaftNode(
        NodeID(0), in: Membership((0..<3).map { NodeID($0) }), timing: Timing(),
        limits: Limits.replication,
        restoring: DurableState(term: Term(term), vote: nil, votingRights: .unlimited), log: Log(),
        at: .zero, using: &generator)
}

@Suite("The simulator's checks of the service's command")
struct CommandCheckerTests {
    @Test(
        "the checker reports a service whose lease outlasts the leader's, or that reuses another peer's term"
    )
    func promises() throws {
        let (cluster, leader) = try settled()
        let now = leader.clock.instant(at: cluster.now)
        let end = now + (try #require(leader.node.lease(at: now)))
        var checker = CommandChecker()
        func start(_ until: Instant) -> GuardOrder { .start(Term(2), leaseUntil: until) }
        #expect(checker.checkGuardOrder(start(end), of: leader.node, 0, at: now) == [])
        #expect(
            checker.checkGuardOrder(
                .extend(until: end + .microseconds(1)), of: leader.node, 0, at: now)
                == ["it promises its command a longer lease than it has"])
        #expect(checker.checkCommandStart(of: 0, in: Term(2), at: now) == [])
        #expect(
            checker.checkServiceStoppedBeforeHandOver(0) == ["it hands over while its command runs"]
        )
        #expect(checker.checkCommandEnd(of: 0, at: now) == [])
        #expect(checker.checkServiceStoppedBeforeHandOver(0) == [])
        #expect(checker.checkGuardOrder(start(end), of: leader.node, 1, at: now) == [])
        #expect(
            checker.checkCommandStart(of: 1, in: Term(2), at: now)
                == ["its command gets term 2 after peer 1's got 2"])
    }

    @Test(
        "the checker reports two services that run at once, and a service that outlives its lease")
    func commands() {
        var checker = CommandChecker()
        func promise(_ order: GuardOrder, of peer: Int) {
            _ = checker.checkGuardOrder(order, of: node(term: 1), peer, at: .zero)
        }
        promise(.start(Term(1), leaseUntil: instant(20)), of: 0)
        #expect(checker.checkCommandStart(of: 0, in: Term(1), at: instant(10)) == [])
        promise(.extend(until: instant(30)), of: 0)
        promise(.extend(until: instant(29)), of: 0)
        promise(.start(Term(2), leaseUntil: instant(60)), of: 1)
        #expect(
            checker.checkCommandStart(of: 1, in: Term(2), at: instant(25))
                == ["its command starts while peer 1's still runs"])
        #expect(
            checker.checkCommandEnd(of: 0, at: instant(31))
                == ["its command outlives its lease by 1000 µs"])
        #expect(checker.checkCommandEnd(of: 1, at: instant(60)) == [])
        promise(.start(Term(3), leaseUntil: instant(70)), of: 0)
        #expect(
            checker.checkCommandStart(of: 0, in: Term(3), at: instant(70))
                == ["its command starts when its lease has ended"])
        promise(.extend(until: instant(200)), of: 1)
        #expect(
            checker.checkCommandEnd(of: 1, at: instant(210)) == [], "the command has already ended")
    }

    @Test(
        "the checker reports a service that starts again on the same peer before the cleanup has run"
    )
    func cleanup() {
        var checker = CommandChecker(hasCleanup: true)
        func start() -> [String] {
            _ = checker.checkGuardOrder(
                .start(Term(1), leaseUntil: instant(20)), of: node(term: 1), 0, at: .zero)
            defer { _ = checker.checkCommandEnd(of: 0, at: instant(5)) }
            return checker.checkCommandStart(of: 0, in: Term(1), at: instant(1))
        }
        #expect(start() == [])
        #expect(start() == ["its command starts before anybody has cleaned up after the last one"])
        checker.recordCleanupAttempt(of: 0)
        #expect(start() == [])
        checker.recordDaemonStart(of: 0)
        #expect(start() == [])
    }

    @Test(
        "the checker reports a service that is restarted less than 100 ms after it exited by itself"
    )
    func restart() throws {
        let leader = try settled().leader.node
        let end = GuardReport.ended(Term(1), CommandEnd(.status(1), because: .itself))
        let order = GuardOrder.start(Term(1), leaseUntil: .zero)
        var checker = CommandChecker()
        _ = checker.checkGuardOrder(order, of: leader, 0, at: instant(0))
        let isOwn = checker.recordReport(end, of: 0, at: instant(10))
        #expect(isOwn)
        #expect(
            checker.checkGuardOrder(order, of: leader, 0, at: instant(109))
                == ["it starts its command again 99 ms after its end"])
        #expect(checker.checkGuardOrder(order, of: leader, 0, at: instant(110)) == [])
        _ = checker.checkGuardOrder(.stop(by: .zero), of: leader, 0, at: instant(120))
        let isOwnNow = checker.recordReport(end, of: 0, at: instant(121))
        #expect(!isOwnNow, "the command was asked to stop")
    }
}

@Suite("The simulator's checks of the service's health check")
struct HealthCheckerTests {
    private let plan = HealthCheckPlan(
        interval: .seconds(1), timeout: .seconds(1), failures: 2, startupGrace: .zero)

    /// Returns a checker that has seen the service and one health check start.
    private func running() -> HealthChecker {
        var checker = HealthChecker(plan)
        let started = [GuardInput.spawned(.command, process: 1), .spawned(.check, process: 2)]
        for input in started { #expect(checker.checkStep(input, [], at: .zero) == []) }
        return checker
    }

    private let failure = GuardInput.taskEnded(.check, .status(1))
    private let ended = GuardAction.report(
        .ended(Term(1), CommandEnd(.status(0), because: .check)))

    @Test(
        "the checker reports a service that is stopped too early or too late after failed health checks"
    )
    func failures() {
        var checker = running()
        let early = "its command is stopped before enough checks in a row have failed"
        #expect(checker.checkStep(failure, [ended], at: instant(1)) == [early])
        #expect(checker.checkStep(.taskEnded(.check, .status(0)), [], at: instant(2)) == [])
        #expect(
            checker.checkStep(failure, [], at: instant(3)) == [],
            "this is the first failure since a success")
        let last = checker
        #expect(
            checker.checkStep(failure, [], at: instant(4))
                == ["its check failed 2 times in a row, but its command still runs"])
        checker = last
        #expect(checker.checkStep(failure, [.terminateAll, ended], at: instant(4)) == [])
    }

    @Test(
        "the checker reports a health check that outlasts its timeout, unless the guard process was suspended"
    )
    func hanging() {
        var checker = running()
        let initial = checker
        #expect(
            checker.checkStep(failure, [], at: instant(1_101))
                == ["a check of its command takes 1101 ms without timing out"])
        checker = initial
        checker.waiveTimeout()
        #expect(checker.checkStep(failure, [], at: instant(1_101)) == [])
    }

    @Test("the checker does not blame a new guard for a health check that died with the old one")
    func newGuard() {
        var checker = running()
        #expect(checker.checkStep(.guardStarted(cleaningUpAfter: nil), [], at: instant(500)) == [])
        #expect(checker.checkStep(.daemonDied, [.killAll], at: instant(6_000)) == [])
    }
}

@Suite("The simulator's checks of the leader-change hook")
struct HookCheckerTests {
    private func notice(_ term: UInt64) -> LeaderChangeEvent {
        LeaderChangeEvent(term: Term(term), leader: nil, address: nil, reason: "lostQuorum")
    }

    /// Passes one step of the daemon to the checker, and returns the violations.
    ///
    /// In that step, the leader may change in `term`, and the hook may be run for `reportedTerm`.
    private func checkStep(
        _ checker: inout HookChecker, _ input: ServiceInput = .peer(.tick),
        changeIn term: UInt64? = nil,
        reporting reportedTerm: UInt64? = nil, exitStatus: Int32? = nil
    ) -> [String] {
        if let term { checker.recordLeaderChange(to: nil, in: Term(term)) }
        var actions = ServiceActions()
        actions.hook = reportedTerm.map { [.run(notice($0))] } ?? []
        actions.exitStatus = exitStatus
        return checker.checkStep([input], actions)
    }

    @Test(
        "when leader changes queue up for the hook, the checker expects a run for the oldest and the newest"
    )
    func order() {
        var checker = HookChecker(isEnabled: true)
        #expect(checkStep(&checker, changeIn: 1, reporting: 1) == [])
        // The first run of the hook is still waiting for a write to the disk.
        for term: UInt64 in 2...4 { #expect(checkStep(&checker, changeIn: term) == []) }
        #expect(checker.checkHookStart(at: .zero) == [])
        #expect(checker.checkHookEnd(at: instant(1)) == [])
        var wrong = checker
        #expect(
            checkStep(&wrong, .hookEnded, reporting: 4)
                == ["its hook is notified of term 4 out of order"])
        #expect(checkStep(&checker, .hookEnded, reporting: 2) == [])
        #expect(checkStep(&checker, .hookEnded, reporting: 4) == [])
    }

    @Test("the checker reports two hooks that run at once, and a hook that runs for too long")
    func oneAtATime() {
        var checker = HookChecker(isEnabled: true)
        #expect(checker.checkHookStart(at: .zero) == [])
        #expect(
            checker.checkHookStart(at: .zero) == ["its hook starts while another hook is running"])
        #expect(checker.checkHookEnd(at: instant(10_201)) == ["its hook runs for 10201 ms"])
    }

    @Test(
        "the checker requires a peer to run its hook promptly after a leader change, and before exiting"
    )
    func unreportedChange() {
        var checker = HookChecker(isEnabled: true)
        #expect(
            checkStep(&checker, changeIn: 1) == [
                "its hook is idle, but is not notified of a leader change"
            ])
        #expect(
            checkStep(&checker, exitStatus: 0) == [
                "it exits without notifying its hook of a leader change"
            ])
        #expect(checkStep(&checker, reporting: 1) == [])
        #expect(checkStep(&checker, .hookEnded, exitStatus: 0) == [])
    }
}
