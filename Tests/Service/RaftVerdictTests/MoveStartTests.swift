import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move of the service begins only if it can succeed, and makes sure of its requests")
struct MoveStartTests {
    private typealias Goal = ServiceMove.Goal
    private let refusal = ControlReply(isAccepted: false, leader: nil, term: .zero)

    /// Returns a move whose successors' standbys are warming up.
    private func warming(_ goal: Goal = .drainOfPeer1, timeout: Duration? = nil) throws -> Stage {
        var stage = try Stage.unstarted(goal, timeout: timeout)
        for id: UInt64 in [2, 3] { stage.change(id) { $0.warmUp() } }
        return stage
    }

    @Test("a drain waits for a silent machine until its timeout, and a visit only for 2 s")
    func silentPeer() throws {
        let rows: [(goal: Goal, silent: NodeID, limit: Double)] = [
            (.drainOfPeer1, peer1, 4), (.drainToPeer2, peer1, 4), (.drainToPeer2, peer2, 4),
            (.visitOfPeer2, peer2, 2),
        ]
        for row in rows {
            var stage = try warming(row.goal)
            stage.expect(.wait, at: 10)
            stage.silence(Int(row.silent.number))
            stage.expect(.wait, at: 10 + row.limit - 0.1)
            stage.expect(.end(.unreachable([row.silent])), at: 10 + row.limit)
        }
    }

    @Test("a visit counts the time for which its machine was silent before the move")
    func earlierSilence() throws {
        var view = try servingView()
        view.peers[1].status = .unreachable(.noAnswer)
        var move = ServiceMove(
            .visitOfPeer2, .init(handOver: .seconds(4), isExplicit: false),
            targetSilentSince: instant(8_500), at: instant(10_000))
        let actions = [10_400, 10_500].map { move.step(view, at: instant($0)) }
        #expect(actions == [.wait, .finish(MoveOutcome(ending: .unreachable([peer2])))])
    }

    @Test("a drain waits 30 s for a standby, and a visit 5 min, unless there is a --timeout")
    func warmUpLimit() throws {
        let rows: [(goal: Goal, timeout: Duration?, limit: Double, warming: [NodeID])] = [
            (.drainOfPeer1, nil, 30, [peer2, peer3]),
            (.drainOfPeer1, .seconds(7), 7, [peer2, peer3]), (.drainToPeer2, nil, 30, [peer2]),
            (.visitOfPeer2, nil, 300, [peer2]), (.visitOfPeer2, .seconds(7), 7, [peer2]),
        ]
        for row in rows {
            var stage = try warming(row.goal, timeout: row.timeout)
            stage.expect(.wait, at: row.limit - 0.1)
            stage.expect(.end(.blocked(Finding(.standbysWarming, row.warming))), at: row.limit)
        }
    }

    @Test("a move begins once a state machine has warmed up, and ignores failures until then")
    func warmStateMachine() throws {
        var stage = try Stage.unstarted(.visitOfPeer2)
        stage.change(2) { $0.stateMachineFault = .warming }
        stage.expect(.wait, at: 5)
        stage.fail(on: 2)
        stage.change(2) { $0.stateMachineFault = nil }
        stage.expect(.transfer(from: peer1, to: peer2), at: 6)
    }

    @Test("a drain is refused at once, unless the reply of an able successor may have been lost")
    func blocked() throws {
        var stage = try Stage.unstarted()
        stage.change(2) { $0.command?.reportedHealth?.blocker = .check }
        var incomplete = stage
        stage.change(3) { $0.command?.reportedHealth?.blocker = .check }
        stage.expect(.end(.blocked(Finding(.checkFails, [peer2, peer3]))), at: 0)

        incomplete.silence(3)
        incomplete.expect(.wait, at: 1.9)
        incomplete.expect(.end(.blocked(Finding(.checkFails, [peer2]))), at: 2)
    }

    @Test("a drain waits 2 s for an agreed leader, and then goes ahead without one")
    func missingLeader() throws {
        var stage = try warming()
        stage.expect(.wait, at: 10)
        stage.loseLeader()
        stage.expect(.wait, at: 11.9)
        stage.expect(.drain(peer1), at: 12)
        #expect(stage.move.origin == peer1, "peer 1 still holds the lease")
    }

    @Test("only drain --all is refused because the other peers cannot reach each other")
    func cutPath() throws {
        let all = Question(finding: Goal.vacate([peer1]).blocker)
        try all.gives("pathCut 2,3 as fault") { $0[1].silentMembers = [peer3] }
        try all.gives("checkFails 2,3") { $0.changeFollowers { $0.command?.failing = .check } }
        let one = Question(finding: Goal.drainOfPeer1.blocker)
        try one.gives("") { $0[1].silentMembers = [peer3] }
    }

    @Test("a machine is not tried if it is known that the service cannot start there now")
    func visitBlockers() throws {
        let blocker = Question(finding: Goal.visitOfPeer2.blocker)
        try blocker.gives("")
        try blocker.gives("") { $0[1].crash() }
        try blocker.gives("drained 2") { $0[1].isDrained = true }
        try blocker.gives("stateMachineWarming 2") { $0[1].stateMachineFault = .blocked }
        try blocker.gives("commandMissing 2") { $0[1].command = nil }
        try blocker.gives("") { $0.changeAll { $0.command = nil } }
        try blocker.gives("standbysWarming 2") { $0[1].warmUp() }
        try blocker.gives("cannotStart 2: it exits") { $0[1].warmUp(failingWith: "it exits") }
        try blocker.gives("cannotStart 2: no user") { $0[1].loseProgram() }
        try blocker.gives("networkUnfit 2") { $0[1].command?.isUnfit = true }
        try blocker.gives("stillStopping 2") { $0[1].getStuck() }
        try blocker.gives("checkFails 2") { $0[1].command?.failing = .check }
        try Question(finding: Goal.visit(peer1).blocker).gives("") { $0[0].isDrained = true }
    }

    @Test("the service can return only to a leader that it leaves, and on which it works")
    func origin() throws {
        func origin(of goal: Goal) -> Question {
            Question(text: { view in
                let stage = try Stage(goal) { $0.view = view }
                return stage.move.origin?.description
            })
        }
        let drain = origin(of: .drainOfPeer1)
        try drain.gives("1")
        try drain.gives("1") { $0.changeAll { $0.command = nil } }
        try drain.gives("") { $0[0].command = nil }
        try drain.gives("") { $0[0].crash() }
        try drain.gives("1") {
            $0[0].command?.state = .starting
            $0[0].command?.reportedHealth = ServiceHealth()
            $0[0].command?.reportedHealth?.isProven = true
        }
        try origin(of: .drain([peer2])).gives("")
    }

    @Test("a signal ends the wait for a standby, a reply or a successor, and lifts the drain")
    func signal() throws {
        var waiting = try warming()
        waiting.move.interrupt()
        waiting.expect(.end(.interrupted), at: 0)

        for isRequestLost in [false, true] {
            var stage = try Stage.unstarted()
            stage.losesRequests = isRequestLost
            stage.expect(.drain(peer1), at: 0)
            stage.expect(isRequestLost ? .drain(peer1) : .wait, at: 1)
            stage.losesRequests = false
            stage.move.interrupt()
            stage.expect(.undrain(peer1), at: 2)
            stage.expect(.end(.interrupted, undrained: [peer1]), at: 2)
        }
    }

    @Test("if one of two peers refuses its drain, only the other is undrained")
    func refusedDrain() throws {
        var stage = try Stage.unstarted(.drain([peer1, peer2]))
        stage.expect(.drain(peer1), at: 0)
        stage.refusal = refusal
        stage.expect(.drain(peer2), at: 0)
        stage.refusal = nil
        stage.expect(.undrain(peer1), at: 0)
        stage.expect(.end(.refused(by: peer2, refusal), undrained: [peer1]), at: 0)
    }

    @Test("a drain is repeated until the timeout, and is lifted if it may have arrived")
    func lostDrain() throws {
        var stage = try Stage.unstarted()
        stage.losesRequests = true
        stage.expect(.drain(peer1), at: 0)
        stage.expect(.drain(peer1), at: 3.9)
        var silent = stage
        stage.expect(.end(.refused(by: peer1, nil)), at: 4)

        silent.silence(1)
        silent.expect(.undrain(peer1), at: 4)
        silent.expect(.undrain(peer1), at: 13.9)
        silent.expect(.end(.refused(by: peer1, nil), stillDrained: [peer1]), at: 14)
    }

    @Test("a view makes up for a lost reply, and the next peer is asked however late that is")
    func lostReply() throws {
        var stage = try Stage.unstarted(.drain([peer1, peer2]))
        stage.losesReplies = true
        stage.expect(.drain(peer1), at: 0)
        stage.expect(.drain(peer2), at: 10)
        stage.expect(.wait, at: 10)
    }

    @Test("a refused transfer is repeated for 3 s, to whichever peer leads")
    func refusedTransfer() throws {
        var stage = try Stage.unstarted(.visitOfPeer2)
        stage.refusal = refusal
        stage.expect(.transfer(from: peer1, to: peer2), at: 0)
        var leaderless = stage
        stage.start(on: 3)
        stage.expect(.transfer(from: peer3, to: peer2), at: 2.9)
        stage.expect(.end(.refused(by: peer3, refusal)), at: 3)

        leaderless.loseLeader()
        leaderless.expect(.wait, at: 2.9)
        leaderless.expect(.wait, at: 3)
        leaderless.start(on: 1)
        leaderless.prove(on: 1)
        leaderless.expect(.end(.timedOut, restoredOn: peer1), at: 4)
    }

    @Test("a transfer that was not accepted is over once its target leads or has failed")
    func unconfirmedTransfer() throws {
        var stage = try Stage.unstarted(.drainToPeer2)
        stage.refusal = refusal
        stage.expect(.transfer(from: peer1, to: peer2), at: 0)
        stage.refusal = nil
        var failed = stage
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.expect(.drain(peer1), at: 1)

        failed.fail(on: 2)
        failed.expect(.end(.failed, restoredOn: peer1), at: 1)
    }

    @Test("the old leader has until the timeout to hand over, and by default longer while it stops")
    func handOverLimit() throws {
        let timedOut = ServiceMove.Action.end(.timedOut, restoredOn: peer1)
        let rows: [(Goal, Duration?, CommandReport.State, limit: Double, ServiceMove.Action)] = [
            (.drainOfPeer1, nil, .running, 4, .end(.notHandedOver)),
            (.drainOfPeer1, nil, .stopping, 7, .end(.notHandedOver)),
            (.drainOfPeer1, .seconds(4), .stopping, 4, .end(.notHandedOver)),
            (.drainToPeer2, nil, .running, 4, timedOut),
        ]
        for (goal, timeout, state, limit, last) in rows {
            var stage = try Stage(goal, timeout: timeout)
            stage.expect(.wait, at: 10)
            stage.change(1) {
                $0.command?.state = state
                $0.command?.timeInState = .seconds(3)
            }
            stage.expect(.wait, at: 13)
            stage.expect(.wait, at: 10 + limit - 0.1)
            stage.expect(last, at: 10 + limit)
        }
    }

    @Test("a drain is undone if the service has failed everywhere before a successor was seen")
    func unseenSuccessors() throws {
        var stage = try Stage()
        stage.fail(on: 2)
        stage.fail(on: 3)
        stage.expect(.undrain(peer1), at: 1)
        stage.expect(.end(.failed, undrained: [peer1], restoredOn: peer1), at: 1)
    }
}
