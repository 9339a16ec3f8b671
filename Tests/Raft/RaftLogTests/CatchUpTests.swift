import Raft
import Testing

@testable import RaftTestKit

/// These tests run whole clusters through the scenarios that etcd-io/raft uses to test replication.
@Suite("A follower catches up with its leader")
struct CatchUpTests {
    private var cluster = Cluster(3)
    private let leader: NodeID
    private let slow: NodeID

    init() throws {
        leader = try cluster.elect().leader
        slow = cluster.others(than: leader)[0]
        propose(1)
    }

    /// Proposes commands that each fill a datagram, and lets ten round trips pass.
    private mutating func propose(_ count: Int) {
        let commands = Array(repeating: [UInt8](repeating: 7, count: 300), count: count)
        cluster.handle(.proposedTogether(commands), at: leader)
        cluster.run(for: .milliseconds(10))
    }

    /// Makes the leader replace its whole log with a snapshot that is sent in several pieces.
    private mutating func compact() -> Snapshot {
        let last = cluster[leader].log.last
        let snapshot = Snapshot(
            last: last, data: Array(repeating: UInt8(last.index.number), count: 2_000))
        cluster.handle(.snapshotTaken(snapshot), at: leader)
        return snapshot
    }

    /// Disconnects the slow follower for so long that the leader keeps no entries for it, and
    /// returns the leader's snapshot.
    private mutating func leaveBehindSnapshot() -> Snapshot {
        cluster.cut(slow, cluster.others(than: slow))
        propose(5)
        cluster.run(for: .seconds(1))
        return compact()
    }

    /// Heals the network, and expects the slow follower to commit up to `index` without another
    /// election.
    private mutating func expectCatchUp(to index: LogIndex) {
        cluster.cut = []
        cluster.run(for: .milliseconds(320))
        #expect(cluster[slow].log.last == cluster[leader].log.last)
        #expect(cluster[slow].node?.commitIndex == index)
        #expect(cluster.elections == 1)
    }

    @Test("Figure 7: a new leader repairs six different logs before its second heartbeat")
    func figure7() throws {
        let logs: [[Term]] = [
            [1, 1, 1, 4, 4, 5, 5, 6, 6, 6],
            [1, 1, 1, 4, 4, 5, 5, 6, 6],
            [1, 1, 1, 4],
            [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
            [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
            [1, 1, 1, 4, 4, 4, 4],
            [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
        ]
        var cluster = Cluster(7, timing: .withoutProbes, restoring: .remembering(7))
        for (id, terms) in zip(cluster.membership.members, logs) {
            cluster[id].log = Log(terms: terms)
            cluster.start(id)
            if id != 0 { cluster.handle(.electionCooldown(for: .seconds(9)), at: id) }
        }
        #expect(try cluster.elect().leader == 0)
        cluster.handle(.proposed(command: [8]), at: 0)
        cluster.run(for: .milliseconds(10))
        for machine in cluster.machines {
            #expect(machine.log.entries.map(\.term) == logs[0] + [8], "peer \(machine.id)")
        }
        #expect(cluster[0].node?.commitIndex == 11)
    }

    @Test("a follower learns of the last commit from the next heartbeat")
    mutating func laggingCommit() {
        #expect(cluster[leader].node?.commitIndex == 1)
        #expect(cluster[slow].node?.commitIndex == 0)
        cluster.run(for: .milliseconds(100))
        #expect(cluster[slow].node?.commitIndex == 1)
    }

    @Test(
        "a leader sends only heartbeats to a follower that is down, and catches the follower up when it returns"
    )
    mutating func followerDown() {
        cluster.unplug(slow)
        propose(200)
        cluster.run(for: .milliseconds(100))
        let before = cluster.requests
        cluster.run(for: .seconds(1))
        #expect(cluster.requests - before <= 20)
        cluster.start(slow)
        expectCatchUp(to: 201)
    }

    @Test(
        "a follower that lags only briefly is sent the missing entries instead of a new snapshot"
    )
    mutating func slowAfterCompaction() {
        cluster.cut(slow, [leader])
        propose(5)
        _ = compact()
        expectCatchUp(to: 6)
        #expect(cluster[slow].node?.snapshot == nil)
    }

    @Test(
        "a follower that was disconnected for long receives the snapshot, and then the entries after it"
    )
    mutating func behindSnapshot() {
        let snapshot = leaveBehindSnapshot()
        propose(3)
        expectCatchUp(to: 9)
        #expect(cluster[slow].node?.snapshot == snapshot)
    }

    @Test(
        "a follower catches up even if its acknowledgement of a snapshot is lost",
        arguments: [false, true])
    mutating func lostReply(isOvertaken: Bool) {
        var snapshot = leaveBehindSnapshot()
        cluster.cut = []
        // The link breaks while the follower saves the snapshot.
        cluster.flush = .milliseconds(1) ... .milliseconds(1)
        cluster.run(until: cluster.now + .seconds(1)) { [slow] in $0[slow].node?.snapshot != nil }
        cluster.cut(slow, cluster.others(than: slow))
        cluster.flush = nil
        propose(3)
        #expect(cluster[leader].node?.matchIndices.min() ?? 6 < 6)
        if isOvertaken {
            cluster.run(for: .seconds(1))
            snapshot = compact()
        }
        expectCatchUp(to: 9)
        #expect(cluster[slow].node?.snapshot == snapshot)
    }

    @Test(
        "an entry is committed once both followers have saved it, even while the leader's own write hangs"
    )
    mutating func leaderStalls() {
        cluster.flush = .seconds(2) ... .seconds(2)
        cluster.handle(.proposed(command: [2]), at: leader)
        cluster.flush = nil
        cluster.run(for: .milliseconds(2))
        #expect(cluster[leader].node?.commitIndex == 2)
        #expect(cluster[leader].log.last.index == 1)
    }
}
