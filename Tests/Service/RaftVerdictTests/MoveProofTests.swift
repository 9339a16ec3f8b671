import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move of the service waits for a proof, but not forever")
struct MoveProofTests {
    @Test("when the time runs out, a drain stays only if the service is on its way up")
    func timeout() throws {
        let base = try Stage.proving(timeout: .seconds(2))
        func expect(
            staysDrained: Bool, location: SourceLocation = #_sourceLocation,
            after change: (inout Stage) -> Void
        ) {
            var stage = base
            change(&stage)
            stage.expect(.wait, at: 3.9, location: location)
            let last: ServiceMove.Action = staysDrained ? .end(.starting) : .undrain(peer1)
            stage.expect(last, at: 4, location: location)
        }
        for state in CommandReport.State.allCases {
            expect(staysDrained: [.idle, .starting, .running].contains(state)) {
                $0.change(2) { $0.command?.state = state }
            }
        }
        expect(staysDrained: false) { $0.change(2) { $0.command?.reason = "an old process" } }
        expect(staysDrained: false) {
            $0.change(2) { $0.command?.reportedHealth?.blocker = .check }
        }
        expect(staysDrained: false) { $0.change(2) { $0.command = nil } }
        expect(staysDrained: false) { $0.start(on: 1) }
        expect(staysDrained: true) { $0.start(on: 3) }
    }

    @Test("a leader that is missing when the time runs out gets 2 s to reappear")
    func missingLeader() throws {
        var stage = try Stage.proving(timeout: .seconds(2))
        // A run that has passed its check may finish its trial until second 7.
        stage.change(2) { $0.command?.isUnchecked = false }
        stage.expect(.wait, at: 6)
        stage.loseLeader()
        stage.expect(.wait, at: 7.9)
        stage.expect(.undrain(peer1), at: 8)
    }

    @Test("the first failure on a chosen machine counts, even if the next run is proven already")
    func failureBeforeProof() throws {
        var stage = try Stage.proving(.drainToPeer2)
        stage.fail(on: 2)
        stage.prove(on: 2)
        stage.expect(.transfer(from: peer2, to: peer1), at: 1)
    }

    @Test("a failure after the deadline undoes a drain, although other successors are left")
    func lateFailure() throws {
        var early = try Stage.proving(peers: 5)
        early.fail(on: 2)
        var late = early
        early.expect(.wait, at: 31.9)
        early.expect(.wait, at: 40)
        late.expect(.undrain(peer1), at: 32)
    }

    @Test("a proof or a failure on the drained machine decides nothing")
    func drainedLeader() throws {
        var stage = try Stage.proving(monitor: .seconds(10))
        stage.start(on: 1)
        for _ in 1...3 { stage.fail(on: 1) }
        stage.expect(.wait, at: 2)
        stage.prove(on: 1)
        stage.expect(.wait, at: 4)
    }

    @Test("a machine on trial is asked every 2 s to keep the service, unless it is silent")
    func stayRequests() throws {
        for goal: ServiceMove.Goal in [.drainOfPeer1, .drainToPeer2, .visitOfPeer2] {
            var stage = try Stage.proving(goal, monitor: goal.target == nil ? .seconds(10) : nil)
            stage.expect(.wait, at: 1.9)
            stage.expect(.stay(on: peer2), at: 2)
            stage.expect(.wait, at: 3.9)
            stage.silence(2)
            stage.expect(.wait, at: 4)
        }
        var plain = try Stage.proving()
        plain.expect(.wait, at: 2)
    }

    @Test("with --to, a failure, a signal or a new leader right after the proof lifts the drain")
    func afterProof() throws {
        var proven = try Stage.proving(.drainToPeer2)
        proven.prove(on: 2)
        var unconfirmed = proven
        proven.expect(.drain(peer1), at: 1)
        proven.start(on: 3)
        proven.expect(.undrain(peer1), at: 1)

        unconfirmed.losesRequests = true
        unconfirmed.expect(.drain(peer1), at: 1)
        var interrupted = unconfirmed
        interrupted.move.interrupt()
        interrupted.expect(.undrain(peer1), at: 2)
        unconfirmed.fail(on: 2)
        unconfirmed.expect(.undrain(peer1), at: 2)
    }

    @Test("--monitor counts from the proof, and ignores the failures before it")
    func monitoringAfterFailure() throws {
        var stage = try Stage.proving(monitor: .seconds(10))
        stage.fail(on: 2)
        stage.start(on: 3)
        stage.prove(on: 3)
        stage.expect(.stay(on: peer3), at: 5)
        stage.expect(.stay(on: peer3), at: 14.9)
        var failed = stage
        stage.expect(.end(.proven), at: 15)

        failed.fail(on: 3)
        failed.expect(.undrain(peer1), at: 15)
    }

    @Test("after --monitor, only a check or a stop that the guard will decide may take any time")
    func endOfMonitoring() throws {
        let rows: [(CommandReport.State, ServiceHealth.Blocker?, isPaused: Bool, waits: Bool)] = [
            (.failingCheck, nil, false, true), (.stopping, nil, false, true),
            (.failingCheck, nil, true, false), (.stopping, .stuck, false, false),
            (.backingOff, nil, false, false),
        ]
        for (state, blocker, isPaused, waits) in rows {
            var stage = try Stage(.drain([peer3]), timeout: .seconds(2), monitor: .seconds(10)) {
                $0.change(1) { $0.isPaused = isPaused }
            }
            stage.expect(.stay(on: peer1), at: 1)
            stage.change(1) {
                $0.command?.state = state
                $0.command?.reportedHealth?.blocker = blocker
            }
            stage.expect(.stay(on: peer1), at: 13)
            stage.expect(waits ? .stay(on: peer1) : .undrain(peer3), at: 15)
        }
    }

    @Test("a drain exits with 0 only if the service works or starts, and the drain still holds")
    func success() {
        let endings: [MoveOutcome.Ending] = [
            .proven, .starting, .notHandedOver, .failed, .displaced, .timedOut, .interrupted,
        ]
        #expect(endings.filter { MoveOutcome(ending: $0).isSuccess } == [.proven, .starting])
    }
}
