import Testing

@testable import Raft
@testable import RaftTestKit

/// An *incarnation* is one run of a peer's process.
///
/// The clock restarts at boot, so a new incarnation can reuse the timestamp of an earlier request.
@Suite("Pitfall 39: replies to requests from an earlier incarnation do not count")
struct IncarnationTests {
    /// The time at which the earlier incarnation sent its request.
    ///
    /// The clocks of both incarnations show the same time.
    private let asked = Scenario.start

    /// An earlier incarnation of the same peer.
    private let earlier = Scenario(restoring: .remembering(4), seed: 99)

    /// Delivers a reply to a request that the earlier incarnation sent at the current clock
    /// reading.
    private func replay(_ answer: Message, to peer: inout Scenario) -> Outcome {
        let sequence = earlier.node.sequenceNumber(at: peer.now)
        return peer.step(.received(answer, from: 1, sequence: sequence))
    }

    @Test("a peer with an empty disk ignores a reply to a probe that it sent before restarting")
    func recovery() {
        var wiped = Scenario(restoring: .empty)
        #expect(replay(.probeReply(0, isEmpty: true), to: &wiped) == .nothing)
        #expect(
            wiped.receive(.probeReply(0, isEmpty: true), from: 1).observations == [.bootstrapped])
    }

    @Test("a vote that was requested before a restart does not win an election")
    func vote() {
        var candidate = Scenario.campaigning()
        #expect(replay(.voted(true, 5), to: &candidate) == .nothing)
        #expect(candidate.node.state == .candidate)
    }

    @Test("a pre-vote that was requested before a restart does not start an election")
    func preVote() {
        var follower = Scenario.requestingPreVotes()
        #expect(replay(.preVoted(true, 4), to: &follower) == .nothing)
        #expect(follower.node.state == .follower)
    }

    @Test("a reply to a heartbeat sent before a restart does not give the leader a lease")
    func lease() {
        var leader = Scenario.leading()
        leader.wait(.milliseconds(350))
        #expect(replay(.appended(false, 5), to: &leader) == .nothing)
        #expect(leader.node.lease(at: leader.now) == nil)
        leader.receive(.appended(false, 5), from: 1)
        #expect(leader.node.lease(at: leader.now) == .milliseconds(297))
    }

    @Test("a leader's reply to a probe sent before a restart does not count as a heartbeat")
    func probe() {
        var follower = Scenario.waiting()
        #expect(replay(.probeReply(5, isLeader: true), to: &follower) == .nothing)
        #expect(follower.node.leader == nil)
    }

    @Test("a reply to a TimeoutNow sent before a restart does not end a leadership transfer")
    func transfer() {
        var leader = Scenario.leading()
        leader.receive(.appended(true, 5), from: 1)
        leader.step(.transferRequested(to: 1))
        #expect(replay(.timeoutNowReply(5), to: &leader) == .nothing)
        #expect(leader.node.isLeader)
    }

    @Test("two runs of the same peer use different sequence numbers at the same clock reading")
    func epochs() {
        let one = Scenario(seed: 1).node
        let other = Scenario(seed: 2).node
        #expect(one.sequenceNumber(at: asked) != other.sequenceNumber(at: asked))
    }

    @Test(
        "a sequence number encodes when the request was sent, even across a wraparound",
        arguments: [0, 1 << 53 - 1, .max] as [UInt64])
    func roundTrip(_ epoch: UInt64) {
        let incarnation = Incarnation(epoch: epoch)
        for reading in [0, 1, 1 << 40, 1 << 53 - 1] as [UInt64] {
            let instant = Instant(microseconds: reading)
            #expect(incarnation.sequenceNumber(at: instant) < 1 << 53)
            #expect(
                incarnation.requestSendTime(of: incarnation.sequenceNumber(at: instant)) == instant)
        }
    }

    @Test("a reply is ignored if its request is older than the maximum election timeout")
    func age() {
        var wiped = Scenario(restoring: .empty)
        wiped.now = wiped.now + .milliseconds(601)
        let answer = Message.probeReply(0, isEmpty: true)
        #expect(wiped.receive(answer, from: 1, asked: Scenario.start) == .nothing)
        wiped.now = Scenario.start + .milliseconds(600)
        let outcome = wiped.receive(answer, from: 1, asked: Scenario.start)
        #expect(outcome.observations == [.bootstrapped])
    }

    @Test(
        "a follower ignores a leader's probe reply that took the minimum election timeout to arrive"
    )
    func lateLeader() {
        var follower = Scenario.waiting()
        let before = follower.now - .milliseconds(300)
        let answer = Message.probeReply(5, isLeader: true)
        #expect(follower.receive(answer, from: 1, asked: before) == .nothing)
        follower.receive(answer, from: 1, asked: before + .microseconds(1))
        #expect(follower.node.leader == 1)
    }
}
