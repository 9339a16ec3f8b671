import Raft
import Testing

@testable import RaftGuard

/// Tests of stop requests that systemd accepts, but would never finish.
@Suite struct UnitStopTests {
    private var rig = GuardRig(GuardPlan(service: .units))

    init() {
        rig.order(.start(Term(7), leaseUntil: instant(900_000)))
        rig.handle(.unit(.replied([UnitStatus("app.service", .active)])))
    }

    private var requests: [UnitRequest] {
        rig.timeline.compactMap {
            if case .unit(.sendRequest(let request)) = $0.action { request } else { nil }
        }
    }

    private func stopping(_ name: String = "app.service", isDeadlocked: Bool = false) -> UnitStatus
    {
        var status = UnitStatus(name, .active, hasJob: true)
        status.hasStopJob = true
        status.isStopDeadlocked = isDeadlocked
        return status
    }

    /// Replies to the pending request with these statuses, and advances time until the next
    /// request.
    private mutating func reply(_ units: UnitStatus...) {
        rig.handle(.unit(.replied(units)))
        rig.advance(to: rig.now + 250)
    }

    @Test("the guard repeats a stop request only if another systemd job has cancelled the stop")
    mutating func cancelledStop() {
        let cases: [(UnitStatus, isRepeated: Bool)] = [
            (UnitStatus("app.service", .active), true),
            (UnitStatus("app.service", .active, hasJob: true), true),
            (UnitStatus("app.service", .changing, hasJob: true), true),
            (UnitStatus("app.service", .awaitingRestart), true),
            (UnitStatus("app.service", .changing), false),
            (stopping(), false),
        ]
        for (status, isRepeated) in cases {
            self = Self()
            rig.order(.stop(by: instant(90_000)))
            reply(status)
            let expected: UnitRequest =
                isRepeated ? .stop(resets: true) : .queryStopProgress(resets: true)
            #expect(requests == [.start, .stop(resets: true), expected], "\(status)")
        }
    }

    @Test(
        "change notifications from systemd do not make the guard repeat its stop request more often"
    )
    mutating func retryRate() {
        rig.order(.stop(by: instant(90_000)))
        for _ in 1...5 {
            rig.handle(.unit(.replied([UnitStatus("app.service", .active)])))
            rig.handle(.unit(.changed))
        }
        #expect(requests.count { $0 == .stop(resets: true) } == 2)
    }

    @Test(
        "the guard breaks a deadlock of systemd's stop jobs by stopping the service's units one by one"
    )
    mutating func lastingDeadlock() {
        var database = stopping("db.service", isDeadlocked: true)
        database.stopsAfter = ["app.service", "network.target"]
        let app = stopping(isDeadlocked: true)
        rig.order(.stop(by: instant(90_000)))
        reply(database, app)
        reply(stopping("db.service"), stopping())
        reply(database, app)
        #expect(requests.dropFirst(2).allSatisfy { $0 == .queryStopProgress(resets: true) })
        reply(database, app)
        #expect(requests.last == .stopIgnoringOrder(["app.service"], resets: true))
        for _ in 1...2 { reply(database, UnitStatus("app.service", .inactive)) }
        #expect(requests.last == .stopIgnoringOrder(["db.service"], resets: true))
    }

    @Test(
        "a unit's stop counts as deadlocked if systemd is only waiting for raftd instances to stop"
    )
    func deadlockDetection() {
        let cases: [(running: [String], isDeadlocked: Bool)] = [
            (["own.service"], true), (["raftd@mail.service", "own.service"], true),
            (["own.service", "dependent.service"], false), (["dependent.service"], false),
            ([], false),
        ]
        for (running, isDeadlocked) in cases {
            var jobs = running.map { SystemdJobQueue.Job(unit: $0, type: "stop", isRunning: true) }
            jobs.append(SystemdJobQueue.Job(unit: "app.service", type: "stop", isRunning: false))
            jobs.append(SystemdJobQueue.Job(unit: "splash.service", type: "start", isRunning: true))
            let queue = SystemdJobQueue(jobs, ownUnit: "own.service")
            #expect(queue.isStopJobDeadlocked(for: "app.service") == isDeadlocked, "\(running)")
            #expect(!queue.isStopJobDeadlocked(for: "other.service"))
        }
    }

    @Test(
        "a queued systemd stop job marks the service as stopping only during a machine shutdown"
    )
    mutating func stopAtShutdown() {
        for isShuttingDown in [false, true] {
            rig.handle(.unit(.changed))
            rig.handle(.unit(.replied([stopping()], isShuttingDown: isShuttingDown)))
            #expect((rig.time(of: .report(.deactivating)) != nil) == isShuttingDown)
        }
    }

    @Test("a deadlock is broken only after it has lasted 250 ms, counted again after each attempt")
    func deadlockDuration() {
        let steps: [(at: UInt64, isDeadlocked: Bool, isBroken: Bool)] = [
            (0, false, false), (250, true, false), (499, true, false), (500, true, true),
            (750, true, false), (800, false, false), (1_000, true, false), (1_250, true, true),
        ]
        var detector = StalledStopDetector()
        for (time, isDeadlocked, isBroken) in steps {
            let names = detector.update(
                with: [stopping(isDeadlocked: isDeadlocked)], at: instant(time))
            #expect(names == (isBroken ? ["app.service"] : []), "at \(time) ms")
        }
    }
}
