import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Followers whose round-trip time is too long for the election timeout")
struct DistantFollowerTests {
    /// Runs the leader for `duration` milliseconds.
    ///
    /// Peer 2 replies immediately, and `arrival` maps the time of a request to the time of peer 3's
    /// reply.
    ///
    /// Returns the times at which peer 3 was reported as distant.
    private func lead(_ rig: inout Rig, for duration: Int, arrival: (Int) -> Int) -> [Int] {
        var replies: [(due: Int, sequence: UInt64)] = []
        let reply = AppendEntries.Reply(term: Term(5), isSuccess: true, match: .zero)
        return stride(from: 0, to: duration, by: 10).filter { time in
            rig.pass(.milliseconds(10))
            replies += rig.sent.filter { $0.to == 3 }.map { (arrival(time), $0.sequence) }
            rig.replyAsPeers([2])
            var isDistant = rig.server.state(at: rig.now).distantFollowers == [NodeID(3)]
            while let first = replies.first, first.due <= time {
                replies.removeFirst()
                rig.hear(.appendEntriesReply(reply), from: 3, sequence: first.sequence)
                if rig.server.state(at: rig.now).distantFollowers == [NodeID(3)] {
                    isDistant = true
                }
            }
            return isDistant
        }
    }

    @Test(
        "the leader reports a follower as too distant for as long as the follower's replies are slow",
        arguments: [200, 900])
    func far(roundTrip: Int) throws {
        var rig = Rig()
        rig.lead([2])
        let times = lead(&rig, for: 4_000) { $0 + roundTrip }
        let first = try #require(times.first)
        #expect(first <= roundTrip + 110)
        #expect(times == Array(stride(from: first, to: 4_000, by: 10)))
        #expect(rig.state()?.suggestedElectionTimeout == .milliseconds(3 * (100 + roundTrip)))
        var silent = rig
        silent.leadOn(for: .seconds(2), [2])
        rig.leadOn(for: .milliseconds(200))
        #expect(silent.state()?.distantFollowers == [])
        #expect(rig.state()?.distantFollowers == [])
    }

    @Test("a single two-second freeze does not make the leader report a follower as too distant")
    func frozenFollower() {
        var rig = Rig()
        rig.lead()
        #expect(lead(&rig, for: 3_000) { max($0, 2_000) } == [])
    }

    @Test(
        "the leader reports a previously fast follower as too distant only after two seconds of slow replies"
    )
    func busy() throws {
        var rig = Rig()
        rig.lead()
        let times = lead(&rig, for: 4_000) { $0 + 200 }
        #expect(try #require(times.first) >= 2_000)
    }
}
