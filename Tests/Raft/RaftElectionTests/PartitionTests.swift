import Raft
import Testing

@testable import RaftTestKit

@Suite("Partitions neither depose a healthy leader nor leave a majority without a leader")
struct PartitionTests {
    static let seeds = UInt64(1)...10

    @Test(
        "pitfall 26: a follower that can send but not receive does not depose the leader", .long,
        arguments: seeds
    )
    func deafPeer(_ seed: UInt64) throws {
        var cluster = Cluster(3, seed: seed)
        let leader = try cluster.elect().leader
        let term = cluster.term
        let deaf = cluster.others(than: leader)[Int(seed) % 2]
        for id in cluster.others(than: deaf) { cluster.cut.insert(Link(from: id, to: deaf)) }
        cluster.run(for: .seconds(60))
        cluster.cut = []
        cluster.run(for: .seconds(2))
        #expect(cluster.leader == leader)
        #expect(cluster.term == term)
        #expect(cluster.elections == 1)
    }

    @Test(
        "pitfall 12: a follower that is isolated and then reconnected does not depose the leader",
        .long, arguments: seeds)
    func isolatedPeer(_ seed: UInt64) throws {
        var cluster = Cluster(5, seed: seed)
        let leader = try cluster.elect().leader
        let lost = cluster.others(than: leader)[Int(seed) % 4]
        cluster.cut(lost, cluster.others(than: lost))
        cluster.run(for: .seconds(30))
        cluster.cut = []
        cluster.run(for: .seconds(5))
        #expect(cluster.elections == 1)
        #expect(cluster.leader == leader)
    }

    @Test(
        "pitfall 27: a leader keeps leading even if most links between its followers are down",
        .long, arguments: seeds)
    func chain(_ seed: UInt64) throws {
        var cluster = Cluster(5, seed: seed)
        let leader = try cluster.elect().leader
        let rest = cluster.others(than: leader)
        cluster.cutAll(but: rest.map { (leader, $0) } + [(rest[2], rest[0]), (rest[3], rest[1])])
        cluster.run(for: .seconds(60))
        #expect(cluster.elections == 1)
        #expect(cluster.leader == leader)
    }

    @Test(
        "pitfall 25: a leader that reaches only one of four followers is replaced",
        arguments: seeds)
    func partialPartition(_ seed: UInt64) throws {
        var cluster = Cluster(5, seed: seed)
        let old = try cluster.elect().leader
        cluster.run(for: .seconds(1))
        cluster.cut(old, Array(cluster.others(than: old).dropFirst()))
        let new = try cluster.elect(otherThan: old, within: .seconds(2))
        cluster.run(for: .seconds(10))
        #expect(cluster.leader == new.leader)
        #expect(cluster.elections == 2)
    }

    @Test(
        "pitfall 21: two survivors in terms 5 and 1 elect a leader within 5 s",
        arguments: seeds)
    func differentTerms(_ seed: UInt64) throws {
        var cluster = Cluster(3, seed: seed)
        for id in cluster.membership.members { cluster.kill(id) }
        cluster[0].disk = .remembering(5)
        cluster[1].disk = .remembering(5)
        for (survivor, gone) in [(NodeID(0), NodeID(1)), (1, 0)] {
            var cluster = cluster
            cluster.unplug(gone)
            cluster.start(survivor)
            cluster.start(2)
            #expect(try cluster.elect().after < .seconds(5))
        }
    }

    @Test(
        "pitfall 23: a leader that stepped down in a partition is re-elected afterwards if its log is the longest",
        arguments: seeds)
    func exLeader(_ seed: UInt64) throws {
        var cluster = Cluster(3, seed: seed)
        let leader = try cluster.elect().leader
        let others = cluster.others(than: leader)
        cluster.handle(.proposed(command: [1]), at: leader)
        cluster.unplug(others[0])
        cluster.cut(leader, others)
        cluster.run(for: .seconds(1))
        #expect(cluster[leader].node?.state == .follower)
        cluster.cut = []
        #expect(try cluster.elect(within: .seconds(2)).leader == leader, "its log is the longer")
    }

    @Test(
        "pitfall 24: if both surviving peers request pre-votes at the same time, one of them is elected",
        arguments: seeds)
    func bothSurvivors(_ seed: UInt64) throws {
        var cluster = Cluster(3, seed: seed, timing: .withoutProbes)
        let old = try cluster.elect().leader
        cluster.run(for: .seconds(1))
        cluster.unplug(old)
        let survivors = cluster.others(than: old)
        cluster.cut(survivors[0], [survivors[1]])
        cluster.run(for: .milliseconds(700))
        cluster.cut = []
        #expect(try cluster.elect(within: .seconds(2)).leader != old)
    }

    @Test(
        "an isolated leader steps down, and follows the new leader when it is reconnected",
        arguments: seeds)
    func cutOff(_ seed: UInt64) throws {
        var cluster = Cluster(5, seed: seed)
        let old = try cluster.elect().leader
        cluster.run(for: .seconds(1))
        cluster.cut(old, cluster.others(than: old))
        let new = try cluster.elect(otherThan: old)
        cluster.run(for: .seconds(1))
        #expect(cluster[old].node?.state == .follower)
        cluster.cut = []
        cluster.run(for: .seconds(1))
        #expect(cluster[old].node?.leader == new.leader)
        #expect(cluster.elections == 2)
    }
}
