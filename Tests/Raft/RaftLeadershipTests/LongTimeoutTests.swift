@testable import Raft
import Testing

@testable import RaftTestKit

@Suite(
    "With a long election timeout, a crashed leader is replaced at once, but a silent leader is given time"
)
struct LongTimeoutTests {
    private let timing = Timing(shortestTimeout: .seconds(3))

    /// Returns a cluster whose leader holds the lease, together with that leader.
    private func settled() throws -> (Cluster, NodeID) {
        var cluster = Cluster(3, timing: timing)
        let leader = try cluster.elect().leader
        cluster.run(for: .seconds(4))
        return (cluster, leader)
    }

    @Test(
        "the minimum election timeout determines the maximum timeout and how long a stall the service survives",
        arguments: [
            (200, 400, 0), (1_000, 2_000, 400), (3_000, 4_500, 2_000), (3_333, 5_000, 2_200),
        ])
    func derivedDurations(shortest: Int, longest: Int, outage: Int) {
        let timing = Timing(shortestTimeout: .milliseconds(shortest))
        #expect(timing.electionTimeout == .milliseconds(shortest) ... .milliseconds(longest))
        #expect(timing.survivableOutage == .milliseconds(outage))
    }

    @Test(
        "with a 3 s election timeout, a follower suspects that a silent leader is dead only after 2.7 s",
        arguments: [false, true])
    func silence(isPrompted: Bool) {
        var follower = Scenario.following(1, timing: timing)
        // The peer that prompts this one has not heard the leader for 110 ms.
        let end = follower.now + .milliseconds(isPrompted ? 2_590 : 2_700)
        if isPrompted { follower.receive(.probe(5, isLeaderLate: true), from: 2) }
        while follower.node.deadline < end {
            #expect(follower.waitForDeadline().messages(to: 1) == [.probe(5)])
        }
        #expect(follower.waitForDeadline().observations == [.leaderSuspected(1, .silent)])
        #expect(follower.now == end)
    }

    @Test(
        "a connection-refused error speeds up the election, but the new leader still waits out the old lease"
    )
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

    @Test("a leader does not hand over to a follower that has missed three heartbeats")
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
        "a leader hands over to another follower if the first target dies before it has the whole log",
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

    @Test("the lease that a leader promises a client lasts at most 300 ms plus one round trip")
    func leaseForClient() throws {
        let (cluster, leader) = try settled()
        #expect(cluster[leader].node?.leaseForClient(at: cluster.now) == .milliseconds(301))
    }

    @Test(
        "one very late reply from a follower does not lengthen the lease that a leader promises to clients"
    )
    func leaseAfterSuspension() {
        var leader = Scenario.leading(timing: timing)
        leader.wait(.seconds(4))
        leader.receive(.appended(true, 5), from: 1, asked: leader.now - .seconds(2))
        leader.receive(.appended(true, 5), from: 1)
        #expect(leader.node.leaseForClient(at: leader.now) == .milliseconds(300))
    }

    @Test(
        "if all followers fall silent, a leader still lists them as successors in case it crashes"
    )
    func silentFollowers() throws {
        var (cluster, leader) = try settled()
        let others = cluster.others(than: leader)
        cluster.cut(leader, others)
        cluster.run(for: .seconds(2))
        #expect(cluster[leader].node?.successors(at: cluster.now) == [])
        #expect(cluster[leader].node?.successorsIfLeaderDies(at: cluster.now) == others)
    }

    @Test(
        "if a leader hands over while waiting out an earlier lease, its successor waits only for the remainder"
    )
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

    @Test(
        "no election timeout is recommended if the round trip plus the service's stop time is too long"
    )
    func advice() {
        var timing = Timing()
        #expect(timing.electionTimeout(forRoundTrip: .milliseconds(2_500)) != nil)
        timing.leaseNotice = .milliseconds(60)
        #expect(timing.electionTimeout(forRoundTrip: .milliseconds(2_500)) == nil)
    }

    @Test(
        "with the timeout that is recommended for a stall, the lease and the followers outlast it")
    func adviceForStall() throws {
        var timing = Timing()
        timing.leaseNotice = .milliseconds(60)
        for stall in stride(from: 100, through: 2_300, by: 100).map(Duration.milliseconds) {
            let timeout = try #require(
                timing.electionTimeout(forRoundTrip: .zero, surviving: stall))
            var advised = Timing(electionTimeout: timeout)
            advised.leaseNotice =
                Timing.serviceStopAllowance(forTimeout: timeout.lowerBound) + .milliseconds(10)
            #expect(advised.renewalWindow >= stall + advised.heartbeatPeriod * 2)
            #expect(advised.toleratedSilence >= stall + advised.heartbeatPeriod)
        }
        #expect(timing.electionTimeout(forRoundTrip: .zero, surviving: .milliseconds(2_400)) == nil)
    }
}
