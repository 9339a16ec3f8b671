import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("The service goes to a machine where it works")
struct FitnessTests {
    private func checking(_ peers: [ClusterFile.Peer] = Rig.peers(1, 1, 1)) -> Rig {
        let plan = GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true)
        var command = CommandSettings(name: "10.0.1.99", exitPolicy: .restart, plan: plan)
        command.checkScope = .all
        var rig = Rig(Rig.settings(peers: peers), command: command)
        rig.prepareWork()
        return rig
    }

    private func holder(beside fitness: [UInt64: Fitness]) -> Rig {
        var rig = checking()
        rig.fitness = fitness
        rig.take(.guardReport(.checked(.passing)))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 0)))
        return rig
    }

    private func failure(_ count: UInt32) -> ServiceInput {
        .guardReport(.checked(.failing(inARow: count, .ended(.status(7)))))
    }

    private func ordered(by rig: Rig) -> [UInt64] {
        rig.sent.filter { if case .timeoutNow = $0.message { true } else { false } }.map(\.to)
    }

    @Test func everyPeerExceptAWitnessChecksItsMachineAndTellsEachNewGuard() {
        #expect(checking(Rig.peers(0, 1, 1)).orders == [])
        var rig = checking()
        rig.take([.guardGone, .guardReport(.ready)])
        #expect(rig.orders == [.checkMachine(true), .checkMachine(true)])
    }

    @Test func aSpareIsFailingFromItsFirstFailureUntilItsCheckPasses() {
        var rig = checking()
        for count in UInt32(1)...9 {
            rig.take(failure(count))
            #expect(rig.state()?.command?.failing == .check)
        }
        #expect(rig.messages(of: "commandUnhealthy").count == 3)
        rig.take(.guardReport(.checked(.passing)))
        #expect(rig.server.peer.fitness == Fitness(.ready))
    }

    @Test func theHolderReleasesTheAddressAfterThreeFailuresAndSkipsADeadSpare() {
        var rig = holder(beside: [2: .unable(.check), 3: Fitness(.ready)])
        rig.take([failure(1), failure(2)])
        #expect(rig.state()?.command?.state == .failingCheck)
        rig.take(failure(3))
        #expect(ordered(by: rig) == [])
        rig.take(.commandEnded())
        #expect(ordered(by: rig) == [3])
    }

    @Test func theHolderKeepsTheAddressUntilAnotherCheckPasses() {
        var rig = holder(beside: [2: .unable(.check), 3: Fitness(.warming)])
        rig.take(failure(3))
        rig.leadOn(for: .seconds(2))
        #expect(rig.state()?.command?.state == .failingCheck)
        rig.fitness[2] = Fitness(.ready)
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.state()?.command?.state == .stopping)
    }

    @Test(arguments: [nil, NodeID(2)])
    func aTransferDoesNotGoToAPeerWhoseCheckFails(target: NodeID?) {
        var rig = holder(beside: [2: .unable(.check), 3: .unable(.check)])
        #expect(
            rig.ask(.transfer(to: target))
                == .transfer(
                    ControlReport(
                        isAccepted: false, leader: NodeID(1), term: Term(5),
                        reason: "the check fails on peer 2")))
    }

    @Test(arguments: [true, false])
    func aLeaderWithoutTheProgramHandsOverOnlyIfAnotherPeerHasIt(hasIt: Bool) {
        var rig = Rig.commanding(.restart)
        let lacking = Fitness(failure: .init(.start))
        rig.fitness = [2: lacking, 3: hasIt ? Fitness() : lacking]
        rig.lead()
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(ordered(by: rig) == (hasIt ? [3] : []))
    }

    @Test func aNewLeaderHearsItsOtherFollowerBeforeItResignsToAFailingOne() {
        var rig = Rig.commanding(.resign)
        rig.fitness[2] = Fitness(failure: .init(.run, in: Term(4)))
        rig.prepareWork()
        rig.heartbeat(from: 2, term: 4)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)), from: 2)
        rig.oblige([2])
        rig.leadOn(for: .milliseconds(120), [2])
        rig.take(.commandEnded(1, .itself))
        var successors = ordered(by: rig)
        rig.run(for: .milliseconds(120)) { rig in
            rig.oblige()
            successors += ordered(by: rig)
        }
        #expect(successors.first == 3)
    }

    @Test func aPeerIsFailingUntilItsServiceWorks() {
        var rig = Rig.running()
        rig.take(.commandEnded(1, .itself))
        rig.leadOn(for: .milliseconds(300))
        rig.take(.guardReport(.started(Term(5), process: 813)))
        rig.leadOn(for: .seconds(4))
        #expect(rig.server.peer.fitness.failure == .init(.run, in: Term(5)))
        rig.leadOn(for: .seconds(2))
        #expect(rig.server.peer.fitness.failure == nil)
    }

    private func checkedLeader(priorityOfPeer3: Int = 1, beside fitness: Fitness = Fitness()) -> Rig
    {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(
            Rig.settings(peers: Rig.peers(1, 1, priorityOfPeer3)),
            command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.fitness[3] = fitness
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    @Test(arguments: [
        (Fitness.Failure(.run, in: Term(4)), 1, true), (.init(.start, in: Term(4)), 1, true),
        (.init(.start, in: Term(4)), 0, false), (.init(.start), 1, false),
        (.init(.network), 1, false),
    ])
    func aRunKeepsItsGracePeriodBesideAFailingPeer(
        failure: Fitness.Failure, priority: Int, isKept: Bool
    ) {
        let rig = checkedLeader(priorityOfPeer3: priority, beside: Fitness(failure: failure))
        #expect(rig.orders.contains(.keepGrace(true)) == isKept)
    }

    @Test func aRunKeepsItsGracePeriodAfterAFailureOnItsOwnMachineAndIsNotGreenWhileItFails() {
        var rig = checkedLeader()
        #expect(!rig.orders.contains(.keepGrace(true)))
        rig.take(.commandEnded(143, .check))
        rig.take([.guardGone, .guardReport(.ready)])
        #expect(rig.orders.count { $0 == .keepGrace(true) } == 2, "each guard is told")
        rig.leadOn(for: .milliseconds(300))
        rig.take(.guardReport(.started(Term(5), process: 813)))
        rig.take(.guardReport(.checked(.passing)))
        rig.take(failure(0))
        #expect(rig.orders.contains(.keepGrace(false)))
        #expect(rig.state()?.command?.state == .failingCheck)
        #expect(rig.server.leadResponse(at: rig.now) == .granted(Term(5)))
    }

    @Test(arguments: [ExitPolicy.exit, .resign])
    func aRunKeepsItsGracePeriodAfterAHandOverIfAFailingPeerWouldHaveExited(policy: ExitPolicy) {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: policy, plan: plan))
        rig.prepareWork()
        rig.heartbeat(from: 2, term: 4)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)), from: 2)
        rig.oblige([3])
        #expect(rig.server.node.isLeader)
        #expect(rig.orders.contains(.keepGrace(true)) == (policy == .exit))
    }

    /// A drained leader that had no successor, and has lost its majority.
    private func cutOff() -> Rig {
        var rig = Rig()
        rig.isWillingToLead = false
        rig.lead()
        _ = rig.steer()
        rig.run(for: .seconds(2))
        return rig
    }

    @Test func aPeerWhoseDrainHasFailedServesAgainAfterEachCut() {
        var rig = cutOff()
        for _ in 1...2 {
            #expect(!rig.server.node.isLeader)
            rig.leadOn(for: .seconds(2))
            #expect(rig.server.node.lease(at: rig.now) != nil)
            rig.run(for: .seconds(2))
        }
    }

    @Test(arguments: [true, false])
    func aDrainIsFinalIfItIsRepeatedOrAnotherPeerMayHaveLed(isRepeated: Bool) {
        var rig = cutOff()
        if isRepeated { _ = rig.steer() } else { rig.hear(.probe(Probe(term: Term(6))), from: 2) }
        rig.leadOn(for: .seconds(2))
        #expect(!rig.server.node.isLeader)
    }
}
