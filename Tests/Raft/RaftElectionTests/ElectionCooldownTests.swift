import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer that gave up leadership does not campaign for a while")
struct ElectionCooldownTests {
    @Test("a peer does not campaign until its election cooldown has ended")
    func coolsDown() {
        var node = Scenario.following(0, 1)
        let start = node.now
        node.step(.electionCooldown(for: .seconds(10)))
        while true {
            let outcome = node.waitForDeadline()
            if node.now - start >= .seconds(10) {
                #expect(outcome.observations == [.preVoteStarted(6, .timeout)])
                return
            }
            #expect(outcome == .nothing)
        }
    }

    @Test("an election cooldown cannot be shortened, but a TimeoutNow overrides it")
    func overridingCooldown() {
        var node = Scenario.following(0, 1)
        let start = node.now
        node.step(.electionCooldown(for: .seconds(5)))
        node.step(.electionCooldown(for: .zero))
        #expect(node.waitForDeadline() == .nothing)
        #expect(node.now - start < .seconds(1))
        node.receive(.timeoutNow(5, from: 0), from: 0)
        #expect(node.node.state == .candidate)
    }
}
