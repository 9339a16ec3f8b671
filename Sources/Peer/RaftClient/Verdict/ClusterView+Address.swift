internal import RaftCommandLine
internal import Raft
internal import RaftWire

// Whether the floating addresses can move.
extension ClusterView {
    var addressFindings: [Finding] { [differentAddresses].compactMap(\.self) + unfit }

    /// The finding if the peers that may lead have different addresses.
    ///
    /// That is how a new address is rolled out, so it holds up no rollout.
    private var differentAddresses: Finding? {
        let peers = reports.filter {
            $0.command != nil && $0.priority != 0 && members.contains($0.id)
        }
        var kinds: [String?] = []
        for peer in peers where !kinds.contains(peer.command?.addresses) {
            kinds.append(peer.command?.addresses)
        }
        guard kinds.count > 1 else { return nil }
        let parts = kinds.map { kind in
            let ids = peers.filter { $0.command?.addresses == kind }.map(\.id)
            return "\(kind?.printable ?? "none") on \(ids.asPeers)"
        }
        return Finding(
            .fault, peers.map(\.id),
            "the floating addresses differ (\(parts.joined(separator: "; ")))",
            remedy: "give raftd the same --floating-ip everywhere", holdsRollout: false)
    }

    /// The followers that lack the interface, the network or the carrier; the outcome names a leader.
    private var unfit: [Finding] {
        let peers = reports.filter {
            $0.isUnfit && $0.priority != 0 && members.contains($0.id) && $0.id != leaderReport?.id
        }
        return peers.map { peer in
            let reason = peer.command?.reason?.printable ?? "it cannot have the floating address"
            return Finding(
                successors.isEmpty ? .fault : .warning, [peer.id],
                "peer \(peer.id) cannot lead, because \(reason)",
                remedy: "check its network, and its --floating-ip")
        }
    }
}

extension StateReport {
    var isUnfit: Bool { command?.isUnfit == true }
}
