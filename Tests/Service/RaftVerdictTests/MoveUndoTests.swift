import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move that is given up lifts its own drains, and brings the service back")
struct MoveUndoTests {
    private let failed = ServiceMove.Action.end(.failed, undrained: [peer1])

    /// Returns a drain that has asked peer 2 at second 1 to hand back a failing service.
    private func returning() throws -> Stage {
        var stage = try Stage.proving(timeout: .seconds(2))
        // A failure from before the return says nothing about the return.
        stage.fail(on: 1)
        stage.fail(on: 2)
        stage.fail(on: 3)
        stage.expect(.undrain(peer1), at: 1)
        stage.expect(.transfer(from: peer2, to: peer1), at: 1)
        return stage
    }

    @Test("the return is requested until the old leader leads, and ends with its proof")
    func completeReturn() throws {
        var stage = try returning()
        stage.start(on: 3)
        // Even a standby that is warming up is a better bet than a machine that has failed.
        stage.change(1) { $0.command?.reportedHealth?.readiness = .warming }
        stage.expect(.transfer(from: peer3, to: peer1), at: 2)
        stage.loseLeader()
        stage.expect(.wait, at: 2)
        stage.start(on: 1)
        stage.expect(.wait, at: 3)
        stage.prove(on: 1)
        stage.expect(.end(.failed, undrained: [peer1], restoredOn: peer1), at: 4)
    }

    @Test("the wait for the old leader ends with a failure there, a signal or the timeout")
    func incompleteReturn() throws {
        var stage = try returning()
        stage.start(on: 1)
        var failing = stage
        failing.fail(on: 1)
        failing.expect(failed, at: 2)

        var interrupted = stage
        interrupted.move.interrupt()
        interrupted.expect(failed, at: 2)

        stage.expect(.wait, at: 4.9)
        stage.expect(failed, at: 5)
    }

    @Test("a proof on a third machine ends the return, except for a drain with --to or --monitor")
    func thirdMachine() throws {
        let rows: [(ServiceMove.Goal, monitor: Duration?, ServiceMove.Action)] = [
            (.drainOfPeer1, nil, .end(.failed, undrained: [peer1], restoredOn: peer3)),
            (.visitOfPeer2, nil, .end(.failed, restoredOn: peer3)),
            (.visitOfPeer2, .seconds(10), .end(.failed, restoredOn: peer3)),
            (.drainOfPeer1, .seconds(10), .transfer(from: peer3, to: peer1)),
            (.drainToPeer2, nil, .transfer(from: peer3, to: peer1)),
        ]
        for (goal, monitor, expected) in rows {
            var stage = try Stage.proving(goal, monitor: monitor)
            for _ in 1...3 { stage.fail(on: 2) }
            stage.run(for: 0.4)
            stage.start(on: 3)
            stage.prove(on: 3)
            stage.expect(expected, at: 1)
        }
    }

    @Test("after a mere timeout, a proof on a third machine is good enough even with --to")
    func thirdMachineAfterTimeout() throws {
        var stage = try Stage.proving(.drainToPeer2, timeout: .seconds(2))
        stage.expect(.stay(on: peer2), at: 3.9)
        stage.expect(.transfer(from: peer2, to: peer1), at: 4)
        stage.start(on: 3)
        stage.prove(on: 3)
        stage.expect(.end(.timedOut, restoredOn: peer3), at: 5)
    }

    @Test("a drain from an earlier command stays, but one from the same command is lifted")
    func earlierDrain() throws {
        for isOwn in [false, true] {
            var stage = try Stage(alreadyDrained: isOwn ? [peer1] : []) {
                $0.change(1) { $0.isDrained = true }
            }
            stage.start(on: 2)
            for _ in 1...3 { stage.fail(on: 2) }
            stage.expect(isOwn ? .undrain(peer1) : .end(.failed), at: 1)
        }
    }

    @Test("an undrain is repeated for 10 s, and without it the service is not moved back")
    func lostUndrain() throws {
        var stage = try Stage.proving(timeout: .seconds(2))
        stage.losesRequests = true
        for _ in 1...3 { stage.fail(on: 2) }
        stage.expect(.undrain(peer1), at: 1)
        stage.expect(.undrain(peer1), at: 10.9)
        stage.expect(.end(.failed, stillDrained: [peer1]), at: 11)
    }

    @Test("a drain that somebody else has lifted is reported, and not lifted again")
    func liftedDrain() throws {
        var stage = try Stage.proving()
        stage.change(1) { $0.isDrained = false }
        stage.move.interrupt()
        stage.expect(.finish(MoveOutcome(ending: .interrupted, undrainedByOthers: [peer1])), at: 1)
    }

    private enum Event {
        case request(Query)
        case acceptance
        case report(isDrained: Bool)
    }

    @Test("requests, replies and views together tell what has become of a drain")
    func tracking() throws {
        let view = try servingView()
        let drained: [Event] = [.request(.drain), .acceptance]
        let rows: [([Event], expected: String)] = [
            ([.report(isDrained: false)], ""),
            ([.request(.stay(on: peer1)), .acceptance], ""),
            ([.request(.undrain), .acceptance], ""),
            ([.request(.drain)], "drained"),
            ([.request(.drain), .report(isDrained: false)], ""),
            (drained + [.report(isDrained: false)], "lifted by others"),
            (drained + [.request(.drain), .report(isDrained: false)], "lifted by others"),
            (drained + [.request(.stay(on: peer1)), .acceptance], "drained"),
            (drained + [.request(.undrain)], "drained"),
            (drained + [.request(.undrain), .acceptance], "lifted"),
            (drained + [.request(.undrain), .report(isDrained: false)], "lifted"),
            (drained + [.request(.undrain), .report(isDrained: true), .acceptance], "lifted"),
        ]
        for (events, expected) in rows {
            var drains = DrainTracker(of: [peer1], alreadyDrained: [])
            for event in events {
                switch event {
                case .request(let query): drains.recordRequest(query, to: peer1)
                case .acceptance: drains.recordAcceptance(by: peer1)
                case .report(let isDrained):
                    drains.record(view.withModifiedReports { $0.isDrained = isDrained })
                }
            }
            let found: [String] =
                drains.stillDrained.map { _ in "drained" }
                + drains.liftedByMove.map { _ in "lifted" }
                + drains.liftedByOthers.map { _ in "lifted by others" }
            #expect(found.joined() == expected, "\(events)")
        }
    }

    @Test("an old pause of a peer that answers late does not stop a move")
    func oldPause() throws {
        // The first view has neither a leader nor a reply from peer 1.
        var firstView = try servingView { $0.loseLeader() }
        firstView.peers[0].status = .unreachable(.noAnswer)
        var pauses = PauseTracker()
        pauses.record(firstView)
        pauses.record(try servingView { $0[0].isPaused = true })
        #expect(pauses.pausedPeer == nil)
    }
}
