import Raft
import RaftSafetyChecker
import Testing

@Suite("The election checker")
struct SafetyCheckerTests {
    private let one = NodeID(1)
    private let two = NodeID(2)
    private let three = NodeID(3)

    @Test(
        "the checker reports votes for two candidates in one term, but allows a repeated vote (§5.2)"
    )
    func oneVote() {
        var checker = ElectionChecker()
        #expect(checker.recordVote(for: two, by: one, in: Term(4)) == [])
        #expect(checker.recordVote(for: two, by: one, in: Term(4)) == [])
        #expect(checker.recordVote(for: three, by: one, in: Term(5)) == [])
        #expect(
            checker.recordVote(for: three, by: one, in: Term(4))
                == ["peer 1 votes twice in term 4: for peer 2 and for peer 3"])
        #expect(checker.vote(of: one, in: Term(4)) == two)
    }

    @Test("the checker lets a wiped peer vote again in a term if its first vote was for itself")
    func wipe() {
        var checker = ElectionChecker()
        _ = checker.recordVote(for: one, by: one, in: Term(4))
        _ = checker.recordVote(for: two, by: one, in: Term(3))
        checker.recordLostDisk(of: one)
        #expect(checker.recordVote(for: three, by: one, in: Term(4)) == [])
        #expect(
            checker.recordVote(for: three, by: one, in: Term(3))
                == ["peer 1 votes twice in term 3: for peer 2 and for peer 3"])
    }

    @Test(
        "the checker lets a wiped peer vote again if its first vote went to a candidacy never saved to disk"
    )
    func unsavedCandidacy() {
        for isSavedLater in [false, true] {
            var checker = ElectionChecker()
            _ = checker.recordVote(for: two, by: one, in: Term(3))
            checker.recordCrashBeforeSavingOwnVote(of: two, in: Term(3))
            if isSavedLater { _ = checker.recordVote(for: two, by: two, in: Term(3)) }
            checker.recordLostDisk(of: one)
            let second = checker.recordVote(for: three, by: one, in: Term(3))
            #expect((second != []) == isSavedLater)
        }
    }

    @Test(
        "the checker allows a wiped peer's second vote even if it learns late that the first candidacy was unsaved"
    )
    func unsavedAfterWipe() {
        var checker = ElectionChecker()
        _ = checker.recordVote(for: two, by: one, in: Term(3))
        checker.recordLostDisk(of: one)
        checker.recordCrashBeforeSavingOwnVote(of: two, in: Term(3))
        #expect(checker.recordVote(for: three, by: one, in: Term(3)) == [])
    }

    @Test("at most one leader can be elected in a given term (Figure 3)")
    func oneLeader() {
        var checker = ElectionChecker()
        #expect(checker.recordLeader(one, in: Term(1)) == [])
        #expect(checker.recordLeader(one, in: Term(1)) == [])
        #expect(checker.recordLeader(two, in: Term(2)) == [])
        #expect(
            checker.recordLeader(three, in: Term(1)) == ["two leaders in term 1: peers 1 and 3"])
        #expect(checker.leaderCount == 2)
    }

    @Test("the checker reports a violation each time that leadership changes within one term")
    func leadersSideBySide() {
        var checker = ElectionChecker()
        #expect(checker.recordLeader(one, in: Term(1)) == [])
        #expect(checker.recordLeader(two, in: Term(1)) == ["two leaders in term 1: peers 1 and 2"])
        #expect(checker.recordLeader(one, in: Term(1)) == ["two leaders in term 1: peers 2 and 1"])
    }

    @Test(
        "the checker reports a peer whose term decreases, unless the peer has lost its disk (§5.1)")
    func terms() {
        var checker = ElectionChecker()
        #expect(checker.recordTerm(Term(5), of: one) == [])
        #expect(
            checker.recordTerm(Term(4), of: one) == ["peer 1's term decreases from 5 to 4"])
        checker.recordLostDisk(of: one)
        #expect(checker.recordTerm(Term(1), of: one) == [])
        _ = checker.recordVote(for: two, by: one, in: Term(3))
        #expect(
            checker.recordTerm(Term(2), of: one) == ["peer 1's term decreases from 3 to 2"],
            "a peer that votes in a term has entered that term")
    }
}
