import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Every follower remembers when it lost its leader")
struct LeaderLossTests {
    /// Peer 1, which has followed peer 2 in term 5 and last heard it this long ago.
    private func follower(silence: Duration = .milliseconds(60)) -> Rig {
        var rig = Rig(Rig.settings(timing: Timing(isProbing: false)))
        rig.heartbeat(from: 2)
        rig.now = rig.now + silence
        return rig
    }

    /// Peer 3 asks for a vote in term 6, and sends its first heartbeat after `duration`.
    private func electPeer3(
        _ rig: inout Rig, because cause: ElectionCause, isOrdered: Bool,
        duration: Duration = .milliseconds(8)
    ) {
        let request = RequestVote(
            term: Term(6), candidate: NodeID(3), lastLog: .zero, isLeadershipTransfer: isOrdered)
        rig.hear(.requestVote(request), from: 3)
        rig.now = rig.now + duration
        let heartbeat = AppendEntries(
            term: Term(6), leader: NodeID(3), previous: .zero, commit: .zero, cause: cause)
        rig.hear(.appendEntries(heartbeat), from: 3)
    }

    private func changes(_ rig: inout Rig) -> [LeaderChange] {
        guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else {
            Issue.record("no answer")
            return []
        }
        return page.changes
    }

    private func losses(_ rig: inout Rig) -> [String] {
        changes(&rig).filter { $0.leader == nil }.map {
            "term \($0.term), \($0.cause ?? "no cause"), \($0.age.milliseconds) ms ago"
        }
    }

    @Test(
        "a voter dates the loss by the request for an ordered election",
        arguments: [ElectionCause.refused, .leadershipTransfer])
    func orderedElection(cause: ElectionCause) {
        var rig = follower()
        electPeer3(&rig, because: cause, isOrdered: true)
        #expect(changes(&rig).map(\.leader) == [NodeID(2), nil, NodeID(3)])
        #expect(losses(&rig) == ["term 6, \(cause.rawValue), 8 ms ago"])
    }

    @Test(
        "a voter dates the loss by the last heartbeat if the leader had fallen silent",
        arguments: [false, true])
    func silentLeader(isOrdered: Bool) {
        var rig = follower(silence: .milliseconds(290))
        electPeer3(&rig, because: isOrdered ? .refused : .timeout, isOrdered: isOrdered)
        #expect(losses(&rig) == ["term 5, no cause, 298 ms ago"])
    }

    @Test("a voter that reads the request and the result at once knows only the last heartbeat")
    func busyVoter() {
        var rig = follower()
        electPeer3(&rig, because: .refused, isOrdered: true, duration: .zero)
        #expect(losses(&rig) == ["term 5, no cause, 60 ms ago"])
    }

    @Test("a peer that reads the last heartbeat and the whole election at once records no loss")
    func pausedPeer() {
        var rig = follower(silence: .zero)
        electPeer3(&rig, because: .refused, isOrdered: true, duration: .zero)
        #expect(changes(&rig).map(\.leader) == [NodeID(2), NodeID(3)])
    }

    @Test("a datagram from the restarted leader is no sign that it still led")
    func restartedLeader() {
        var rig = follower(silence: .milliseconds(250))
        rig.hear(.probe(Probe(term: Term(5))), from: 2)
        rig.now = rig.now + .milliseconds(100)
        electPeer3(&rig, because: .timeout, isOrdered: false)
        #expect(losses(&rig) == ["term 5, no cause, 358 ms ago"])
    }

    @Test(
        "the successor dates the loss by the guard's order, unless the leader hung before",
        arguments: [(60, "term 6, refused, 0 ms ago"), (290, "term 5, refused, 290 ms ago")])
    func successor(silence: Int, expected: String) {
        var rig = follower(silence: .milliseconds(silence))
        let order = TimeoutNow(term: Term(5), leader: NodeID(2), lease: nil, isLeaderDead: true)
        rig.hear(.timeoutNow(order), from: 2)
        #expect(losses(&rig) == [expected])
    }

    @Test("two ages differ by the same number of milliseconds in every reply")
    func stableAges() {
        var rig = follower()
        electPeer3(&rig, because: .refused, isOrdered: true, duration: .microseconds(8_500))
        for _ in 0..<10 {
            rig.now = rig.now + .microseconds(100_100)
            let ages = changes(&rig).map(\.age.milliseconds)
            #expect(zip(ages, ages.dropFirst()).map { $0 - $1 } == [60, 8])
        }
    }
}
