import Raft
import Testing

@testable import RaftTestKit

/// What a leader knows of its followers' logs, as its AppendEntries show it (Figure 2, Leaders).
@Suite("§5.3 nextIndex and matchIndex")
struct ReplicationTests {
    static let log = Log(terms: [1, 2, 4])

    /// Returns the request that the leader sends to follower 1 in its next round of heartbeats.
    private func nextRequest(of leader: inout Scenario) -> Message? {
        leader.waitForDeadline().messages(to: 1).first?.withoutRoundTrip
    }

    private func append(after previous: LogPosition, commit: LogIndex = 0) -> Message {
        .append(
            5, by: 0, after: previous, Array(Self.log.suffix(after: previous.index)),
            commit: commit, cause: .timeout)
    }

    @Test("nextIndex is \"initialized to leader last log index + 1\"")
    func initial() {
        var leader = Scenario.leading(log: Self.log)
        #expect(nextRequest(of: &leader) == append(after: .at(3, term: 4)))
    }

    @Test("\"If AppendEntries fails because of log inconsistency: decrement nextIndex and retry\"")
    func decrement() {
        var leader = Scenario.leading(log: Self.log)
        for previous in [LogPosition.at(2, term: 2), .at(1, term: 1), .zero, .zero] {
            leader.receive(.appended(false, 5), from: 1)
            #expect(nextRequest(of: &leader) == append(after: previous))
        }
        leader.receive(.appended(true, 5, match: 3), from: 1)
        #expect(nextRequest(of: &leader) == append(after: .at(3, term: 4)))
    }

    @Test(
        "a follower's conflict index can speed up the leader's backtracking, but never slows it down"
    )
    func hint() {
        for (conflict, previous) in [
            (1, LogPosition.zero), (2, .at(1, term: 1)), (3, .at(2, term: 2)),
            (4, .at(2, term: 2)), (99, .at(2, term: 2)), (0, .zero),
        ] as [(LogIndex, LogPosition)] {
            var leader = Scenario.leading(log: Self.log)
            leader.receive(.appended(false, 5, conflict: conflict), from: 1)
            #expect(nextRequest(of: &leader) == append(after: previous), "\(conflict)")
        }
    }

    @Test("a duplicated rejection decrements nextIndex only once")
    func duplicateRefusal() {
        var leader = Scenario.leading(log: Self.log)
        let asked = leader.now
        leader.now = leader.now + .milliseconds(1)
        for _ in 1...3 { leader.receive(.appended(false, 5), from: 1, asked: asked) }
        #expect(nextRequest(of: &leader) == append(after: .at(2, term: 2)))
    }

    @Test("a rejection of an earlier request does not decrement nextIndex")
    func lateRefusal() {
        var leader = Scenario.leading(log: Self.log)
        let first = leader.now
        leader.receive(.appended(false, 5), from: 1)
        _ = nextRequest(of: &leader)
        leader.receive(.appended(true, 5, match: 3), from: 1)
        _ = nextRequest(of: &leader)
        leader.receive(.appended(false, 5), from: 1, asked: first)
        #expect(nextRequest(of: &leader) == append(after: .at(3, term: 4)))
    }

    @Test(
        "a leader ignores a reply from another term, from an unknown peer, or to a request that it never sent"
    )
    func foreignAnswers() {
        var leader = Scenario.leading(log: Self.log)
        leader.receive(.appended(false, 4), from: 1)
        leader.receive(.appended(false, 5), from: 1, asked: leader.now + .microseconds(1))
        leader.receive(.appended(false, 5), from: 1, asked: leader.now - .microseconds(1))
        leader.receive(.appended(false, 5), from: 7)
        #expect(nextRequest(of: &leader) == append(after: .at(3, term: 4)))
    }

    @Test("a leader keeps resending an unanswered AppendEntries")
    func retry() {
        var leader = Scenario.leading(log: Self.log)
        leader.receive(.appended(false, 5), from: 1)
        for _ in 0..<50 {
            #expect(nextRequest(of: &leader) == append(after: .at(2, term: 2)))
            leader.receive(.appended(true, 5, match: 3), from: 2)
        }
    }

    @Test("a leader accepts a reply to any copy of a resent AppendEntries")
    func resent() {
        var leader = Scenario.leading(log: Self.log)
        leader.receive(.appended(false, 5), from: 1)
        _ = nextRequest(of: &leader)
        let first = leader.now
        _ = nextRequest(of: &leader)
        leader.receive(.appended(true, 5, match: 3), from: 1, asked: first)
        #expect(nextRequest(of: &leader) == append(after: .at(3, term: 4)))
    }

    @Test("nextIndex and matchIndex are reinitialized after each election")
    func reinitialized() {
        var leader = Scenario.leading(log: Self.log)
        leader.receive(.appended(false, 5), from: 1)
        leader.receive(.appended(false, 6), from: 2)
        leader.receive(.timeoutNow(6, from: 2), from: 2)
        leader.receive(.voted(true, 7), from: 2)
        #expect(leader.node.isLeader)
        let request = nextRequest(of: &leader)
        #expect(request == .append(7, by: 0, after: .at(3, term: 4), cause: .leadershipTransfer))
    }
}
