import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move of the service yields to an operator's pause")
struct PausedMoveTests {
    private static let drain = ServiceMove.Goal.drain([NodeID(1)])
    private static let drainTo = ServiceMove.Goal.drainTo(NodeID(2), from: NodeID(1))
    private static let goals = [drain, .vacate([NodeID(1)]), drainTo, .visit(NodeID(2))]

    /// What has happened on peer 2 by the time of the pause.
    enum Moment: CaseIterable {
        case elected, starting, proven, monitored, failedUnnoticed, interruptedUnnoticed
    }

    private func stage(_ goal: ServiceMove.Goal, at moment: Moment) throws -> Stage {
        var stage = try Stage(goal, timeout: .seconds(2), monitor: .seconds(10))
        stage.start(on: 2)
        if moment == .elected { return stage }
        stage.run(for: 1)
        if moment == .starting { return stage }
        stage.prove(on: 2)
        if moment == .proven { return stage }
        stage.run(for: 5)
        if moment == .failedUnnoticed { stage.fail(on: 2) }
        if moment == .interruptedUnnoticed { stage.move.interrupt() }
        return stage
    }

    @Test("the move ends at once, and sends nothing more", arguments: goals, Moment.allCases)
    func pause(goal: ServiceMove.Goal, moment: Moment) throws {
        var stage = try stage(goal, at: moment)
        let drained = stage.isDrained ? [NodeID(1)] : []
        stage.pause(2)
        stage.run(for: 0.2)
        #expect(
            stage.outcome
                == MoveOutcome(
                    ending: .paused(NodeID(2)), stillDrained: drained, pausedPeer: NodeID(2)))
        #expect(stage.requests == [])
    }

    @Test(
        "a pause during the undo keeps the service where it is by then",
        arguments: [1, 2, 3] as [UInt64])
    func pauseDuringUndo(host: UInt64) throws {
        var stage = try stage(Self.drainTo, at: .failedUnnoticed)
        stage.run(for: 0.2)
        #expect(!stage.isDrained && !stage.hasAskedForReturn)
        stage.start(on: host)
        stage.pause(host)
        stage.run(for: 0.2)
        #expect(
            stage.outcome
                == MoveOutcome(ending: .failed, undrained: [NodeID(1)], pausedPeer: NodeID(host)))
        #expect(stage.requests == [])
    }

    @Test("a leader that is paused while the move waits for a standby keeps the service")
    func pauseBeforeRequest() throws {
        var stage = try Stage(Self.drainTo) {
            $0.change(2) { $0.command?.reportedHealth?.readiness = .warming }
        }
        stage.pause(1)
        stage.change(2) { $0.command?.reportedHealth?.readiness = .ready }
        stage.run(for: 1)
        #expect(stage.outcome == MoveOutcome(ending: .paused(NodeID(1)), pausedPeer: NodeID(1)))
        #expect(stage.requests == [])
    }

    @Test("a pause from before the command changes nothing", arguments: goals)
    func earlierPause(goal: ServiceMove.Goal) throws {
        var stage = try Stage(goal) { $0.change(1) { $0.isPaused = true } }
        stage.run(for: 1)
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.run(for: 1)
        #expect(stage.outcome == MoveOutcome(ending: .proven))
    }

    @Test(
        "the pause of a peer that was silent until then is new only if that peer leads",
        arguments: [false, true])
    func silentPeer(leads: Bool) throws {
        var stage = try Stage()
        var pauses = PauseTracker()
        var firstView = stage.view
        firstView.peers[2].status = .unreachable(.noAnswer)
        pauses.record(firstView)
        if leads { stage.start(on: 3) }
        stage.pause(3)
        pauses.record(stage.view)
        #expect(pauses.pausedPeer == (leads ? NodeID(3) : nil))
    }

    @Test(
        "a drain that somebody has lifted is not claimed, even if its peer falls silent",
        arguments: [false, true], [false, true])
    func liftedDrain(isPaused: Bool, fallsSilent: Bool) throws {
        var stage = try stage(Self.drain, at: .monitored)
        stage.change(1) { $0.isDrained = false }
        stage.run(for: 1)
        if isPaused { stage.pause(2) }
        if fallsSilent { stage.view.peers[0].status = .unreachable(.noAnswer) }
        stage.run(for: 10)
        let outcome = try #require(stage.outcome)
        #expect(outcome.undrainedByOthers == [NodeID(1)])
        #expect(outcome.stillDrained == [] && !outcome.isSuccess)
    }

    @Test("a drained peer that has fallen silent still counts as drained")
    func silentDrainedPeer() throws {
        var stage = try stage(Self.drain, at: .monitored)
        stage.pause(2)
        stage.view.peers[0].status = .unreachable(.noAnswer)
        stage.run(for: 1)
        #expect(stage.outcome?.stillDrained == [NodeID(1)])
    }
}

extension Stage {
    /// Pauses a peer and stops its unit, and forgets the requests from before that.
    fileprivate mutating func pause(_ id: UInt64) {
        change(id) {
            $0.isPaused = true
            $0.command?.state = .idle
        }
        requests = []
    }
}
