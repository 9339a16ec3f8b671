package import Raft
package import RaftConfiguration
package import RaftWire

/// The state of one peer, or why it is unknown.
package struct PeerView: Hashable, Sendable {
    package enum Status: Hashable, Sendable {
        case answered(StateReport)
        case unreachable(UnreachableReason)
    }

    /// The peer, as the configuration describes it.
    package let peer: ClusterConfiguration.Peer

    package var status: Status

    package var id: NodeID { peer.id }

    package var report: StateReport? {
        if case .answered(let report) = status { report } else { nil }
    }

    package var unreachableReason: UnreachableReason? {
        if case .unreachable(let reason) = status { reason } else { nil }
    }
}

/// The states of all configured peers, in the order of the file.
package struct ClusterView: Hashable, Sendable {
    /// The name of the cluster.
    package let cluster: String

    package var peers: [PeerView]

    /// The digest of the client's own `cluster.json`; `nil` if that is not known.
    package var configuration: ConfigurationDigest?

    /// Whether the client's own `cluster.json` names a key file.
    package var hasKeys = false

    /// The key `bootstrap` of the client's own `cluster.json`.
    package var mayBootstrap = true

    /// What sentences call the client's own file, such as `/etc/raft/web.json`.
    package var fileName = ClusterConfiguration.localPath

    /// The path of `run-cluster.sh` if it has started the peers, so that advice can name its commands.
    package var script: String?

    /// How long the peers had to answer; `nil` if that is not known.
    package var patience: Duration?

    package var reports: [StateReport] { peers.compactMap(\.report) }

    /// What a change of the members waits for, if the leader was asked.
    package var waitingFor: String?

    /// The report with the newest record of the members; `nil` in a fixed cluster.
    package var newestMembers: StateReport? {
        func version(_ report: StateReport) -> MembershipRecord.Version {
            report.configuration?.standing?.version ?? .init(.zero, 0)
        }
        return reports.filter { !$0.members.isEmpty }.max { version($0) < version($1) }
    }

    /// The peers whose votes count: those that the peers report, otherwise the configured ones.
    package var members: [NodeID] { newestMembers?.members ?? peers.map(\.id) }

    package var hasUnknownMembers: Bool { members.contains { address(of: $0) == nil } }

    /// The ids in the client's own file.
    package var listedIDs: [NodeID] {
        peers.prefix(configuration?.peerCount ?? peers.count).map(\.id)
    }

    package var hasOtherMembers: Bool { newestMembers != nil && Set(members) != Set(listedIDs) }

    /// The report of the agreed leader.
    package var leaderReport: StateReport? {
        agreement.leadership.flatMap { report(of: $0.leader) }
    }

    /// How many of the members make a majority.
    package var quorum: Int { members.count / 2 + 1 }

    /// Whether every peer has answered, or is known to be unable to.
    package var isComplete: Bool { ids(.noAnswer).isEmpty }

    package func report(of id: NodeID) -> StateReport? { peers.first { $0.id == id }?.report }

    /// The ids of the peers that are unreachable for this reason.
    package func ids(_ reason: UnreachableReason) -> [NodeID] {
        peers.filter { $0.status == .unreachable(reason) }.map(\.id)
    }

    /// The ids of the peers whose reports satisfy a condition.
    package func ids(where isWanted: (StateReport) -> Bool) -> [NodeID] {
        reports.filter(isWanted).map(\.id)
    }

    package func changingReports(_ change: (inout StateReport) -> Void) -> ClusterView {
        var view = self
        for index in peers.indices {
            guard var report = peers[index].report else { continue }
            change(&report)
            view.peers[index].status = .answered(report)
        }
        return view
    }

    /// The address of a peer in the configuration.
    package func address(of id: NodeID) -> PeerAddress? {
        peers.first { $0.id == id }?.peer.address
    }
}

extension ClusterView {
    /// The view in which these peers have answered, and the other peers of the file have not.
    package init(of reports: [StateReport], in file: ClusterConfiguration) {
        let peers = file.peers.map { peer in
            let report = reports.first { $0.id == peer.id }
            return PeerView(
                peer: peer, status: report.map { .answered($0) } ?? .unreachable(.noAnswer))
        }
        self.init(cluster: file.cluster, peers: peers, fileName: file.fileName)
    }
}

package enum UnreachableReason: Hashable, Sendable {
    /// Nothing came back in time.
    case noAnswer
    /// Its host reports that no process listens there; a firewall that rejects does the same.
    case refused
    case noRoute
    /// Its name has no address, for this reason.
    case unknownHost(String)
    /// Its name was not looked up in time: no name server answered.
    case unresolved(String, within: Duration)
    /// Its replies are not signed, although this program has a key.
    case unsigned
    /// Another peer answers at its address.
    case otherPeer(NodeID)
    /// Each page of its reply announces another one.
    case endless
}

extension UnreachableReason: CustomStringConvertible {
    package var description: String {
        switch self {
        case .noAnswer: "no answer in time"
        case .refused: "connection refused: no process listens, or a firewall rejects"
        case .endless: "its reply does not end"
        case .noRoute: "no route to that host"
        case .unknownHost(let reason): "its name cannot be looked up: \(reason)"
        case .unresolved(let name, let span):
            "\(name) was not resolved within \(span.inTenths): is the name server reachable?"
        case .unsigned: "its replies are not signed: does it have the key file?"
        case .otherPeer(let id): "peer \(id) answers there: was it started with another file?"
        }
    }
}

extension Duration {
    /// The duration in seconds, such as `0.5 s`; below a tenth in milliseconds.
    fileprivate var inTenths: String {
        let tenths = (milliseconds + 50) / 100
        guard tenths > 0 else { return "\(milliseconds) ms" }
        return tenths % 10 == 0 ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
    }
}
