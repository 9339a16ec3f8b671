package import Raft
package import RaftClient
internal import RaftWire

// Tells apart peers that are down from peers that only the client cannot reach.
extension ClusterView {
    /// A leader that holds its lease, or that one of the answering peers still hears.
    ///
    /// Such a leader can exist although no majority answers the client. Suppose that each machine's
    /// firewall accepts only replies. Peers 1, 2 and 3 send to each other from their own ports, so
    /// their datagrams count as replies, and peer 1 leads. But `raftctl` uses another port, and
    /// reaches only the peer on its own machine. A recovery would be the wrong advice.
    package var activeLeader: NodeID? {
        if let holder = reports.first(where: { $0.isLeader && $0.holdsLease }) { return holder.id }
        let follower = reports.first { report in
            guard let leader = report.leader else { return false }
            return self.report(of: leader) == nil && !report.silentMembers.contains(leader)
        }
        return follower?.leader
    }

    /// Returns those of the given peers whose refusal or silence a firewall could explain.
    package func peersPossiblyBehindFirewall(among ids: [NodeID]) -> [NodeID] {
        peers.filter { peer in
            ids.contains(peer.id) && !machines.areLoopback([peer.id])
                && [.refused, .noAnswer, .noRoute].contains(peer.unreachableReason)
        }.map(\.id)
    }
}
