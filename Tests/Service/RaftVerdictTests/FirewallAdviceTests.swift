import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("The advice when a firewall may hide peers from raftctl")
struct FirewallAdviceTests {
    /// Returns a view of the machines db1 to db3, of which db1 leads and holds its lease.
    private func view(
        hiding ids: [UInt64], _ reason: UnreachableReason = .refused,
        on host: (Int) -> String = { "db\($0)" }
    ) throws -> ClusterView {
        var view = try servingView()
        view.peers = zip(try cluster(of: 3, on: host).peers, view.peers).map {
            PeerView(
                peer: $0, status: ids.contains($0.id.number) ? .unreachable(reason) : $1.status)
        }
        return view
    }

    @Test(
        "the firewall is named for any number of peers on other machines, and never for loopback",
        arguments: [[1], [3], [1, 2], [2, 3], [1, 2, 3]] as [[UInt64]],
        [UnreachableReason.refused, .noAnswer, .noRoute])
    func firewall(hidden: [UInt64], reason: UnreachableReason) throws {
        #expect(try view(hiding: hidden, reason).verdict.description.contains("firewall"))
        let local = try view(hiding: hidden, reason) { _ in "127.0.0.1" }
        #expect(!local.texts.joined().contains("firewall"))
    }

    @Test(
        "nobody is advised to check the power of the machine on which raftctl runs",
        arguments: [UnreachableReason.noAnswer, .noRoute])
    func ownMachine(reason: UnreachableReason) throws {
        func advice(about ids: UInt64...) throws -> String {
            var view = try view(hiding: ids, reason)
            view.localPeers = [NodeID(2)]
            return view.verdict.remedyText(for: Finding(.unreachable, ids.map { NodeID($0) }))
        }
        let local = "check the firewall on db2, and see if raftd is frozen or too busy there"
        let remote = "check the power, the network and the firewall"
        #expect(try advice(about: 2) == local)
        #expect(try advice(about: 3) == "\(remote) there")
        #expect(try advice(about: 2, 3) == "\(local); on db3, \(remote)")
    }

    @Test("the firewall is not blamed for a peer that replies without a signature")
    func unsigned() throws {
        #expect(try !view(hiding: [2, 3], .unsigned).texts.joined().contains("firewall"))
    }

    @Test("raftctl recover is not suggested while a peer holds the lease or hears its leader")
    func activeLeader() throws {
        #expect(
            try view(hiding: [2, 3]).verdict.description.hasSuffix(
                ": db1 still leads, so check the firewall on db2 and db3"))
        #expect(
            try view(hiding: [1, 3]).verdict.description.hasSuffix(
                ": db1 still leads, so check the firewall on db1 and db3"))
        #expect(
            try view(hiding: [2, 3]) { _ in "127.0.0.1" }.verdict.description.hasSuffix(
                ": bring back peer 2 or peer 3"))
    }

    @Test("a peer is not said to lead because a follower that has given up on it still hears it")
    func formerLeader() throws {
        let view = try view(hiding: [1, 3]).withModifiedReports { $0.hasLostLeader = true }
        #expect(!view.verdict.description.contains("still leads"))
    }

    @Test("raftctl recover is suggested once the lease has ended, or the leader is silent")
    func lostLeader() throws {
        func advice(on survivor: String) -> String {
            " and check the firewall there, or see raftctl recover if they are gone for good; but "
                + "if \(survivor) was removed or replaced earlier, a recovery can run the service twice"
        }
        let leader = try view(hiding: [2, 3]).withModifiedReports { $0.holdsLease = false }
        #expect(leader.verdict.description.hasSuffix("bring back db2 or db3" + advice(on: "db1")))
        let follower = try view(hiding: [1, 3]).withModifiedReports {
            $0.silentMembers = [NodeID(1)]
        }
        #expect(follower.verdict.description.hasSuffix("bring back db1 or db3" + advice(on: "db2")))
    }

    @Test("a machine that has lost its address is pointed to --move, unless a peer answers")
    func lostAddress() throws {
        for hidden: [UInt64] in [[1, 2, 3], [1, 2]] {
            var moved = try view(hiding: hidden)
            moved.hasLostOwnAddress = true
            let advice = moved.verdict.description
            #expect(advice.contains("raftctl update demo --move") == (hidden.count == 3))
            #expect(advice.contains("firewall") == (hidden.count == 2))
        }
    }

    @Test("a follower that hears its leader does not claim that the service is down")
    func summary() throws {
        #expect(try view(hiding: [1, 3]).verdict.summary.hasPrefix("demo may be down; "))
    }
}
