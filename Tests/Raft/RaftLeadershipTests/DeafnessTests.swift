import Raft
import Testing

@testable import RaftTestKit

/// A *deaf* leader receives nothing, although its own messages might still arrive.
///
/// These rules apply to a program that drives a node directly, and so sends no release of a lease.
@Suite("A leader that receives nothing hands over to a follower that might still hear it")
struct DeafnessTests {
    /// Returns a leader whose heartbeat the `live` peers have just answered, after the given
    /// round-trip time.
    private func leader(
        _ peers: [NodeID] = [0, 1, 2], answeredBy live: [NodeID] = [1, 2],
        timing: Timing = Timing(), roundTrip: Duration = .zero
    ) -> Scenario {
        var leader = Scenario.leading(peers: peers, timing: timing)
        let asked = leader.now
        leader.now = asked + roundTrip
        for peer in live { leader.receive(.appended(true, 5), from: peer, asked: asked) }
        return leader
    }

    /// Advances the clock and returns the times of the leader's probes, in milliseconds.
    private func probes(_ leader: inout Scenario, for duration: Duration) -> [Int64] {
        let begin = leader.now
        var times: [Int64] = []
        while leader.node.deadline <= begin + duration {
            let messages = leader.waitForDeadline().messages.map(\.message)
            if messages.contains(.probe(5)) { times.append((leader.now - begin).milliseconds) }
        }
        leader.now = begin + duration
        return times
    }

    private func succession(_ node: Scenario) -> Succession? {
        node.node.preferredSuccession(at: node.now, isPreempting: false)
    }

    @Test(
        "a leader that receives nothing for a whole lease period probes its followers 4 times, 20 ms apart",
        arguments: [Timing(), .timeoutOnly]
    )
    func asks(timing: Timing) {
        var node = leader(timing: timing)
        #expect(probes(&node, for: .milliseconds(600)) == [297, 317, 337, 357])
        #expect(node.node.isLeader)
    }

    @Test(
        "a leader that can no longer receive hands over to one of the followers that it heard last"
    )
    func handsOver() {
        var node = leader([0, 1, 2, 3, 4], answeredBy: [2, 3, 4])
        _ = probes(&node, for: .milliseconds(376))
        #expect(succession(node) == nil)
        _ = probes(&node, for: .milliseconds(1))
        #expect(succession(node)?.successor == 2)
        #expect(succession(node)?.reason == .deaf)
        let transfer = node.step(.transferRequested(to: 2))
        var expected = TimeoutNow(term: 5, leader: 0, lease: .zero)
        expected.isLeaderDeaf = true
        #expect(transfer.messages(to: 2) == [.timeoutNow(expected)])
        // The leader would not hear the first successor campaign, and two could split the vote.
        let end = node.now + .milliseconds(200)
        while node.now < end {
            let others = Set(node.waitForDeadline().messages.filter(isTimeoutNow).map(\.to))
            #expect(others.isSubset(of: [2]))
        }
    }

    @Test(
        "a hand-over from a leader that cannot receive starts an election with the cause `deposed`"
    )
    func cause() {
        var request = TimeoutNow(term: 5, leader: 1, lease: .zero)
        request.isLeaderDeaf = true
        var follower = Scenario.following(1)
        let outcome = follower.receive(.timeoutNow(request), from: 1)
        #expect(outcome.observations == [.electionStarted(6, .deposed)])
    }

    @Test(
        "a leader that cannot receive does not hand over to a follower that fell silent before the others"
    )
    func passesOverTheDead() {
        var node = leader([0, 1, 2, 3, 4], answeredBy: [2, 3, 4])
        for _ in 1...2 {
            node.wait(.milliseconds(102))
            for peer: NodeID in [3, 4] { node.receive(.appended(true, 5), from: peer) }
        }
        _ = probes(&node, for: .milliseconds(377))
        #expect(succession(node)?.successor == 3)
    }

    private func isTimeoutNow(_ envelope: Envelope) -> Bool {
        if case .timeoutNow = envelope.message { true } else { false }
    }

    @Test(
        "a leader does not blame its own network for silence if it had already lost too many followers"
    )
    func tooFew() {
        var node = leader([0, 1, 2, 3, 4], answeredBy: [2, 4])
        _ = probes(&node, for: .milliseconds(500))
        #expect(succession(node) == nil)
        var alone = leader(answeredBy: [2])
        _ = probes(&alone, for: .milliseconds(500))
        #expect(succession(alone) == nil)
    }

    @Test(
        "any incoming message or connection-refused error proves to a leader that it can still receive"
    )
    func hears() {
        let signs: [Event] = [
            .received(.probeReply(5), from: 1, sequence: 0),
            .received(.probe(5), from: 1, sequence: 0),
            .received(.preVote(6, for: 1), from: 1, sequence: 0), .connectionRefused(by: 1),
        ]
        for sign in signs {
            var node = leader()
            _ = probes(&node, for: .milliseconds(370))
            node.step(sign)
            #expect(probes(&node, for: .milliseconds(200)).isEmpty, "\(sign)")
            #expect(node.node.isLeader, "\(sign)")
            #expect(succession(node) == nil, "\(sign)")
        }
    }

    @Test(
        "a leader that starts receiving replies again stops seeking a successor and regains its lease"
    )
    func recovers() {
        var node = leader()
        _ = probes(&node, for: .milliseconds(400))
        #expect(succession(node)?.reason == .deaf)
        for peer in [NodeID(2), 1] {
            node.receive(.appended(true, 5), from: peer)
            #expect(succession(node) == nil)
        }
        #expect(node.node.lease(at: node.now) != nil)
    }

    @Test(
        "a leader waits 9/8 of a round trip for probe replies before it concludes that it cannot receive"
    )
    func distance() {
        var node = leader(roundTrip: .milliseconds(80))
        #expect(probes(&node, for: .milliseconds(446)) == [297, 317, 337, 357])
        #expect(succession(node) == nil)
        _ = probes(&node, for: .milliseconds(1))
        #expect(succession(node)?.reason == .deaf)
    }

    @Test(
        "a leader that resumes after a freeze probes its followers before it concludes that it cannot receive"
    )
    func stopped() {
        var node = leader()
        node.now = node.now + .milliseconds(550)
        #expect(node.step(.clockAdvanced).messages(to: 1).contains(.probe(5)))
        #expect(succession(node) == nil)
    }

    @Test("a leader does not probe silent followers in a cluster of two, or if probing is disabled")
    func neverAsks() {
        for var node in [leader([0, 1], answeredBy: [1]), leader(timing: .withoutProbes)] {
            #expect(probes(&node, for: .milliseconds(590)).isEmpty)
            #expect(succession(node) == nil)
        }
    }

    @Test(
        "a leader that stops receiving hands over, and the remaining peers elect its successor within 5 ms",
        arguments: UInt64(1)...5)
    func successor(_ seed: UInt64) throws {
        var cluster = Cluster(5, seed: seed)
        let old = try cluster.elect().leader
        cluster.run(for: .seconds(1))
        for id in cluster.others(than: old) { cluster.cut.insert(Link(from: id, to: old)) }
        let deaf = cluster.now
        cluster.run(until: deaf + .seconds(1)) { cluster in
            cluster[old].node?.preferredSuccession(at: cluster.now, isPreempting: false) != nil
        }
        #expect(Duration.milliseconds(275) ... .milliseconds(378) ~= cluster.now - deaf)
        cluster.handle(.transferRequested(to: nil), at: old)
        let (leader, after) = try cluster.elect(otherThan: old)
        #expect(leader != old)
        #expect(after < .milliseconds(5))
        #expect(cluster.elections == 2)
    }
}
