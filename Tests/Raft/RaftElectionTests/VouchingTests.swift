import Raft
import Testing

@testable import RaftTestKit

/// Pitfall 9: a peer whose disk was replaced must not vote twice in a term that it has forgotten.
@Suite("A peer reports that it cannot vote, and the operator can vouch for it (pitfall 9)")
struct VouchingTests {
    @Test(
        "a peer without voting rights reports which peers it is still waiting for"
    )
    func awaited() {
        var peer = Scenario.recovering(peers: [0, 1, 2, 3, 4])
        let started = peer.now
        var reports: [Observation] = []
        for other: NodeID in [1, 3] { peer.receive(.probeReply(3), from: other) }
        #expect(peer.node.awaitedPeers == [2, 4])
        while reports.isEmpty { reports += peer.waitForDeadline().observations }
        #expect(reports == [.votingRightsAwaited([2, 4])])
        #expect("\(reports[0])" == "cannot vote: waits for peers 2, 4")
        #expect(Duration.milliseconds(300) ... .milliseconds(1_200) ~= peer.now - started)
        while peer.now < started + .seconds(3) { reports += peer.waitForDeadline().observations }
        #expect(reports.count == 1)
        peer.receive(.probeReply(3), from: 4)
        while peer.now < started + .seconds(4) { reports += peer.waitForDeadline().observations }
        #expect(reports.last == .votingRightsAwaited([2]))
        peer.receive(.probeReply(3), from: 2)
        #expect(peer.node.awaitedPeers.isEmpty)
    }

    @Test(
        "a peer gets its voting rights at once when the operator vouches that it has never run before"
    )
    func vouched() {
        var peer = Scenario.recovering(peers: [0, 1, 2, 3, 4])
        peer.receive(.append(3, by: 1), from: 1)
        let outcome = peer.step(.firstRunVouched)
        #expect(outcome.observations == [.votingRightsVouched])
        #expect(outcome.saved?.state == .remembering(3))
        #expect(peer.node.awaitedPeers.isEmpty)
        let heard = peer.receive(.append(3, by: 1), from: 1)
        #expect(heard.messages.last?.message == .appended(true, 3))
        #expect(peer.step(.firstRunVouched) == .nothing)
        peer.now = peer.now + .seconds(1)
        let vote = peer.receive(.vote(4, for: 2), from: 2)
        #expect(vote.messages == peer.reply(.voted(true, 4), to: 2))
    }

    @Test(
        "the operator can unblock an election by vouching that a new peer has never run before"
    )
    func stuckMajority() throws {
        var cluster = Cluster(5, restoring: .empty)
        for id: NodeID in [3, 4] { cluster.unplug(id) }
        let leader = try cluster.elect().leader
        cluster.start(3)
        cluster.run(for: .seconds(2))
        cluster.unplug(leader)
        cluster.run(for: .seconds(5))
        #expect(cluster.leader == nil)
        #expect(cluster[3].node?.awaitedPeers == [4])
        cluster.handle(.firstRunVouched, at: 3)
        _ = try cluster.elect(otherThan: leader)
    }

    @Test(
        "vouching that the first peer has never run does not stop a second peer from bootstrapping with it"
    )
    func newCluster() throws {
        var cluster = Cluster(3, restoring: .empty)
        for id in cluster.membership.members { cluster.unplug(id) }
        cluster.start(0)
        cluster.run(for: .milliseconds(100))
        cluster.handle(.firstRunVouched, at: 0)
        cluster.run(for: .seconds(1))
        cluster.start(1)
        _ = try cluster.elect()
    }

    @Test(
        "a peer that the operator declared to be new keeps its voting rights when it finds an existing cluster"
    )
    func lateVeto() {
        var peer = Scenario.recovering()
        #expect(peer.step(.firstRunVouched).saved == nil)
        peer.receive(.probeReply(4), from: 1)
        #expect(peer.node.durable == .remembering(4))
    }

    @Test(
        "the only peer of a new cluster bootstraps and leads without the operator's confirmation")
    func alone() {
        var peer = Scenario(peers: [0], restoring: .empty)
        #expect(peer.step(.clockAdvanced).observations == [.bootstrapped])
        #expect(
            peer.waitForDeadline().observations.last
                == .leadershipWon(1, votes: 1, of: 1, .firstStart))
    }
}
