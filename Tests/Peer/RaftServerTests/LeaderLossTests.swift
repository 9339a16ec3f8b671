import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("How a follower records the time at which it lost its leader")
struct LeaderLossTests {
    /// Returns peer 1 as a follower of peer 2 in term 5, at the given time after the last
    /// heartbeat.
    private func follower(silence: Duration = .milliseconds(60)) -> Rig {
        var rig = Rig(Rig.settings(timing: Timing(isProbing: false)))
        rig.heartbeat(from: 2)
        rig.now = rig.now + silence
        return rig
    }

    @Test("without the fast failover, the candidate's log names the timeout that has expired")
    func expiredTimeout() {
        var rig = Rig(Rig.settings(timing: .timeoutOnly))
        rig.heartbeat(from: 2)
        let timeout = rig.server.node.deadline - rig.now
        rig.lead([3])
        #expect(
            rig.messages(of: "electionStarted") == [
                "starts an election in term 6, because its election timeout of "
                    + "\(timeout.milliseconds) ms expired (drawn at random from 300 to 600 ms)"
            ])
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
        "after an election triggered by TimeoutNow, a voter records the vote request as the time it lost the leader",
        arguments: [ElectionCause.refused, .leadershipTransfer])
    func orderedElection(cause: ElectionCause) {
        var rig = follower()
        electPeer3(&rig, because: cause, isOrdered: true)
        #expect(changes(&rig).map(\.leader) == [NodeID(2), nil, NodeID(3)])
        #expect(losses(&rig) == ["term 6, \(cause.rawValue), 8 ms ago"])
    }

    @Test(
        "if the leader falls silent, a follower records the last heartbeat as the time it lost the leader",
        arguments: [false, true])
    func silentLeader(isOrdered: Bool) {
        var rig = follower(silence: .milliseconds(290))
        electPeer3(&rig, because: isOrdered ? .refused : .timeout, isOrdered: isOrdered)
        #expect(losses(&rig) == ["term 5, no cause, 298 ms ago"])
    }

    @Test(
        "a follower that sees a whole election at once dates the loss of the old leader to its last heartbeat"
    )
    func busyVoter() {
        var rig = follower()
        electPeer3(&rig, because: .refused, isOrdered: true, duration: .zero)
        #expect(losses(&rig) == ["term 5, no cause, 60 ms ago"])
    }

    @Test(
        "no leaderless period is recorded if the old leader's heartbeat and the new leader's arrive at the same instant"
    )
    func frozenPeer() {
        var rig = follower(silence: .zero)
        electPeer3(&rig, because: .refused, isOrdered: true, duration: .zero)
        #expect(changes(&rig).map(\.leader) == [NodeID(2), NodeID(3)])
    }

    @Test(
        "a probe from a restarted former leader does not change the recorded time at which that leader was lost"
    )
    func restartedLeader() {
        var rig = follower(silence: .milliseconds(250))
        rig.hear(.probe(Probe(term: Term(5))), from: 2)
        rig.now = rig.now + .milliseconds(100)
        electPeer3(&rig, because: .timeout, isOrdered: false)
        #expect(losses(&rig) == ["term 5, no cause, 358 ms ago"])
    }

    @Test(
        "on TimeoutNow for a dead leader, the successor records when the leader was lost",
        arguments: [(60, "term 6, refused, 0 ms ago"), (290, "term 5, refused, 290 ms ago")])
    func successor(silence: Int, expected: String) {
        var rig = follower(silence: .milliseconds(silence))
        let order = TimeoutNow(term: Term(5), leader: NodeID(2), lease: nil, isLeaderDead: true)
        rig.hear(.timeoutNow(order), from: 2)
        #expect(losses(&rig) == [expected])
    }

    @Test(
        "the intervals between leader changes are the same in every reply, despite rounding to milliseconds"
    )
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
