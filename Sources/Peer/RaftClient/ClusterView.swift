package import Raft
package import RaftConfiguration
package import RaftWire

/// One peer's state as a client sees it, or the reason why the client could not get that state.
package struct PeerView: Hashable, Sendable {
    package enum Status: Hashable, Sendable {
        case answered(StateReport)
        case unreachable(UnreachableReason)

        var report: StateReport? { if case .answered(let report) = self { report } else { nil } }
    }

    /// The peer's entry in the client's configuration.
    package let peer: ClusterConfiguration.Peer

    package var status: Status

    package var id: NodeID { peer.id }

    package var report: StateReport? { status.report }

    package var unreachableReason: UnreachableReason? {
        if case .unreachable(let reason) = status { reason } else { nil }
    }
}

/// What a client has learned about all peers of a cluster at one moment.
///
/// ``ClusterClient`` builds a view from the replies to GetState. For each peer, in the order of the
/// cluster file, the view holds either the peer's report or the reason why there is none. It also
/// holds a few facts about the client's own cluster file, so that the file can be compared with
/// what the peers report.
///
/// A view is a plain value, and everything that is derived from it is a pure function.
/// ``agreement`` decides who leads, and RaftVerdict judges the cluster's health from a view. The
/// ``members`` that the peers report can differ from ``peers``, for example during a membership
/// change.
package struct ClusterView: Hashable, Sendable {
    /// The name of the cluster.
    package let cluster: String

    package var peers: [PeerView]

    /// The digest of the client's own `cluster.json`.
    ///
    /// It is `nil` if the digest is not known.
    package var configuration: ConfigurationDigest?

    /// Whether the client's own `cluster.json` names a key file.
    package var hasKeys = false

    /// The `bootstrap` setting in the client's own `cluster.json`, which allows the peers to create
    /// or recover a cluster without an operator.
    package var mayBootstrap = true

    /// Whether the client's own `cluster.json` leaves a recovery that can lose entries to the
    /// operator, even without `"bootstrap": false`.
    package var needsAllPeers = false

    /// The `preempt` setting in the client's own `cluster.json`, which turns the failback on.
    package var isPreempting = false

    /// The version of the client's own program, or `nil` if it is not known.
    package var clientVersion: String?

    /// The name of the client's cluster file for use in messages, such as `/etc/raft/web.json`.
    package var fileName = ClusterConfiguration.localPath

    /// The options that select this cluster on the client's machine, such as `--cluster web`.
    package var selectingOptions: [String] = []

    /// The path of `run-cluster.sh` if that script has started the peers, so that error messages
    /// can suggest its commands.
    package var script: String?

    /// Whether ``script`` has cut the network between the peers.
    package var isCutByScript = false

    /// How advice spells `raftctl` for a shell, which differs only for the cluster of ``script``.
    package var raftctlCommand = "raftctl"

    /// The path of `run-cluster.sh` if that script could start the peers of the client's file.
    package var launchScript: String?

    /// Whether the client's machine has a peer of this cluster, but not the IP address that the
    /// cluster file lists for that peer.
    package var hasLostOwnAddress = false

    /// The peers that are known to be on the client's own machine.
    package var localPeers: [NodeID] = []

    /// How long the client waited for the peers to reply.
    ///
    /// It is `nil` if the timeout is not known.
    package var replyTimeout: Duration?

    package var reports: [StateReport] { peers.compactMap(\.report) }

    /// The leader's description of what is blocking a membership change.
    ///
    /// It is `nil` if nothing is, or if the leader was not asked.
    package var waitingFor: String?

    /// The report of the peer that has the newest membership record.
    ///
    /// It is `nil` if no peer reports members, as in a cluster whose members are fixed by the
    /// cluster file.
    package var newestMembershipReport: StateReport? {
        func version(_ report: StateReport) -> MembershipRecord.Version {
            report.configuration?.membershipHeader?.version ?? .init(.zero, 0)
        }
        return reports.filter { !$0.members.isEmpty }.max { version($0) < version($1) }
    }

    /// The ids of the voting members.
    ///
    /// They come from the newest membership record that a peer reports, or from the client's
    /// configuration if there is none.
    package var members: [NodeID] { newestMembershipReport?.members ?? peers.map(\.id) }

    /// Whether the peers report a member for which the client has no address.
    package var hasUnknownMembers: Bool { members.contains { address(of: $0) == nil } }

    /// The ids of the peers that the client's own cluster file lists.
    package var listedIDs: [NodeID] {
        peers.prefix(configuration?.peerCount ?? peers.count).map(\.id)
    }

    package var membersDifferFromFile: Bool {
        newestMembershipReport != nil && Set(members) != Set(listedIDs)
    }

    /// The report of the leader that a majority agrees on.
    ///
    /// It is `nil` if there is no such leader.
    package var leaderReport: StateReport? {
        agreement.agreedLeader.flatMap { report(of: $0.leader) }
    }

    /// The number of members that form a majority.
    package var quorum: Int { members.count / 2 + 1 }

    /// Whether every peer that still matters has either replied or is known to be unreachable.
    package var isComplete: Bool { ids(unreachableBecause: .noAnswer).allSatisfy(isFormerMember) }

    /// This view without the peers that are neither members nor in the cluster file.
    ///
    /// Suppose that a command starts while the dead db3 is being removed. The client learns of db3
    /// while it is still a member, and goes on querying it after the change. The command must not
    /// wait for db3 to answer.
    package var withoutFormerMembers: ClusterView {
        var view = self
        view.peers.removeAll { isFormerMember($0.id) }
        return view
    }

    private func isFormerMember(_ id: NodeID) -> Bool {
        !listedIDs.contains(id) && !members.contains(id)
    }

    package func report(of id: NodeID) -> StateReport? { peers.first { $0.id == id }?.report }

    /// Returns the ids of the peers that are unreachable for the given reason.
    package func ids(unreachableBecause reason: UnreachableReason) -> [NodeID] {
        peers.filter { $0.status == .unreachable(reason) }.map(\.id)
    }

    /// Returns the ids of the peers whose reports satisfy a condition.
    package func ids(where isWanted: (StateReport) -> Bool) -> [NodeID] {
        reports.filter(isWanted).map(\.id)
    }

    package func withModifiedReports(_ change: (inout StateReport) -> Void) -> ClusterView {
        var view = self
        for index in peers.indices {
            guard var report = peers[index].report else { continue }
            change(&report)
            view.peers[index].status = .answered(report)
        }
        return view
    }

    /// Returns a peer's address in the client's configuration, or `nil` if the peer is unknown.
    package func address(of id: NodeID) -> PeerAddress? {
        peers.first { $0.id == id }?.peer.address
    }
}

extension ClusterView {
    /// Creates a view from the given reports.
    ///
    /// Any other peer in the cluster file counts as not having replied.
    package init(of reports: [StateReport], in file: ClusterConfiguration) {
        let peers = file.peers.map { peer in
            let report = reports.first { $0.id == peer.id }
            return PeerView(
                peer: peer, status: report.map { .answered($0) } ?? .unreachable(.noAnswer))
        }
        self.init(
            cluster: file.cluster, peers: peers, isPreempting: file.isPreempting,
            fileName: file.fileName,
            selectingOptions: file.selectingOptions, script: file.script,
            raftctlCommand: file.raftctlCommand)
    }
}

/// The reason why a client has no usable reply from a peer.
package enum UnreachableReason: Hashable, Sendable {
    /// No reply arrived in time.
    case noAnswer
    /// The peer's host reports that no process listens on the port.
    ///
    /// A firewall that rejects datagrams has the same effect.
    case refused
    case noRoute
    /// The peer's host name could not be resolved.
    ///
    /// The value is the resolver's error message.
    case unknownHost(String)
    /// The lookup of the peer's host name got no response from any name server within the given
    /// time.
    case unresolved(String, within: Duration)
    /// The peer's replies are not signed, although the client has a key and requires signatures.
    case unsigned
    /// A peer with a different id replies at the peer's address.
    case otherPeer(NodeID)
    /// The peer's reply does not end, because every page announces another one.
    case tooManyPages
}

extension UnreachableReason: CustomStringConvertible {
    /// Describes the reason for a peer at `address`, without blaming a firewall on loopback.
    package func description(at address: PeerAddress) -> String {
        self == .refused && address.isLoopback
            ? "connection refused: no process listens" : description
    }

    package var description: String {
        switch self {
        case .noAnswer: "no answer in time"
        case .refused: "connection refused: no process listens, or a firewall rejects"
        case .tooManyPages: "its reply does not end"
        case .noRoute: "no route to that host"
        case .unknownHost(let reason): "its name cannot be looked up: \(reason)"
        case .unresolved(let name, let timeout):
            "\(name) was not resolved within \(timeout.roundedDescription): is the name server reachable?"
        case .unsigned: "its replies are not signed: does it have the key file?"
        case .otherPeer(let id): "peer \(id) answers there: was it started with another file?"
        }
    }
}

extension Duration {
    /// The duration rounded to tenths of a second, such as `0.5 s`.
    ///
    /// A duration that would round to zero is given in milliseconds.
    fileprivate var roundedDescription: String {
        let tenths = (milliseconds + 50) / 100
        guard tenths > 0 else { return "\(milliseconds) ms" }
        return tenths % 10 == 0 ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
    }
}
