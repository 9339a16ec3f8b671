import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("The leader that the library names to its program")
struct TrustedLeaderTests {
    private static func follower(isProbing: Bool) -> Rig {
        let timing = Timing(electionTimeout: .seconds(3) ... .seconds(6), isProbing: isProbing)
        let settings = Rig.settings(timing: timing)
        var rig = Rig(settings, stateMachine: Tape())
        rig.heartbeat(from: 2, configuration: settings.digest)
        return rig
    }

    @Test(
        "a refusal names the leader after a short silence, and none once the follower has given up",
        arguments: [true, false])
    func refusals(isProbing: Bool) {
        var rig = Self.follower(isProbing: isProbing)
        for (silence, leader) in [(2, NodeID(2)), (1, nil), (40, nil)] {
            rig.run(for: .seconds(silence))
            let responses = rig.take([.command([1], ticket: 1), .read(ticket: 2)]).responses
            let refusal = ClientResponse.Outcome.refused(.notLeader(leader))
            #expect(responses.map(\.outcome) == [refusal, refusal])
            #expect(rig.state()?.hasGivenUpOnLeader == (leader == nil))
        }
    }

    @Test("a follower that does not probe wakes up when it gives up on its leader")
    func deadline() {
        var rig = Self.follower(isProbing: false)
        let end = rig.now + .seconds(3)
        rig.run(for: .milliseconds(2_999))
        #expect(rig.server.deadline <= end)
    }
}
