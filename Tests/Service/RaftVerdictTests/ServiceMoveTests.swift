import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move of the service ends well or says so")
struct ServiceMoveTests {
    @Test("a drain succeeds if one successor fails and another works")
    func secondSuccessorWorks() throws {
        var stage = try Stage()
        stage.failOnFirstSuccessor()
        #expect(stage.outcome == nil)
        stage.prove(on: 3)
        stage.run(for: 1)
        #expect(stage.outcome?.ending == .proven)
        #expect(stage.requests == [.drain])
    }

    @Test(
        "a drain is undone when every successor has failed, or one has failed three times",
        arguments: [([2, 3], true), ([2, 2, 2], true), ([2, 2], false)] as [([UInt64], Bool)])
    func failureLimits(failures: [UInt64], isUndone: Bool) throws {
        var stage = try Stage()
        stage.start(on: 2)
        for id in failures { stage.fail(on: id) }
        stage.run(for: 1)
        #expect(stage.isDrained == !isUndone)
        #expect(stage.hasAskedForReturn == isUndone)
    }

    @Test(
        "the run at the default deadline gets its whole start period, and its failure undoes the drain"
    )
    func overtime() throws {
        var stage = try Stage(peers: 5)
        stage.start(on: 2)
        stage.run(for: 45)
        #expect(stage.outcome == nil)
        stage.failOnFirstSuccessor()
        #expect(stage.hasAskedForReturn)
        stage.start(on: 1)
        stage.prove(on: 1)
        stage.run(for: 1)
        #expect(
            stage.outcome
                == MoveOutcome(ending: .failed, undrained: [NodeID(1)], restoredOn: NodeID(1)))
    }

    @Test(
        "a short --timeout lifts the drain only after a failure, and stops no starting run",
        arguments: [false, true])
    func shortTimeout(hasFailed: Bool) throws {
        var stage = try Stage(timeout: .seconds(2))
        stage.start(on: 2)
        if hasFailed { stage.failOnFirstSuccessor() }
        stage.run(for: 10)
        #expect(stage.outcome?.ending == (hasFailed ? .timedOut : .starting))
        #expect(stage.isDrained == !hasFailed)
        #expect(!stage.hasAskedForReturn)
    }

    @Test(
        "a signal lifts the drain, and moves the service back only after a failed run",
        arguments: [false, true])
    func signal(hasFailed: Bool) throws {
        var stage = try Stage()
        stage.start(on: 2)
        if hasFailed { stage.failOnFirstSuccessor() }
        stage.move.interrupt()
        stage.run(for: 1)
        #expect(!stage.isDrained)
        #expect(stage.hasAskedForReturn == hasFailed)
    }

    @Test("the service is not moved back to a machine on which it did not work")
    func brokenOrigin() throws {
        var stage = try Stage { $0.start(on: 1) }
        stage.fail(on: 3)
        stage.failOnFirstSuccessor()
        #expect(stage.requests == [.drain, .undrain])
    }

    @Test("a failure counts although its peer has exited, if the next leader knows of it")
    func failureOfExitedPeer() throws {
        var stage = try Stage()
        stage.start(on: 2)
        stage.change(2) {
            $0.command?.reportedHealth?.recentlyFailedPeers = [NodeID(2), NodeID(3)]
        }
        stage.run(for: 1)
        #expect(stage.hasAskedForReturn)
    }

    @Test("a drain gives up on an untried successor only after 2 s of silence")
    func silentSuccessor() throws {
        var stage = try Stage()
        stage.start(on: 2)
        stage.fail(on: 2)
        stage.view.peers[2].status = .unreachable(.noAnswer)
        stage.run(for: 1)
        #expect(stage.isDrained)
        stage.run(for: 2)
        #expect(!stage.isDrained)
    }

    @Test("a drain goes on although its reply was lost, and its election is slow")
    func lostReplies() throws {
        var stage = try Stage { $0.losesReplies = true }
        stage.change(1) { $0.role = .follower }
        stage.run(for: 6)
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.run(for: 1)
        #expect(stage.outcome?.ending == .proven)
    }

    @Test("a run whose check is failing when the time runs out does not count as starting")
    func failingAtTimeout() throws {
        var stage = try Stage(timeout: .seconds(2))
        stage.start(on: 2)
        stage.change(2) { $0.command?.state = .failingCheck }
        stage.run(for: 6)
        #expect(stage.hasAskedForReturn)
    }

    @Test("the return does not stop an untried run for a standby that is still warming up")
    func warmingOrigin() throws {
        var stage = try Stage(.visit(NodeID(2)))
        stage.change(1) { $0.command?.reportedHealth?.readiness = .warming }
        stage.failOnFirstSuccessor()
        #expect(!stage.hasAskedForReturn)
        stage.change(1) { $0.command?.reportedHealth?.readiness = .ready }
        stage.run(for: 1)
        #expect(stage.hasAskedForReturn)
    }

    @Test("a visit holds off preemption, returns at the first failure, and never drains")
    func visit() throws {
        var stage = try Stage(.visit(NodeID(2)))
        stage.start(on: 2)
        stage.run(for: 10)
        #expect(stage.requests.count { $0 == .stay(on: NodeID(2)) } > 3)
        stage.failOnFirstSuccessor()
        #expect(Set(stage.requests) == [.transfer(to: NodeID(2)), .transfer(to: NodeID(1))])
    }

    @Test("a successor that is first seen after the time for the election still counts")
    func lateSuccessor() throws {
        var stage = try Stage()
        stage.run(for: 1)
        stage.now = stage.now + .seconds(10)
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.run(for: 1)
        #expect(stage.outcome?.ending == .proven)
    }

    private let drainToPeer2 = ServiceMove.Goal.drainTo(NodeID(2), from: NodeID(1))

    @Test("with --to, the old leader is drained once the service is proven on that machine")
    func target() throws {
        var stage = try Stage(drainToPeer2)
        stage.start(on: 2)
        stage.run(for: 5)
        #expect(stage.requests.first == .transfer(to: NodeID(2)))
        #expect(!stage.isDrained)
        stage.prove(on: 2)
        stage.run(for: 1)
        #expect(stage.outcome == MoveOutcome(ending: .proven))
        #expect(stage.isDrained)
    }

    @Test(
        "with --to, the first failure or the loss of that machine brings the service back at once",
        arguments: [MoveOutcome.Ending.failed, .displaced])
    func failedTarget(ending: MoveOutcome.Ending) throws {
        var stage = try Stage(drainToPeer2, peers: 5)
        stage.start(on: 2)
        stage.run(for: 1)
        if ending == .failed { stage.fail(on: 2) }
        stage.start(on: 3)
        stage.run(for: 0.2)
        #expect(stage.hasAskedForReturn && !stage.isDrained)
        stage.start(on: 1)
        stage.prove(on: 1)
        stage.run(for: 1)
        #expect(stage.outcome == MoveOutcome(ending: ending, restoredOn: NodeID(1)))
    }

    @Test("with --to, a drained machine is refused, but an earlier failure is not")
    func refusedTarget() throws {
        let drained = try Stage(drainToPeer2) { $0.change(2) { $0.isDrained = true } }
        #expect(drained.outcome?.ending == .blocked(Finding(.drained, [NodeID(2)])))
        #expect(drained.requests == [])
        let failed = try Stage(drainToPeer2) {
            $0.change(2) { $0.command?.reportedHealth?.failure = .init(.run) }
        }
        #expect(failed.requests == [.transfer(to: NodeID(2))])
    }

    /// Returns a drain that has been watching the service on peer 2 for 5 of its 10 s.
    private func monitoredDrain(hasTarget: Bool = false) throws -> Stage {
        var stage = try Stage(
            hasTarget ? drainToPeer2 : .drain([NodeID(1)]), timeout: .seconds(2),
            monitor: .seconds(10))
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.run(for: 5)
        #expect(stage.outcome == nil && stage.isDrained)
        return stage
    }

    @Test("--monitor holds off preemption, and succeeds after its time", arguments: [false, true])
    func monitoring(hasTarget: Bool) throws {
        var stage = try monitoredDrain(hasTarget: hasTarget)
        stage.run(for: 4)
        #expect(stage.outcome == nil)
        stage.run(for: 2)
        #expect(stage.outcome?.ending == .proven)
        #expect(stage.requests.count { $0 == .stay(on: NodeID(2)) } > 4)
    }

    @Test(
        "a failed run or a new leader during --monitor undoes the drain", arguments: [false, true],
        [false, true])
    func failureWhileMonitoring(hasTarget: Bool, hasFailed: Bool) throws {
        var stage = try monitoredDrain(hasTarget: hasTarget)
        if hasFailed { stage.fail(on: 2) }
        stage.start(on: hasFailed ? 2 : 3)
        stage.run(for: 1)
        #expect(stage.hasAskedForReturn && !stage.isDrained)
    }

    @Test(
        "a check that is failing at the end of --monitor has to pass or end the run",
        arguments: [false, true])
    func undecidedCheck(recovers: Bool) throws {
        var stage = try monitoredDrain()
        stage.change(2) { $0.command?.state = .failingCheck }
        stage.run(for: 60, pollingEvery: .seconds(4))
        #expect(stage.outcome == nil && stage.isDrained)
        if recovers { stage.change(2) { $0.command?.state = .running } } else { stage.fail(on: 2) }
        stage.run(for: 1)
        #expect(stage.isDrained == recovers)
        #expect((stage.outcome?.ending == .proven) == recovers)
    }

    @Test("if the watched machine is lost and only the drained one could lead, the drain is lifted")
    func noLeaderWhileMonitoring() throws {
        var stage = try Stage(drainToPeer2, monitor: .seconds(600))
        stage.start(on: 2)
        stage.prove(on: 2)
        stage.run(for: 1)
        stage.view.peers[1].status = .unreachable(.noAnswer)
        stage.run(for: 3)
        #expect(stage.isDrained)
        stage.run(for: 3)
        #expect(!stage.isDrained)
    }

    @Test(
        "after the loss of the watched machine, the service returns even if a third has proven it")
    func provenElsewhere() throws {
        var stage = try monitoredDrain(hasTarget: true)
        stage.view.peers[1].status = .unreachable(.noAnswer)
        stage.requests = []
        stage.run(for: 2.5)
        stage.start(on: 3)
        stage.prove(on: 3)
        stage.run(for: 1)
        #expect(stage.outcome == nil)
        #expect(Set(stage.requests) == [.undrain, .transfer(to: NodeID(1))])
    }

    @Test("a signal during --monitor lifts the drain, and leaves the service where it works")
    func signalWhileMonitoring() throws {
        var stage = try monitoredDrain(hasTarget: true)
        stage.move.interrupt()
        stage.run(for: 1)
        #expect(stage.outcome == MoveOutcome(ending: .interrupted, undrained: [NodeID(1)]))
    }

    @Test("with --monitor, a service that is still starting at the timeout is no success")
    func monitoringNeedsProof() throws {
        var stage = try Stage(timeout: .seconds(2), monitor: .seconds(10))
        stage.start(on: 2)
        stage.run(for: 10)
        #expect(stage.outcome?.ending == .timedOut && !stage.isDrained)
    }

    @Test(
        "a drain whose time runs out undoes itself if the address has moved, but nothing has passed"
    )
    func uncheckedAddress() throws {
        var stage = try Stage(timeout: .seconds(5)) {
            $0.view = $0.view.withModifiedReports { $0.command?.isAddressOnly = true }
        }
        stage.start(on: 2)
        stage.run(for: 10)
        #expect(!stage.isDrained && stage.hasAskedForReturn)
    }

    @Test("a move warns once if it has killed the service, but not about an earlier kill")
    func killedService() throws {
        var stage = try Stage {
            $0.narrator = MoveNarrator()
            $0.change(3) { $0.command?.killedTerm = Term(3) }
        }
        stage.change(1) { $0.command?.killedTerm = Term(4) }
        stage.start(on: 2)
        stage.run(for: 1)
        verify(
            stage.narration,
            are: """
                asking peer 1 to hand over
                warning: the service on peer 1 did not stop in time, and was killed: if it needs \
                longer, raise --grace
                the service is starting on peer 2
                """)
    }

    @Test("each step of a move, and each failed run, is told once")
    func narration() throws {
        var stage = try Stage { $0.narrator = MoveNarrator() }
        stage.change(1) { $0.command?.state = .stopping }
        stage.run(for: 1)
        stage.start(on: 2)
        stage.run(for: 1)
        stage.change(2) { $0.command?.isUnchecked = false }
        stage.run(for: 1)
        stage.change(2) { $0.command?.failedCheck = true }
        stage.failOnFirstSuccessor()
        stage.change(3) { $0.command?.lastStatus = 3 }
        stage.fail(on: 3)
        stage.run(for: 1)
        verify(
            stage.narration,
            are: """
                asking peer 1 to hand over
                the service is stopping on peer 1
                the service is starting on peer 2
                the service runs on peer 2; waiting to see that it stays up
                the service on peer 2 failed its check
                the service is starting on peer 3
                the service on peer 3 exited with status 3
                moving the service back to peer 1
                """)
    }
}
