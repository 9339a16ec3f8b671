package import Raft
package import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Tells apart peers that are down from peers that only the client cannot reach, or that have not
// joined yet.
extension ClusterView {
    /// A leader that holds its lease, or that one of the answering peers still follows.
    ///
    /// Such a leader can exist although no majority answers the client. Suppose that each machine's
    /// firewall accepts only replies. Peers 1, 2 and 3 send to each other from their own ports, so
    /// their datagrams count as replies, and peer 1 leads. But `raftctl` uses another port, and
    /// reaches only the peer on its own machine. A recovery would be the wrong advice.
    package var activeLeader: NodeID? {
        if let holder = reports.first(where: { $0.isLeader && $0.holdsLease }) { return holder.id }
        let follower = reports.first { report in
            guard let leader = report.leader else { return false }
            return self.report(of: leader) == nil && !report.hasGivenUpOnLeader
        }
        return follower?.leader
    }

    /// The members that have not replied to the client.
    var absentMembers: [NodeID] { members.filter { report(of: $0) == nil } }

    /// Whether the client's cluster file is one that `raftctl invite` and `leave` work with.
    package var isInstalled: Bool {
        fileName == "\(ClusterConfiguration.systemDirectory)/\(cluster).json"
            && !machines.hasSharedHosts
    }

    /// Returns whether a silent peer is not a member yet, so that its machine probably has no
    /// `raftd` to start.
    func needsInvitation(_ id: NodeID) -> Bool {
        isInstalled && listedIDs.contains(id) && !members.contains(id)
            && !peersPossiblyBehindFirewall(among: [id]).isEmpty
    }

    /// Returns whether a peer without a vote may be an old machine whose name a new one has taken.
    ///
    /// No leader sends to such a machine. Its report looks like that of a new disk that the leader
    /// has not reached yet, so the advice has to cover both.
    func mayHaveBeenReplaced(_ id: NodeID) -> Bool {
        guard isInstalled, let peer = report(of: id) else { return false }
        return peer.leader == nil && !peer.members.isEmpty
    }

    /// One finding for each group of unreachable peers that need the same advice.
    var unreachableFindings: [Finding] {
        peers.compactMap(\.unreachableReason).distinct.flatMap { reason -> [Finding] in
            let ids = ids(unreachableBecause: reason)
            let groups = [ids.filter { !needsInvitation($0) }, ids.filter(needsInvitation)]
            return groups.filter { !$0.isEmpty }.map { Finding(.unreachable, $0) }
        }
    }

    /// Returns those of the given peers whose refusal or silence a firewall could explain.
    package func peersPossiblyBehindFirewall(among ids: [NodeID]) -> [NodeID] {
        peers.filter { peer in
            ids.contains(peer.id) && !machines.areLoopback([peer.id])
                && [.refused, .noAnswer, .noRoute].contains(peer.unreachableReason)
        }.map(\.id)
    }
}
