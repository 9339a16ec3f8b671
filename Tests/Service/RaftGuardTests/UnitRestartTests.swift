import Raft
import Testing

@testable import RaftGuard

@Suite("Which restarts of a unit count as crashes")
struct UnitRestartTests {
    /// A status of the unit, and how many crashes it reveals.
    private typealias Step = (
        second: UInt64, UnitStatus.UnitRunState, restarts: UInt32, failure: String?, crashes: Int
    )

    /// Checks the steps for a unit that is active at first, and returns `countIfLimitReached`.
    @discardableResult
    private func play(
        _ steps: [Step], hasCheck: Bool = false, sourceLocation: SourceLocation = #_sourceLocation,
        settings: (inout UnitStatus) -> Void = { _ in }
    ) -> Int? {
        var tracker = UnitRestartTracker(hasHealthCheck: hasCheck)
        var status = UnitStatus("app.service", .active)
        status.restartDelay = .milliseconds(100)
        settings(&status)
        _ = tracker.update(with: status, at: .zero)
        tracker.recordPassedCheck()
        let crashes = steps.map { second, state, restarts, failure, _ in
            status.state = state
            status.restarts = restarts
            status.failure = failure
            return tracker.update(with: status, at: instant(second * 1_000))
        }
        #expect(crashes == steps.map(\.crashes), sourceLocation: sourceLocation)
        return tracker.countIfLimitReached
    }

    @Test("a timeout is a planned end only with RuntimeMaxSec=")
    func failures() {
        let cases: [(onFailure: Bool, hasLimit: Bool, failure: String?, crashes: Int)] = [
            (false, false, nil, 0), (false, false, "timeout", 1), (false, true, "signal", 1),
            (true, false, nil, 1), (true, true, "timeout", 0),
        ]
        for (onFailure, hasLimit, failure, crashes) in cases {
            play([(1, .awaitingRestart, 0, failure, crashes)]) {
                $0.restartsOnlyAfterFailure = onFailure
                $0.hasRuntimeLimit = hasLimit
            }
        }
    }

    @Test("a manual start, which resets systemd's count, hides no later crash")
    func manualStart() {
        let afterRestart: [Step] = [
            (1, .active, 1, nil, 1), (2, .active, 0, nil, 0), (3, .active, 1, nil, 1),
        ]
        let insteadOfRestart: [Step] = [
            (1, .awaitingRestart, 0, nil, 1), (2, .active, 0, nil, 0),
            (3, .awaitingRestart, 0, nil, 1), (4, .active, 1, nil, 0),
        ]
        for steps in [afterRestart, insteadOfRestart] {
            play(steps) { $0.restartsOnlyAfterFailure = true }
        }
    }

    @Test("runs that the guard has not seen count as crashes if they were brief or unchecked")
    func unseenRuns() {
        play([(10, .active, 2, nil, 0)])
        play([(10, .active, 2, nil, 1)], hasCheck: true)
        play([(5, .active, 2, nil, 1)]) { $0.restartDelay = .zero }
        play([(10, .changing, 1, nil, 0), (14, .active, 2, nil, 1)]) { $0.restartDelay = .zero }
        play([(1, .awaitingRestart, 0, nil, 0)]) { $0.restartDelay = .zero }
    }

    @Test(
        "a crash ends the run if RestartSteps= has made the delay long, even after a healthy hour")
    func grownDelay() {
        let cases: [(delay: Int, failure: String?, limit: Int?)] = [
            (5, "signal", 1), (4, "signal", nil), (300, nil, nil),
        ]
        for (delay, failure, expected) in cases {
            let limit = play([(3_600, .awaitingRestart, 0, failure, failure == nil ? 0 : 1)]) {
                $0.grownRestartDelay = .seconds(delay)
            }
            #expect(limit == expected)
        }
    }

    @Test("only a clean exit or a minute of activity ends a series of crashes")
    func series() {
        let cases: [(between: [Step], limit: Int?)] = [
            ([(70, .awaitingRestart, 1, "signal", 1)], nil),
            ([(69, .awaitingRestart, 1, "signal", 1)], 2),
            ([(20, .changing, 1, nil, 0), (80, .awaitingRestart, 1, "signal", 1)], 2),
            ([(65, .active, 2, nil, 0), (80, .awaitingRestart, 2, "signal", 1)], 2),
            (
                [
                    (65, .awaitingRestart, 1, nil, 0), (70, .active, 2, nil, 0),
                    (80, .awaitingRestart, 2, "signal", 1),
                ], nil
            ),
        ]
        let first: [Step] = [(1, .awaitingRestart, 0, "signal", 1), (10, .active, 1, nil, 0)]
        for (between, expected) in cases {
            let limit = play(first + between) { $0.restartDelay = .seconds(5) }
            #expect(limit == expected, "\(between)")
        }
    }
}
