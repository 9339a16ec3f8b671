import Raft
import Testing

@Suite("Under a long timeout, proof of death acts at once, and silence waits")
struct LongTimeoutTests {
    private let timing = Timing(shortestTimeout: .seconds(3))

    /// A cluster whose leader holds the lease.
    private func settled() throws -> (Cluster, NodeID) {
        var cluster = Cluster(3, timing: timing)
        let leader = try cluster.elect().leader
        cluster.run(for: .seconds(4))
        return (cluster, leader)
    }

    @Test(
        "the longest timeout and the survived pause follow from the shortest timeout",
        arguments: [
            (200, 400, 0), (1_000, 2_000, 400), (3_000, 4_500, 2_000), (3_333, 5_000, 2_200),
        ])
    func spans(shortest: Int, longest: Int, pause: Int) {
        let timing = Timing(shortestTimeout: .milliseconds(shortest))
        #expect(timing.electionTimeout == .milliseconds(shortest) ... .milliseconds(longest))
        #expect(timing.survivableOutage == .milliseconds(pause))
    }

    @Test(
        "a silent leader is suspected after 2.7 s, whatever prompted the probes",
        arguments: [false, true])
    func silence(isPrompted: Bool) {
        var follower = Scenario.following(1, timing: timing)
        let end = follower.now + .milliseconds(2_700)
        if isPrompted { follower.receive(.probe(5, isLeaderLate: true), from: 2) }
        while follower.node.deadline < end {
            #expect(follower.waitForDeadline().messages(to: 1) == [.probe(5)])
        }
        #expect(follower.waitForDeadline().observations == [.leaderSuspected(1, .silent)])
        #expect(follower.now == end)
    }

    @Test("a refusal during the silence hastens the election, but not the lease")
    func refusal() throws {
        var (cluster, leader) = try settled()
        let end = try cluster.now + #require(cluster[leader].node?.lease(at: cluster.now))
        cluster.unplug(leader)
        cluster.run(for: .seconds(1))
        #expect(cluster.elections == 1)
        cluster[leader].isHostUp = true
        let next = try cluster.elect(otherThan: leader, within: .milliseconds(200)).leader
        #expect(try #require(cluster[next].node?.leaseFreeFrom) > end)
    }

    @Test("a follower that has missed three rounds is no successor")
    func deadSuccessor() throws {
        var (cluster, leader) = try settled()
        let others = cluster.others(than: leader)
        cluster.unplug(others[0])
        cluster.run(for: .milliseconds(310))
        let node = try #require(cluster[leader].node)
        #expect(node.successors(at: cluster.now) == [others[1]])
        #expect(node.transferRefusal(to: others[0], at: cluster.now) == .noLiveFollower(others[0]))
    }

    @Test(
        "a hand-over turns to another follower if its target dies before it has the log",
        arguments: [false, true])
    func dyingSuccessor(isNamed: Bool) throws {
        var (cluster, leader) = try settled()
        let successors = try #require(cluster[leader].node?.successors(at: cluster.now))
        cluster.unplug(successors[0])
        cluster.handle(.proposed(command: [1]), at: leader)
        cluster.handle(.transferRequested(to: isNamed ? successors[0] : nil), at: leader)
        cluster.run(for: .milliseconds(350))
        #expect(cluster.leader == successors[1])
    }

    @Test("a client is told of 300 ms of the lease and a round trip")
    func toldLease() throws {
        let (cluster, leader) = try settled()
        #expect(cluster[leader].node?.leaseForClient(at: cluster.now) == .milliseconds(301))
    }

    @Test("a pause of a follower does not lengthen the lease that clients are told")
    func toldAfterPause() {
        var leader = Scenario.leading(timing: timing)
        leader.wait(.seconds(4))
        leader.receive(.appended(true, 5), from: 1, asked: leader.now - .seconds(2))
        leader.receive(.appended(true, 5), from: 1)
        #expect(leader.node.leaseForClient(at: leader.now) == .milliseconds(300))
    }

    @Test("followers that are paused stay in the will")
    func pausedFollowers() throws {
        var (cluster, leader) = try settled()
        let others = cluster.others(than: leader)
        cluster.cut(leader, others)
        cluster.run(for: .seconds(2))
        #expect(cluster[leader].node?.successors(at: cluster.now) == [])
        #expect(cluster[leader].node?.successorsAfterDeath(at: cluster.now) == others)
    }

    @Test("a leader that still waits for an earlier lease hands on only the rest of that wait")
    func secondHandOver() throws {
        var (cluster, first) = try settled()
        cluster.unplug(first)
        let second = try cluster.elect(otherThan: first).leader
        let end = try #require(cluster[second].node?.leaseFreeFrom)
        cluster.run(for: .milliseconds(10))
        cluster.handle(.transferRequested(to: nil), at: second)
        let third = try cluster.elect(otherThan: second).leader
        let start = try #require(cluster[third].node?.leaseFreeFrom)
        #expect((end...end + .milliseconds(20)).contains(start))
    }

    @Test("no timeout is advised whose time to stop leaves no room for the round trip")
    func advice() {
        var timing = Timing()
        #expect(timing.electionTimeout(forRoundTrip: .milliseconds(2_500)) != nil)
        timing.leaseNotice = .milliseconds(60)
        #expect(timing.electionTimeout(forRoundTrip: .milliseconds(2_500)) == nil)
    }
}
