import Testing

@testable import Raft
@testable import RaftTestKit

/// These tests lose requests and replies, or change the leader, while entries are in flight.
@Suite("Replication returns to full speed after lost messages or a change of leader")
struct SetbackTests {
    private var cluster = Cluster(3)
    private let leader: NodeID
    private let slow: NodeID
    private let fast: NodeID

    init() throws {
        leader = try cluster.elect().leader
        slow = cluster.others(than: leader)[0]
        fast = cluster.others(than: leader)[1]
        propose(1)
        cluster.run(for: .milliseconds(10))
    }

    /// Proposes commands that each fill a datagram.
    private mutating func propose(_ count: Int) {
        let commands = Array(repeating: [UInt8](repeating: 7, count: 300), count: count)
        cluster.handle(.proposedTogether(commands), at: leader)
    }

    /// Lets the leader take a snapshot of its whole log, in five pieces.
    private mutating func compact() -> Snapshot {
        let last = cluster[leader].log.last
        let snapshot = Snapshot(
            last: last, data: Array(repeating: UInt8(last.index.number), count: 2_000))
        cluster.handle(.snapshotTaken(snapshot), at: leader)
        return snapshot
    }

    /// Drops `count` commands on their way to the slow follower, and then compacts them into a
    /// snapshot.
    private mutating func compact(afterLosing count: Int) -> Snapshot {
        cluster.cut(slow, [leader, fast])
        propose(count)
        cluster.run(for: .seconds(1))
        defer { cluster.cut = [] }
        return compact()
    }

    /// Cuts the slow follower off when it has acknowledged the first piece of a snapshot.
    private mutating func cutAfterFirstPiece() {
        cluster.run(until: cluster.now + .seconds(1)) { [slow] in
            $0[slow].node?.incomingSnapshot != nil
        }
        cluster.cut(slow, [leader])
    }

    /// Expects the leader to send several requests to the slow follower before the first reply.
    private mutating func expectFullSpeed() {
        let last = cluster[slow].log.last.index
        propose(4)
        cluster.run(for: cluster.delay)
        // The last command may wait, because more commands might fit into its datagram.
        #expect(cluster[slow].log.last.index >= LogIndex(last.number + 3))
        #expect(cluster.elections == 1)
    }

    @Test("a follower whose replies are lost still learns of a commit from the next heartbeat")
    mutating func commitWithoutReplies() {
        cluster.cut = [Link(from: slow, to: leader)]
        cluster.handle(.proposed(command: [2]), at: leader)
        cluster.run(for: .milliseconds(1))
        cluster.cut(slow, [leader])
        cluster.run(for: .milliseconds(20))
        #expect(cluster[slow].log.last.index == 2)
        #expect(cluster[slow].node?.commitIndex == 1)
        cluster.cut = [Link(from: slow, to: leader)]
        cluster.run(for: .milliseconds(100))
        #expect(cluster[slow].node?.commitIndex == 2)
        #expect(cluster[leader].node?.matchIndices.sorted() == [1, 2])
    }

    @Test(
        "after a follower's replies were lost, one answered heartbeat restores replication to full speed"
    )
    mutating func heartbeatEndsProbing() {
        cluster.cut = [Link(from: slow, to: leader)]
        propose(1)
        cluster.run(for: .milliseconds(20))
        cluster.cut = []
        #expect(cluster[leader].node?.matchIndices.sorted() == [1, 2])
        cluster.run(for: .milliseconds(100))
        #expect(cluster[leader].node?.matchIndices == [2, 2])
        expectFullSpeed()
    }

    @Test(
        "replication returns to full speed after a snapshot, even if a whole window of entries was lost before it",
        arguments: [5, 100])
    mutating func snapshotOfEverything(lost: Int) {
        let snapshot = compact(afterLosing: lost)
        cluster.run(until: cluster.now + .seconds(1)) { [slow] in $0[slow].node?.snapshot != nil }
        cluster.run(for: cluster.delay)
        #expect(cluster[slow].node?.snapshot?.last == snapshot.last)
        #expect(cluster[leader].node?.matchIndices == [snapshot.last.index, snapshot.last.index])
        expectFullSpeed()
    }

    @Test(
        "a follower finishes receiving a snapshot and then gets entries, even if the leader has a newer snapshot"
    )
    mutating func newerSnapshot() {
        let snapshot = compact(afterLosing: 5)
        cutAfterFirstPiece()
        propose(3)
        cluster.run(for: .milliseconds(10))
        #expect(cluster[slow].log.last.index == 1)
        _ = compact()
        #expect(cluster[leader].node?.snapshot?.last.index == 9)
        cluster.cut = []
        cluster.run(for: .seconds(1))
        #expect(cluster[slow].node?.snapshot?.last == snapshot.last)
        #expect(cluster[slow].log.entries.map(\.index) == [7, 8, 9])
        #expect(cluster[leader].node?.matchIndices == [9, 9])
    }

    @Test(
        "if the last pieces of a snapshot are lost, the leader resends them all after the next heartbeat"
    )
    mutating func lostLastPieces() {
        let snapshot = compact(afterLosing: 5)
        cutAfterFirstPiece()
        cluster.run(for: .milliseconds(10))
        #expect(cluster[slow].node?.incomingSnapshot?.data.count == 462)
        cluster.cut = []
        cluster.run(for: .milliseconds(110))
        #expect(cluster[slow].node?.snapshot?.last == snapshot.last)
    }

    @Test(
        "a follower that lacks an entry fails its pre-vote, and receives the entry from the next leader"
    )
    mutating func laggingSurvivor() throws {
        let term = try #require(cluster.term)
        cluster.cut(slow, [leader])
        propose(1)
        cluster.run(for: .milliseconds(1))
        cluster.unplug(leader)
        // The cooldown makes the lagging follower request pre-votes first.
        cluster.handle(.electionCooldown(for: .seconds(2)), at: fast)
        #expect(try cluster.elect(otherThan: leader).leader == fast)
        cluster.run(for: .milliseconds(10))
        let refusal = Observation.preVoteRefused(slow, term.next, .logBehind(.at(2, term: term)))
        #expect(cluster.trace.contains { $0.id == fast && $0.what == refusal })
        #expect(cluster.term == term.next)
        #expect(cluster[slow].log.last == .at(2, term: term))
    }
}
