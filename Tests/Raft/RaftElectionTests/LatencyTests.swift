import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("Pitfall 47: a failover takes one election at any latency")
struct LatencyTests {
    /// The one-way delays to test, in microseconds.
    static let delays = [50, 5_000, 10_000, 25_000, 50_000, 100_000]

    @Test(
        "a leader whose process is killed is replaced in one election at any network latency",
        .long, arguments: [3, 5, 7],
        delays)
    func killed(_ count: Int, delay: Int) throws {
        for seed in UInt64(1)...4 {
            var cluster = Cluster(count, seed: seed, delay: .microseconds(delay))
            let old = try cluster.elect().leader
            cluster.run(for: .milliseconds(Int64(2_000 + 17 * seed)))
            let term = try #require(cluster.term)
            cluster.kill(old)
            _ = try cluster.elect(otherThan: old)
            cluster.run(for: .seconds(1))
            #expect(cluster.term == term.next)
        }
    }

    @Test(
        "a new cluster elects its first leader in one election at any network latency",
        arguments: [3, 5, 7], delays)
    func firstStart(_ count: Int, delay: Int) throws {
        var cluster = Cluster(count, restoring: .empty, delay: .microseconds(delay))
        _ = try cluster.elect()
        cluster.run(for: .seconds(1))
        #expect(cluster.term == 1)
    }

    @Test(
        "the recommended election timeout grows with the round-trip time, up to a limit",
        arguments: [
            (0, 300, 600), (150, 750, 1_500), (250, 1_050, 2_100), (251, 1_060, 2_120),
            (1_000, 3_300, 5_000), (1_010, 3_330, 5_000), (2_897, 3_330, 5_000),
        ])
    func timing(_ roundTrip: Int64, _ shortest: Int64, _ longest: Int64) throws {
        let timeout = try #require(Timing().electionTimeout(forRoundTrip: .milliseconds(roundTrip)))
        #expect(timeout == .milliseconds(shortest) ... .milliseconds(longest))
        #expect(Timing(electionTimeout: timeout).fits(roundTrip: .milliseconds(roundTrip)))
    }

    @Test(
        "the default election timeout allows a 170 ms round trip, and no timeout allows a 2,898 ms round trip"
    )
    func tooFar() {
        #expect(Timing().electionTimeout(forRoundTrip: .milliseconds(2_898)) == nil)
        #expect(Timing().fits(roundTrip: .milliseconds(170)))
        #expect(!Timing().fits(roundTrip: .milliseconds(171)))
    }

    @Test(
        "the time reserved for stopping the service before a lease expires counts as extra round-trip time"
    )
    func notice() {
        var timing = Timing()
        timing.leaseNotice = .milliseconds(110)
        #expect(timing.fits(roundTrip: .milliseconds(60)))
        #expect(!timing.fits(roundTrip: .milliseconds(61)))
        #expect(
            timing.electionTimeout(forRoundTrip: .milliseconds(90))
                == .milliseconds(680) ... .milliseconds(1_360))
    }

    @Test("a heartbeat tells each follower the slowest recent round-trip time to that follower")
    func reportedRoundTrip() {
        var leader = Scenario.leading()
        for (duration, reported) in [(32, 32), (0, 31), (40, 40)] as [(Int, Int)] {
            let asked = leader.now
            leader.now = asked + .milliseconds(duration)
            leader.receive(.appended(true, 5), from: 1, asked: asked)
            let messages = leader.waitForDeadline().messages
            let expected = [1, 2].map { peer in
                Message.append(
                    5, by: 0, cause: .timeout, roundTrip: peer == 1 ? .milliseconds(reported) : nil)
            }
            #expect(messages.map(\.message) == expected)
        }
    }

    @Test(
        "a burst of a hundred fast replies does not erase a slow reply from the round-trip estimate"
    )
    func busy() {
        var leader = Scenario.leading()
        let asked = leader.now
        leader.now = asked + .milliseconds(32)
        leader.receive(.appended(true, 5), from: 1, asked: asked)
        for _ in 1...100 { leader.receive(.appended(true, 5), from: 1, asked: leader.now) }
        let heartbeat = Message.append(5, by: 0, cause: .timeout, roundTrip: .microseconds(31_680))
        #expect(leader.waitForDeadline().messages.contains { $0.message == heartbeat })
    }

    @Test(
        "if a leader reports an absurd round-trip time, a follower still waits at most one election timeout"
    )
    func absurd() {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.append(5, by: 1, roundTrip: .seconds(86_400)), from: 1)
        waitForPreVote(&follower)
        let yielded = follower.now
        let granted = follower.receive(.preVote(6, for: 2), from: 2)
        #expect(granted.messages == follower.reply(.preVoted(true, 5), to: 2))
        waitForPreVote(&follower)
        #expect(follower.now - yielded <= Timing().electionTimeout.upperBound)
    }

    private func waitForPreVote(_ follower: inout Scenario) {
        for _ in 1...100 {
            let observations = follower.waitForDeadline().observations
            for case .preVoteStarted(6, _) in observations { return }
        }
        Issue.record("it asks for no pre-votes")
    }

    @Test(
        "a follower waits a round trip after its last probe before it suspects that the leader is dead"
    )
    func probes() {
        var follower = Scenario.following(1, timing: Timing())
        follower.receive(.append(5, by: 1, roundTrip: .milliseconds(160)), from: 1)
        let lastContact = follower.now
        for _ in 0..<4 { #expect(follower.waitForDeadline().messages(to: 1) == [.probe(5)]) }
        let outcome = follower.waitForDeadline()
        #expect(outcome.observations == [.leaderSuspected(1, .silent)])
        #expect(follower.now - lastContact == .milliseconds(110 + 3 * 20 + 160))
    }
}
