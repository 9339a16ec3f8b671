import Raft
import Testing

@testable import RaftGuard

@Suite("What the guard asks of systemd, and what it concludes from the replies")
struct UnitControllerTests {
    private enum Stage { case idle, starting, running, resumed, stopping }

    private var subject = UnitController()
    private let active = UnitStatus("app.service", .active)
    private let inactive = UnitStatus("app.service", .inactive)

    /// Brings a new controller to this stage at 0 ms, with a request unanswered unless it is idle.
    private mutating func reach(_ stage: Stage) {
        subject = UnitController()
        guard stage != .idle else { return }
        _ = subject.start(in: Term(7))
        if stage != .starting { reply(active) }
        switch stage {
        case .idle, .starting: break
        case .running: handle(.changed)
        case .resumed: for isPaused in [true, false] { subject.setPaused(isPaused) }
        case .stopping: _ = subject.stop()
        }
        advance()
    }

    @discardableResult
    private mutating func advance(to time: UInt64 = 0) -> [UnitAction] {
        subject.advance(at: instant(time))
    }

    @discardableResult
    private mutating func handle(_ event: UnitEvent, at time: UInt64 = 0)
        -> UnitController.StateChange?
    {
        subject.handle(event, at: instant(time))
    }

    /// Lets the controller send its next request, and replies to it.
    @discardableResult
    private mutating func reply(_ units: UnitStatus..., at time: UInt64 = 0)
        -> UnitController.StateChange?
    {
        advance(to: time)
        return handle(.replied(units), at: time)
    }

    @Test("a request that is lost with the connection is repeated after 20 ms")
    mutating func lostConnection() {
        let cases: [(Stage, UnitRequest?)] = [
            (.idle, nil), (.starting, .start), (.running, .queryStatus), (.resumed, .start),
            (.stopping, .stop(resets: true)),
        ]
        for (stage, request) in cases {
            reach(stage)
            handle(.disconnected)
            #expect(subject.deadline == request.map { _ in instant(20) }, "\(stage)")
            let actions = [advance(to: 19), advance(to: 20)]
            #expect(actions == [[], request.map { [.sendRequest($0)] } ?? []], "\(stage)")
        }
    }

    @Test("the end of a pause starts only units that should be running")
    mutating func resume() {
        for stage in [Stage.idle, .running, .stopping] {
            reach(stage)
            reply(active)
            subject.setPaused(true)
            #expect(advance() == [], "\(stage)")
            subject.setPaused(false)
            #expect(advance() == (stage == .running ? [.sendRequest(.start)] : []), "\(stage)")
        }
    }

    @Test("a refused start ends the run once, and the stop keeps the failure visible")
    mutating func refusal() {
        reach(.running)
        #expect(handle(.refused("masked")) == nil)
        reach(.starting)
        let end = CommandEnd(.status(1), because: .itself, cause: "cannot start: masked")
        #expect([handle(.refused("masked")), reply(inactive)] == [.ended(end), nil])
        let actions = [subject.stop(), subject.stop(), advance()]
        #expect(actions == [[.shutGate], [], [.sendRequest(.stop(resets: false))]])
    }

    @Test("only a unit that is on its way to another state is polled")
    mutating func polling() {
        var emptied = active
        emptied.isForking = true
        emptied.hadDaemon = true
        emptied.processes = .empty
        let cases: [(UnitStatus, isPolled: Bool)] = [
            (active, false), (inactive, false), (emptied, true),
            (UnitStatus("app.service", .inactive, hasJob: true), true),
            (UnitStatus("app.service", .changing), true),
        ]
        for (status, isPolled) in cases {
            reach(.running)
            subject.setPaused(true)
            reply(status)
            #expect(advance(to: 250) == (isPolled ? [.sendRequest(.queryStatus)] : []), "\(status)")
        }
    }

    @Test("each reply begins the inspections again, and a change or a stop ends them")
    mutating func inspections() {
        var status = active
        status.needsInspection = true
        reach(.starting)
        reply(status)
        advance(to: 20)
        handle(.changed, at: 30)
        #expect(advance(to: 100) == [.sendRequest(.queryStatus)])
        reply(status, at: 100)
        #expect(subject.deadline == instant(120))
        _ = subject.stop()
        #expect(advance(to: 120) == [.sendRequest(.stop(resets: true))])
    }

    @Test("the end of a run names the unit, and says how it ended")
    mutating func ends() {
        typealias Case = (failure: String?, exit: UInt32, event: String, status: UInt32)
        let cases: [Case] = [
            (nil, 0, "has stopped", 0), ("exit-code", 3, "failed (exit-code)", 3),
            ("timeout", 0, "failed (timeout)", 1),
        ]
        for (failure, exit, event, status) in cases {
            for isAlone in [true, false] {
                var ended = inactive
                ended.failure = failure
                ended.exit = .status(exit)
                reach(.starting)
                let change =
                    isAlone ? reply(ended) : reply(UnitStatus("db.service", .active), ended)

                let text = isAlone ? event : "ended, because app.service \(event)"
                let unit = CommandEnd.UnitEnd(
                    name: "app.service", event: text,
                    isPlainExit: isAlone && failure == "exit-code", isClean: failure == nil
                )
                let cause = "\(text): see journalctl -u app.service"
                let end = CommandEnd(.status(status), because: .itself, cause: cause, unit: unit)
                #expect(change == .ended(end))
            }
        }
    }

    @Test("a crash is called a clean exit only if the unit has a check, and no failure")
    mutating func crashes() {
        let cases: [(hasCheck: Bool, UnitStatus.UnitRunState, failure: String?, String)] = [
            (true, .awaitingRestart, nil, "ended before it passed its check"),
            (true, .awaitingRestart, "signal", "failed (signal)"),
            (true, .changing, nil, "failed"), (false, .awaitingRestart, nil, "failed"),
        ]
        for (hasCheck, state, failure, event) in cases {
            var status = UnitStatus("app.service", state)
            status.failure = failure
            status.restarts = state == .changing ? 1 : 0
            status.restartsOnlyAfterFailure = true
            reach(.starting)
            subject.hasHealthCheck = hasCheck
            reply(status)
            let events = subject.takeUnreportedCrashes().map(\.unit?.event)
            #expect(events == ["\(event), and systemd restarts it"])
        }
    }

    @Test("units are abandoned once, and keep their failed state if they had been running")
    mutating func abandonment() {
        for stage in [Stage.starting, .running] {
            reach(stage)
            advance(to: 10_000)
            let changes = (1...2).map { _ in handle(.searched(mayHaveWork: false), at: 10_000) }
            #expect(changes == [.abandoned, nil])
            handle(.replied([active]), at: 10_000)
            #expect(advance(to: 10_000) == [.kill, .sendRequest(.stop(resets: stage != .running))])
        }
    }

    @Test("kills slow down only while every remaining unit is finishing its ExecStop=")
    mutating func killInterval() {
        var spared = UnitStatus("db.service", .changing)
        spared.isSpared = true
        let cases: [([UnitStatus], next: UInt64)] = [
            ([spared, inactive], 22), ([spared, active], 4), ([inactive], 4),
        ]
        for (units, next) in cases {
            reach(.stopping)
            #expect([subject.kill(at: .zero), subject.kill(at: .zero)] == [[.kill], []])
            handle(.replied(units))
            advance(to: 2)
            #expect(subject.deadline == instant(next), "\(units)")
        }
    }

    @Test("systemd is asked nothing more once the units are inactive", arguments: [false, true])
    mutating func lastRequest(hasChanged: Bool) {
        reach(.stopping)
        reply(UnitStatus("app.service", .changing))
        handle(.changed)
        advance()
        if hasChanged { handle(.changed) }
        reply(inactive)
        #expect(advance(to: 250) == [.kill])
    }

    @Test("a unit that had a daemon in one term is expected to have one in the next")
    mutating func daemonOfEarlierRun() {
        var status = active
        status.isForking = true
        reach(.starting)
        for processes in [UnitStatus.ProcessSummary.daemon, .empty] {
            status.processes = processes
            handle(.changed)
            reply(status)
        }
        _ = subject.stop()
        reply(inactive)
        handle(.killed(isEmpty: true))
        advance()

        _ = subject.start(in: Term(8))
        #expect(reply(status, at: 1_000) == .active(process: 0))
        reply(status, at: 1_250)
        #expect(
            subject.stop() + advance(to: 1_250) == [.shutGate, .sendRequest(.stop(resets: false))])
    }

    @Test("a shutdown ends the run only once a unit has a stop job, and not during a pause")
    mutating func shutdown() {
        for (hasStopJob, isPaused) in [(true, false), (true, true), (false, false)] {
            var status = active
            status.hasStopJob = hasStopJob
            reach(.running)
            if isPaused { subject.setPaused(true) }
            let change = handle(.replied([status], isShuttingDown: true))
            #expect((change != nil) == (hasStopJob && !isPaused))
        }
    }

    @Test("a unit that was not active before its restart is reported as active, not as restarted")
    mutating func restartDuringStart() {
        var status = active
        status.restarts = 1
        reach(.starting)
        subject.hasHealthCheck = true
        #expect(reply(status) == .active(process: 0))
    }
}
