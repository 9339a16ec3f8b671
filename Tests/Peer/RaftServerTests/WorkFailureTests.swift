import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite struct WorkFailureTests {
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
