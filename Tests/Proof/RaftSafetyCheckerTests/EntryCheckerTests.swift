@testable import Raft
import RaftSafetyChecker
import Testing

@Suite("The entry checker")
struct EntryCheckerTests {
    /// Returns the first entries of a log, with the given terms.
    ///
    /// Pass a different `command` to get a log with different contents.
    private func entries(_ terms: UInt64..., command: UInt8 = 0) -> [LogEntry] {
        terms.enumerated().map { index, term in
            LogEntry(term: Term(term), index: LogIndex(UInt64(index) + 1), command: [command])
        }
    }

    /// Returns a peer with the given log, commit index and term.
    private func node(_ log: [LogEntry], committed: UInt64 = 0, term: UInt64 = 9) -> RaftNode {
        var generator = SplitMix64(seed: 1)
        let state = DurableState(term: Term(term), vote: nil, votingRights: .unlimited)
        var node = RaftNode(
            NodeID(0), in: Membership([NodeID(0), NodeID(1)]), timing: Timing(),
            limits: ReplicationLimits(requestBytes: 100, entryBytes: 10), restoring: state,
            log: Log(log), at: .zero, using: &generator)
        node.commitIndex = LogIndex(committed)
        return node
    }

    /// Returns a checker that has seen a peer write the given log and apply its committed entries.
    private func checker(
        _ log: [LogEntry], committed: UInt64 = 0, term: UInt64 = 9
    ) -> EntryChecker {
        var checker = EntryChecker()
        #expect(checker.checkWrite(LogChange(start: LogIndex(1), entries: log), to: Log()) == [])
        let node = node(log, committed: committed, term: term)
        #expect(checker.checkAppliedEntries(Array(log.prefix(Int(committed))), by: 0, node) == [])
        return checker
    }

    @Test(
        "the checker reports entries with the same index and term but different commands (Log Matching, Figure 3)"
    )
    func sameCommand() {
        var checker = checker(entries(1, 2))
        let other = LogChange(start: LogIndex(1), entries: entries(1, 2, command: 1))
        #expect(
            checker.checkWrite(other, to: Log()) == [
                "two different logs contain entry 1 of term 1 (log matching, Figure 3)",
                "two different logs contain entry 2 of term 2 (log matching, Figure 3)",
            ])
    }

    @Test("the checker reports matching entries whose preceding entries have different terms")
    func samePredecessor() {
        var checker = checker(entries(1, 3))
        let broken = ["two different logs contain entry 2 of term 3 (log matching, Figure 3)"]
        let whole = LogChange(start: LogIndex(1), entries: entries(2, 3))
        #expect(checker.checkWrite(whole, to: Log()) == broken)
        let second = LogChange(start: LogIndex(2), entries: [entries(1, 3)[1]])
        #expect(checker.checkWrite(second, to: Log(entries(2))) == broken)
        #expect(checker.checkWrite(second, to: Log(entries(1))) == [])
    }

    @Test("the checker reports a write that deletes or replaces a committed entry (§5.3)")
    func deletions() {
        let log = entries(1, 1, 1)
        var checker = checker(log, committed: 2)
        let tail = LogChange(start: LogIndex(3), entries: [])
        #expect(checker.checkWrite(tail, to: Log(log)) == [], "entry 3 is not committed")
        let end = LogChange(start: LogIndex(2), entries: [])
        let broken = ["it deletes entry 2 of term 1, which is committed (§5.3)"]
        #expect(checker.checkWrite(end, to: Log(log)) == broken)
        let later = LogEntry(term: Term(4), index: LogIndex(2), command: [])
        let other = LogChange(start: LogIndex(2), entries: [later])
        #expect(checker.checkWrite(other, to: Log(log)) == broken)
        let same = LogChange(start: LogIndex(2), entries: [log[1]])
        #expect(checker.checkWrite(same, to: Log(log)) == [])
    }

    @Test("the checker reports a write that leaves a gap in the log")
    func gap() {
        let log = entries(1, 1)
        var checker = checker(log, committed: 2)
        #expect(checker.checkWrite(LogChange(start: LogIndex(3), entries: []), to: Log(log)) == [])
        #expect(
            checker.checkWrite(LogChange(start: LogIndex(4), entries: []), to: Log(log))
                == ["it writes entry 4, but its disk ends at entry 2 of term 1 (§5.3)"])
    }

    @Test(
        "the checker reports two different entries committed at one index (State Machine Safety, Figure 3)"
    )
    func committedTwice() {
        var checker = checker(entries(1, 2), committed: 2)
        #expect(checker.committedEntries == entries(1, 2))
        let other = node(entries(1, 3), committed: 2)
        #expect(
            checker.checkAppliedEntries(entries(1, 3), by: 1, other)
                == ["entry 2 is committed with two different contents (Figure 3)"])
    }

    @Test(
        "the checker reports a peer that does not apply all committed entries in order (Figure 2)")
    func order() {
        let log = entries(1, 2, 2)
        var checker = checker(log, committed: 1)
        let peer = node(log, committed: 3)
        #expect(
            checker.checkAppliedEntries([log[2]], by: 0, peer)
                == ["it applies entry 3 after entry 1 (Figure 2)"])
        let behind = "it has applied entries up to 2, but its commit index is 3"
        #expect(
            checker.checkAppliedEntries(Array(log.prefix(2)), by: 1, peer) == [
                "\(behind) (Figure 2)"
            ])
        #expect(checker.checkAppliedEntries([log[2]], by: 1, peer) == [])
    }

    @Test("the checker lets a restarted peer apply its log again from the first entry")
    func restart() {
        let log = entries(1, 2)
        var checker = checker(log, committed: 2)
        checker.recordPeerStart(of: 0)
        #expect(checker.checkAppliedEntries(log, by: 0, node(log, committed: 2)) == [])
        checker.recordPeerStart(of: 0)
        let other = entries(3)
        #expect(checker.checkAppliedEntries(other, by: 0, node(other, committed: 1)).count == 1)
    }

    @Test(
        "the checker reports a later leader that lacks a committed entry (Leader Completeness, Figure 3)"
    )
    func leaderCompleteness() {
        let checker = checker(entries(1, 2), committed: 2, term: 4)
        #expect(checker.checkLeaderCompleteness(of: node(entries(1, 2), term: 5)) == [])
        #expect(
            checker.checkLeaderCompleteness(of: node(entries(1), term: 4)) == [],
            "the leader is not of a later term"
        )
        let second = "entry 2 of term 2, which was committed in term 4"
        let suffix = "(leader completeness, Figure 3)"
        #expect(
            checker.checkLeaderCompleteness(of: node(entries(1), term: 5))
                == ["it leads term 5 without \(second) \(suffix)"])
        let first = "entry 1 of term 1, which was committed in term 4"
        let forked = [entries(2)[0], entries(1, 2)[1]]
        #expect(
            checker.checkLeaderCompleteness(of: node(forked, term: 6))
                == ["it leads term 6 without \(first) \(suffix)"])
    }

    @Test("the checker reports a matchIndex whose entry is not on the follower's disk (Figure 2)")
    func matchIndex() {
        var checker = EntryChecker()
        let leader = node(entries(9, 9))
        let state = leader.durable
        let broken = "it assumes that entry 2 is on peer 1's disk, but it is not"
        func check(_ log: [LogEntry], _ state: DurableState) -> [String] {
            checker.checkMatchIndex(LogIndex(2), of: NodeID(1), by: leader, state, Log(log))
        }
        #expect(check(entries(9, 9), state) == [])
        #expect(check(entries(9), state) == [broken], "the follower's log is shorter")
        #expect(check(entries(8, 8), state) == [broken], "the follower has a different entry")
        let later = DurableState(term: Term(10), vote: nil, votingRights: .unlimited)
        #expect(check([], later) == [], "the follower is in a later term")
        checker.recordLostDisk(of: NodeID(1), upTo: Term(9))
        #expect(check([], state) == [], "the leader cannot know that the disk is gone")
        checker.recordLostDisk(of: NodeID(1), upTo: Term(8))
        #expect(check([], state) == [broken], "the disk was lost before the leader's term")
    }
}
