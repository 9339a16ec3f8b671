import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("The deadlines of a move allow for a slow service, but not for a failing one")
struct MoveDeadlineTests {
    private typealias Sighting = (state: CommandReport.State, since: Double, now: Double)

    @Test("a deadline grows by at most the longest stop, the longest start and 2 s")
    func extensions() {
        // Each wait begins at second 100.
        let rows: [(timeout: Double, [Sighting], end: Double)] = [
            (60, [], 160),
            (60, [(.running, 100, 150)], 160),
            (60, [(.starting, 146, 150)], 166),
            (60, [(.starting, 146, 150), (.starting, 152, 155)], 166),
            (60, [(.starting, 146, 150), (.starting, 150, 155)], 167),
            (60, [(.stopping, 130, 140), (.starting, 146, 150)], 176),
            // A short timeout stays 2 s ahead, and a longer one its own length.
            (0.5, [(.stopping, 100, 108)], 110),
            (5, [(.stopping, 100, 108)], 113),
            // A restart that gets no further than the one before it extends nothing.
            (5, [(.starting, 100, 103), (.starting, 104, 107)], 108),
            // Only the part of a stop that falls into the wait counts.
            (60, [(.stopping, 50, 101), (.starting, 149, 150)], 164),
        ]
        for (timeout, sightings, end) in rows {
            var deadline = ServiceDeadline(
                .seconds(timeout), from: second(100), extendedWhile: [.stopping, .starting])
            for (state, since, now) in sightings {
                let command = CommandReport(state: state, timeInState: .seconds(now - since))
                deadline.extendIfNeeded(for: command, at: second(now))
            }
            #expect(deadline.end == second(end), "\(sightings)")
        }
    }

    @Test("a service that cannot be killed extends no deadline")
    func stuckService() {
        var deadline = ServiceDeadline(.seconds(5), from: .zero, extendedWhile: [.stopping])
        var command = CommandReport(state: .stopping, timeInState: .seconds(4))
        command.failing = .stuck
        deadline.extendIfNeeded(for: command, at: second(4))
        #expect(deadline.end == second(5))
    }

    /// Returns the question of how long a move waits for a proof, if it gets a view each second.
    ///
    /// The views before second `changeTime` show a run that has yet to pass its check.
    private func wait(timeout: Duration? = nil, changeTime: Int) throws -> Question {
        let unchecked = try servingView { $0[0].command?.isUnchecked = true }
        let timeouts = ServiceMove.Timeouts(
            handOver: timeout ?? .seconds(4), isExplicit: timeout != nil)
        return Question(text: { view in
            var deadline = ProofDeadline(timeouts, from: .zero)
            let end = (max(0, changeTime - 1)...60).first { time in
                let seen = time < changeTime ? unchecked : view
                return !deadline.allowsWaiting(after: seen, at: second(Double(time)))
            }
            return end.map { "\($0) s" } ?? "over a minute"
        })
    }

    @Test("by default, the run at the deadline of 32 s goes on until it is proven or has failed")
    func overtime() throws {
        let wait = try wait(changeTime: 32)
        for state: CommandReport.State in [.running, .failingCheck, .stopping] {
            try wait.gives("over a minute") { $0[0].command?.state = state }
        }

        // The wait ends 2 s after the run was last seen, which was at second 31.
        for state: CommandReport.State in [.idle, .backingOff, .cannotStart] {
            try wait.gives("33 s") { $0[0].command?.state = state }
        }
        try wait.gives("33 s") { $0[0].command?.reason = "an old process" }
        try wait.gives("33 s") { $0[0].command?.failing = .check }
        try wait.gives("33 s") { $0[0].command?.timeInState = ServiceHealth.trialWithoutCheck }
        try wait.gives("33 s") { $0[0].isPaused = true }
        try wait.gives("33 s") { $0[0].isShortened = true }
        try wait.gives("33 s") { $0.changeAll { $0.term = Term(5) } }
        try wait.gives("33 s") { $0.loseLeader() }

        // A start must have begun before the deadline, so one that is 8 s old counts until 40 s.
        try wait.gives("42 s") {
            $0[0].command = CommandReport(state: .starting, timeInState: .seconds(8))
        }
        try self.wait(changeTime: 0).gives("32 s") { $0.loseLeader() }
    }

    @Test("by default, a slow start postpones the deadline for the proof")
    func slowStart() throws {
        let view = try servingView {
            $0[0].command = CommandReport(state: .starting, timeInState: .seconds(9))
        }
        for (isExplicit, end) in [(false, 41.0), (true, 32.0)] {
            let timeouts = ServiceMove.Timeouts(handOver: .seconds(30), isExplicit: isExplicit)
            var deadline = ProofDeadline(timeouts, from: .zero)
            _ = deadline.allowsWaiting(after: view, at: second(9))
            let hasPassed: [Bool] = [end - 0.1, end].map { deadline.hasPassed(at: second($0)) }
            #expect(hasPassed == [false, true])
        }
    }

    @Test("with --timeout, only a service that came up in time may finish its trial")
    func explicitTimeout() throws {
        let wait = try wait(timeout: .seconds(10), changeTime: 11)
        try wait.gives("12 s") { $0[0].command?.isUnchecked = true }
        try wait.gives("15 s")
    }
}
