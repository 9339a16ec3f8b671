import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Leadership moves to a peer on which the service works")
struct FitnessTests {
    /// Returns a peer that manages only a floating address, and runs the health check even as a
    /// follower.
    private func peerWithMachineCheck(_ peers: [ClusterFile.Peer] = Rig.peers(1, 1, 1)) -> Rig {
        let plan = GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true)
        var command = CommandSettings(name: "10.0.1.99", exitPolicy: .restart, plan: plan)
        command.checkScope = .all
        var rig = Rig(Rig.settings(peers: peers), command: command)
        rig.prepareWork()
        return rig
    }

    /// Returns a leader that holds the floating address, and whose followers report this fitness.
    private func addressHolder(followers fitness: [UInt64: Fitness]) -> Rig {
        var rig = peerWithMachineCheck()
        rig.fitness = fitness
        rig.take(.guardReport(.checked(.passing)))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 0)))
        return rig
    }

    private func failure(_ count: UInt32) -> ServiceInput {
        .guardReport(.checked(.failing(inARow: count, .ended(.status(7)))))
    }

    /// Returns the peers to which the last step sent a TimeoutNow.
    private func timeoutNowTargets(of rig: Rig) -> [UInt64] {
        rig.sent.filter { if case .timeoutNow = $0.message { true } else { false } }.map(\.to)
    }

    @Test(
        "with --check-on all, every peer except a witness runs the health check"
    )
    func machineCheckOrder() {
        #expect(peerWithMachineCheck(Rig.peers(0, 1, 1)).orders == [])
        var rig = peerWithMachineCheck()
        rig.take([.guardGone, .guardReport(.ready)])
        #expect(rig.orders == [.checkMachine(true), .checkMachine(true)])
    }

    @Test(
        "a follower is reported as failing from its first failed health check until the check passes"
    )
    func failingFollower() {
        var rig = peerWithMachineCheck()
        for count in UInt32(1)...9 {
            rig.take(failure(count))
            #expect(rig.state()?.command?.failing == .check)
        }
        #expect(rig.messages(of: "commandUnhealthy").count == 3)
        rig.take(.guardReport(.checked(.passing)))
        #expect(rig.server.peer.fitness == Fitness(.ready))
    }

    @Test(
        "after three failed health checks, the leader releases the address and hands over to a healthy follower"
    )
    func handOverAfterThreeFailures() {
        var rig = addressHolder(followers: [2: .unableToRunService(.check), 3: Fitness(.ready)])
        rig.take([failure(1), failure(2)])
        #expect(rig.state()?.command?.state == .failingCheck)
        rig.take(failure(3))
        #expect(timeoutNowTargets(of: rig) == [])
        rig.take(.commandEnded())
        #expect(timeoutNowTargets(of: rig) == [3])
    }

    @Test(
        "a leader whose health check fails keeps the floating address until a follower's check passes"
    )
    func noHealthyFollower() {
        var rig = addressHolder(followers: [2: .unableToRunService(.check), 3: Fitness(.warming)])
        rig.take(failure(3))
        rig.leadOn(for: .seconds(2))
        #expect(rig.state()?.command?.state == .failingCheck)
        rig.fitness[2] = Fitness(.ready)
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.state()?.command?.state == .stopping)
    }

    @Test(
        "a leader refuses to transfer leadership to a peer whose health check fails",
        arguments: [nil, NodeID(2)])
    func transferToFailingPeer(target: NodeID?) {
        var rig = addressHolder(followers: [
            2: .unableToRunService(.check), 3: .unableToRunService(.check),
        ])
        #expect(
            rig.ask(.transfer(to: target))
                == .transfer(
                    ControlReply(
                        isAccepted: false, leader: NodeID(1), term: Term(5),
                        reason: "the check fails on peer 2")))
    }

    @Test(
        "a leader that lacks the service's program hands over only if a follower has the program",
        arguments: [true, false])
    func missingProgram(hasIt: Bool) {
        var rig = Rig.withService(.restart)
        let lacking = Fitness(failure: .init(.start))
        rig.fitness = [2: lacking, 3: hasIt ? Fitness() : lacking]
        rig.lead()
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(timeoutNowTargets(of: rig) == (hasIt ? [3] : []))
    }

    @Test(
        "a resigning leader waits for a healthy follower to respond instead of handing over to a failing one"
    )
    func resignSoonAfterElection() {
        var rig = Rig.withService(.resign)
        rig.fitness[2] = Fitness(failure: .init(.run, in: Term(4)))
        rig.prepareWork()
        rig.heartbeat(from: 2, term: 4)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)), from: 2)
        rig.replyAsPeers([2])
        rig.leadOn(for: .milliseconds(120), [2])
        rig.take(.commandEnded(1, .itself))
        var successors = timeoutNowTargets(of: rig)
        rig.run(for: .milliseconds(120)) { rig in
            rig.replyAsPeers()
            successors += timeoutNowTargets(of: rig)
        }
        #expect(successors.first == 3)
    }

    @Test("a peer reports a crash of its service until the restarted service has run for 5 s")
    func failureClearsAfterFiveSeconds() {
        var rig = Rig.running()
        rig.take(.commandEnded(1, .itself))
        rig.leadOn(for: .milliseconds(300))
        rig.take(.guardReport(.started(Term(5), process: 813)))
        rig.leadOn(for: .seconds(4))
        #expect(rig.server.peer.fitness.failure == .init(.run, in: Term(5)))
        rig.leadOn(for: .seconds(2))
        #expect(rig.server.peer.fitness.failure == nil)
    }

    /// Returns a leader whose service has a health check, and whose follower 3 reports this
    /// fitness.
    private func checkedLeader(
        priorityOfPeer3: Int = 1, fitnessOfPeer3 fitness: Fitness = Fitness()
    ) -> Rig {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(
            Rig.settings(peers: Rig.peers(1, 1, priorityOfPeer3)),
            command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.fitness[3] = fitness
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    @Test(
        "the leader's health check keeps its full grace period if the service has failed on a follower",
        arguments: [
            (Fitness.ServiceFailure(.run, in: Term(4)), 1, true),
            (.init(.start, in: Term(4)), 1, true),
            (.init(.start, in: Term(4)), 0, false), (.init(.start), 1, false),
            (.init(.network), 1, false),
        ])
    func gracePeriodWithFailingFollower(
        failure: Fitness.ServiceFailure, priority: Int, isKept: Bool
    ) {
        let rig = checkedLeader(
            priorityOfPeer3: priority, fitnessOfPeer3: Fitness(failure: failure))
        #expect(rig.orders.contains(.keepFullGracePeriod(true)) == isKept)
    }

    @Test(
        "after the service has failed, its next run gets the health check's full grace period"
    )
    func gracePeriodAfterOwnFailure() {
        var rig = checkedLeader()
        #expect(!rig.orders.contains(.keepFullGracePeriod(true)))
        rig.take(.commandEnded(143, .check))
        rig.take([.guardGone, .guardReport(.ready)])
        #expect(
            rig.orders.count { $0 == .keepFullGracePeriod(true) } == 2, "each guard gets the order")
        rig.leadOn(for: .milliseconds(300))
        rig.take(.guardReport(.started(Term(5), process: 813)))
        rig.take(.guardReport(.checked(.passing)))
        rig.leadOn(for: .milliseconds(2_300))
        rig.take(failure(0))
        #expect(rig.orders.contains(.keepFullGracePeriod(false)))
        #expect(rig.state()?.command?.state == .failingCheck)
        #expect(rig.server.permissionToLead(at: rig.now) == .granted(Term(5)))
    }

    @Test(
        "with --on-exit exit, the health check keeps its full grace period after a leadership transfer",
        arguments: [ExitPolicy.exit, .resign])
    func gracePeriodAfterHandOver(policy: ExitPolicy) {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: policy, plan: plan))
        rig.prepareWork()
        rig.heartbeat(from: 2, term: 4)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)), from: 2)
        rig.replyAsPeers([3])
        #expect(rig.server.node.isLeader)
        #expect(rig.orders.contains(.keepFullGracePeriod(true)) == (policy == .exit))
    }

    /// Returns a peer that was drained as the leader, found no successor, and then lost its
    /// majority.
    private func cutOff() -> Rig {
        var rig = Rig()
        rig.isWillingToLead = false
        rig.lead()
        _ = rig.sendControlRequest()
        rig.run(for: .seconds(2))
        return rig
    }

    @Test(
        "a drained leader without a successor is re-elected after a temporary loss of its quorum"
    )
    func drainWithoutSuccessor() {
        var rig = cutOff()
        for _ in 1...2 {
            #expect(!rig.server.node.isLeader)
            rig.leadOn(for: .seconds(2))
            #expect(rig.server.node.lease(at: rig.now) != nil)
            rig.run(for: .seconds(2))
        }
    }

    @Test(
        "a drained leader without a successor is not re-elected after a second drain or a later term",
        arguments: [true, false])
    func finalDrain(isRepeated: Bool) {
        var rig = cutOff()
        if isRepeated {
            _ = rig.sendControlRequest()
        } else {
            rig.hear(.probe(Probe(term: Term(6))), from: 2)
        }
        rig.leadOn(for: .seconds(2))
        #expect(!rig.server.node.isLeader)
    }
}
