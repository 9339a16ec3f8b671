import Raft
import Testing

@testable import RaftTestKit

@Suite("A leader chooses its successor by what is on the followers' disks")
struct SuccessorTests {
    private var leader = Scenario.leading(priorities: [0: 1, 1: 3, 2: 1])

    /// The last entry on the disk of each follower.
    private var disks: [NodeID: LogIndex] = [1: 0, 2: 0]

    /// Runs rounds of 50 ms, at the end of each of which the followers in `saving` have saved the
    /// whole log.
    private mutating func run(rounds: Int, proposing: Bool = true, saving: [NodeID]) {
        for _ in 0..<rounds {
            if proposing { leader.step(.proposed(command: [7])) }
            leader.wait(.milliseconds(50))
            for peer in saving { disks[peer] = leader.node.log.last.index }
            answer()
        }
    }

    private mutating func answer() {
        for peer: NodeID in [1, 2] {
            let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: disks[peer])
            leader.receive(.appendEntriesReply(reply), from: peer)
        }
    }

    private var ready: [NodeID] {
        [1, 2].filter {
            leader.node.rankSuccessors(at: leader.now).blocker(ofTransferTo: $0) == nil
        }
    }

    private var preferred: NodeID? {
        leader.node.preferredSuccession(at: leader.now, isPreempting: true)?.successor
    }

    @Test(
        "a follower remains a preferred successor while the newest entries are still in flight to it"
    )
    mutating func busy() {
        run(rounds: 10, saving: [1, 2])
        run(rounds: 1, saving: [2])
        #expect(leader.node.successors(at: leader.now) == [1, 2])
        #expect(ready == [1, 2])
    }

    @Test(
        "a follower that replies but saves no entries ranks last as a successor, whatever its priority"
    )
    mutating func fullDisk() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 4, saving: [2])
        #expect(leader.node.successors(at: leader.now) == [2, 1])
        #expect(ready == [2])
        run(rounds: 1, saving: [1, 2])
        #expect(ready == [1, 2])
    }

    @Test(
        "if no follower can save entries, the follower with the longest log ranks first as a successor"
    )
    mutating func allFull() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 1, saving: [2])
        run(rounds: 8, saving: [])
        #expect(leader.node.successors(at: leader.now) == [2, 1])
        #expect(
            leader.node.rankSuccessors(at: leader.now).blocker(ofTransferTo: nil) == .laggingLog)
    }

    @Test(
        "if all followers lag, the one that is furthest ahead and still saving entries qualifies as a successor"
    )
    mutating func overload() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 8, saving: [])
        disks[2] = 4
        answer()
        #expect(ready == [2])
    }

    @Test(
        "a leadership transfer switches away from a follower with a full disk, unless the caller chose that follower"
    )
    mutating func justFilled() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 1, saving: [2])
        var named = self
        #expect(
            leader.step(.transferRequested(to: nil)).observations == [.transferStarted(to: 1, 5)])
        run(rounds: 2, proposing: false, saving: [2])
        #expect(leader.node.transferRefusal(to: nil, at: leader.now) == .underWay(to: 2))
        named.leader.step(.transferRequested(to: 1))
        named.run(rounds: 2, proposing: false, saving: [2])
        #expect(named.leader.node.transferRefusal(to: nil, at: leader.now) == .underWay(to: 1))
    }

    @Test(
        "a drained leader hands over only to a follower that has the whole log or has just saved entries"
    )
    mutating func drained() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 1, saving: [])
        leader.step(.willingness(false))
        #expect(preferred == nil, "both disks may have filled up 50 ms ago")
        run(rounds: 8, saving: [])
        #expect(preferred == nil)
        run(rounds: 1, saving: [2])
        #expect(preferred == 2)
        leader.step(.proposed(command: [7]))
        #expect(preferred == 2, "under load, some entries are always under way")
    }

    @Test(
        "a new leader does not hand over to a lagging follower merely because the follower has replied once"
    )
    mutating func drainedAfterElection() {
        leader = Scenario.leading(log: Log(terms: [1, 1, 1, 1]))
        leader.step(.willingness(false))
        disks = [1: 2, 2: 2]
        answer()
        #expect(leader.node.successors(at: leader.now) == [1, 2])
        #expect(preferred == nil)
    }

    @Test("a leader whose network check has failed hands over even to a follower that lags")
    mutating func cannotWait() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 8, saving: [])
        leader.setFailure(Fitness.ServiceFailure(.network))
        #expect(preferred == 1)
    }

    @Test("a higher-priority follower preempts the leader only after its disk has kept up for 30 s")
    mutating func preemption() {
        run(rounds: 2, saving: [1, 2])
        run(rounds: 1, saving: [2])
        run(rounds: 620, proposing: false, saving: [2])
        #expect(preferred == nil)
        run(rounds: 590, proposing: false, saving: [1, 2])
        #expect(preferred == nil)
        run(rounds: 20, proposing: false, saving: [1, 2])
        #expect(preferred == 1)
    }
}
