import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite struct WorkFailureTests {
    @Test("a leader whose work was cancelled for lack of a lease gives way once the work returns")
    func givesWay() {
        var rig = Rig()
        rig.links = .unknown
        rig.take([.workExpected, .workWaiting])
        rig.lead()
        rig.leadOn(for: .seconds(1))
        rig.run(for: .milliseconds(280)) { _ in }
        #expect(rig.state()?.isLeader == true)
        rig.take([.workEnded, .workWaiting])
        #expect(rig.state()?.isLeader == false)
        #expect(rig.state()?.hasLeaderGivenWay == true)
    }

    @Test("each failure of the work delays the failback, except the first after a healthy minute")
    func failbackDelays() {
        var rig = Rig()
        rig.isWillingToLead = false
        rig.take([.workExpected, .workWaiting])
        rig.lead()
        let isHeldBack = [1, 62, 1].map { seconds in
            rig.leadOn(for: .seconds(seconds))
            rig.take([.workFinished(error: "broken"), .workEnded, .workWaiting])
            return rig.server.node.host.fitness.mustNotPreempt
        }
        #expect(isHeldBack == [true, false, true])
    }

    @Test(
        "a peer resets its failure count if it regains leadership from a peer whose work did not fail",
        arguments: [true, false])
    func failuresAreForgottenIfAnotherPeerHandsOverWithoutFailing(hasOtherFailed: Bool) {
        var rig = Rig()
        rig.isWillingToLead = false
        rig.take([.workExpected, .workWaiting])
        rig.lead()
        for _ in 1...2 {
            rig.leadOn(for: .seconds(1))
            rig.take([.workFinished(error: "broken"), .workEnded, .workWaiting])
        }
        if hasOtherFailed { rig.fitness[2] = Fitness(failure: .init(.run, in: Term(6))) }
        rig.heartbeat(from: 2, term: 6)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(6), leader: NodeID(2), lease: .zero)), from: 2)
        rig.replyAsPeers()
        rig.leadOn(for: .seconds(1))
        let report = rig.state()?.command
        #expect(report?.state == .running)
        #expect(report?.failures == (hasOtherFailed ? 2 : nil))
    }
}
