import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("The advice is to wait only if an election can succeed")
struct ElectionObstacleTests {
    private let firstMessage = Question(text: { $0.texts.first })
    private let wait =
        "no peer that answers knows a leader: wait for an election with raftctl wait"
    private let split =
        "too few peers reach each other to elect a leader: check this machine's firewall"
    private let noVote = "peer 3 may not vote yet, which leaves too few votes for a leader: "

    /// Leaves the peers without a leader, and lets each hear only those in one of its groups.
    private func divide(_ reports: inout [StateReport], into groups: [UInt64]...) {
        reports.loseLeader()
        reports.changeAll { report in
            let heard = groups.filter { $0.contains(report.id.number) }.joined()
            report.silentMembers = report.members.filter { !heard.contains($0.number) }
        }
    }

    @Test("a split network is named first, unless some candidate reaches a majority")
    func splitNetwork() throws {
        try firstMessage.gives(split, of: 5) { divide(&$0, into: [1, 2], [3, 4], [5]) }
        try firstMessage.gives(split, of: 4) { divide(&$0, into: [1, 2], [3, 4]) }
        try firstMessage.gives(split, silent: [1]) { divide(&$0, into: [1, 2], [3]) }
        try firstMessage.gives(wait, of: 5) { divide(&$0, into: [1, 2], [3, 4, 5]) }
        // Peer 1 can win, although its voters do not reach each other.
        try firstMessage.gives(wait, of: 5) { divide(&$0, into: [1, 2], [1, 3], [4], [5]) }
        try firstMessage.gives(split, of: 5) {
            divide(&$0, into: [1, 2], [1, 3], [4], [5])
            $0[0].priority = 0
        }
        try firstMessage.gives(split, of: 5) {
            divide(&$0, into: [1, 2], [3, 4, 5])
            $0[4].mayVote = false
        }
    }

    @Test("a voter whose log is ahead counts only for itself, even if it is a witness")
    func newerLog() throws {
        let newer = LogPosition(term: Term(4), index: LogIndex(1))
        try firstMessage.gives(split, of: 5) {
            divide(&$0, into: [1, 2], [1, 3], [4], [5])
            $0[1].lastLog = newer
        }
        try firstMessage.gives(wait, silent: [1]) {
            $0.loseLeader()
            $0[2].priority = 0
            $0[2].lastLog = newer
        }
    }

    @Test("a missing vote is named first, with the step that restores it")
    func missingVote() throws {
        func withholdVote(_ reports: inout [StateReport]) {
            reports.loseLeader()
            reports[2].mayVote = false
            reports[2].awaitedPeers = [peer1]
        }
        try firstMessage.gives(wait, after: withholdVote)
        try firstMessage.gives(
            noVote + "bring back peer 1, or see raftctl recover if that is impossible", silent: [1],
            after: withholdVote)
        try firstMessage.gives(
            noVote + "bring back peer 1; or, only if peer 3 has never run before, not even with "
                + "another disk, run raftctl vouch 3 --never-ran", silent: [1]
        ) {
            withholdVote(&$0)
            $0.changeAll { $0.members = [] }
        }
        try firstMessage.gives(
            "no peer that would lead has both its vote and its log: if that lasts, see the log of raftd there"
        ) {
            withholdVote(&$0)
            for index in 0...1 { $0[index].priority = 0 }
        }
    }

    @Test("a peer that has lost entries votes only for a peer that has them, and cannot lead")
    func lostEntries() throws {
        let entry = LogPosition(term: Term(4), index: LogIndex(1))
        func loseEntry(_ reports: inout [StateReport]) {
            reports.loseLeader()
            reports[0].lastLog = entry
            reports[2].lostEntry = entry
        }
        try firstMessage.gives(wait, silent: [2], after: loseEntry)
        try firstMessage.gives(
            noVote + "bring back peer 1, or see raftctl recover if that is impossible", silent: [1],
            after: loseEntry)
        try Question(text: { "\($0.electionObstacle == .noCandidate)" }).gives("true", silent: [2])
        {
            loseEntry(&$0)
            $0[0].priority = 0
        }
    }

    @Test("if a disk withholds the vote, the advice is about that disk")
    func hungDisk() throws {
        let hasDiskAdvice = Question(text: { view in
            let remedy = view.verdict.remedyText(for: Finding(.diskHung, [peer3]))
            return "\(view.texts.first == noVote + remedy)"
        })
        try hasDiskAdvice.gives("true", silent: [1]) {
            $0.loseLeader()
            $0[2].isDiskHung = true
        }
    }

    @Test("a leader on which its followers have given up is not named")
    func lostLeader() throws {
        try firstMessage.gives(wait) {
            $0[0].forgetLeader()
            $0.changeFollowers { $0.hasLostLeader = true }
        }
    }
}
