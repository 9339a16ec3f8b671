internal import RaftCommandLine
package import Raft
package import RaftWire

// Whether there is one cluster, and whether its members are those of the file.
extension ClusterView {
    /// Whether there is an agreed leader, and no second history that may have one too.
    package var hasOneLeader: Bool { agreement.leadership != nil && twoHistories == nil }

    var memberFindings: [Finding] {
        // A founder with entries names its elder among the two histories.
        Stranger.findings(reports.filter(\.otherHistory.isEmpty).map { ($0.id, $0.stranger) })
            + [twoHistories, joining, otherMembers ?? change, lastUpgrade].compactMap(\.self)
    }

    /// Which peers have which history, and how to keep either; `nil` if there is only one.
    private var twoHistories: Finding? {
        guard let one = reports.first(where: { !$0.otherHistory.isEmpty }) else { return nil }
        let history = one.configuration?.standing?.history
        let own = ids { $0.configuration?.standing?.history == history }
            .filter { !one.otherHistory.contains($0) }
        let others = Set(one.otherHistory + ids { $0.lastLog != .zero }).subtracting(own).sorted()
        return Finding(
            .outage, own + others,
            "there are two histories, one on \(own.asPeers) and another on \(others.asPeers)",
            remedy:
                "to keep either, stop the peers of the other, empty their data directories, and start them"
        )
    }

    /// The finding if the members are not the peers of this view.
    var otherMembers: Finding? {
        guard let members = newestMembers?.members, Set(members) != Set(listedIDs) else {
            return nil
        }
        return Finding(
            .outage, members,
            "the members are \(members.asPeers), not those of this machine's cluster.json",
            remedy: waitingFor.map { "a change waits, because \($0.printable)" }
                ?? "see raftctl members")
    }

    private var change: Finding? {
        guard leaderReport?.isChanging == true else { return nil }
        return Finding(
            .warning, [], "the members are changing",
            remedy: waitingFor.map { "that waits, because \($0.printable)" }, holdsRollout: true)
    }

    private var key: String { "\"bootstrap\": false" }

    /// The empty peers that may only join, and hear no cluster.
    private var waitingToJoin: [NodeID] {
        ids { !$0.mayBootstrap && $0.isEmpty && $0.stranger == nil }
    }

    private var joining: Finding? {
        guard restraint == nil else { return nil }
        return waitingToJoin.finding(.warning, "waits", "wait", "to join, because of \(key)")
    }

    /// Why no election can give a leader before the operator acts; it is part of the outcome.
    var restraint: Finding? {
        let empty = waitingToJoin
        if !empty.isEmpty, reports.allSatisfy(\.isEmpty) {
            return Finding(
                .outage, empty,
                "no peer that answers has a cluster to join, and \(key) forbids \(empty.asPeers) to found one",
                remedy: "start a member, or if all disks are new, remove the key for one start")
        }
        guard agreement.leadership == nil, newestMembers != nil, empty.isEmpty,
            !reports.contains(where: \.isLeader), listedIDs.allSatisfy({ report(of: $0) != nil }),
            reports.count(where: { $0.mayVote == true }) < quorum,
            reports.contains(where: { !$0.mayBootstrap })
        else { return nil }
        return Finding(
            .outage, [],
            "too few members answer with their disks, and with \(key) the cluster waits",
            remedy:
                "start the members, or mount their disks; if those are gone for good, type raftctl recover"
        )
    }

    /// The advice before the last peer of a fixed cluster is upgraded.
    private var lastUpgrade: Finding? {
        let earlier = ids(where: \.isEarlierVersion)
        guard earlier.count == 1, outdatedPeers.isEmpty, reports.count == peers.count else {
            return nil
        }
        return Finding(
            .advice, earlier,
            "after the upgrade of \(earlier.asPeers) there is no way back, because the peers then "
                + "record their members, and earlier programs refuse those data directories",
            remedy: "export the store first")
    }

    private var listedIDs: [NodeID] {
        peers.prefix(configuration?.peerCount ?? peers.count).map(\.id)
    }
}

extension StateReport {
    /// Whether the peer has neither a term nor a record.
    fileprivate var isEmpty: Bool { term == .zero && configuration?.standing?.history == nil }
}

extension Stranger {
    /// A finding for each kind among the strangers that these peers hear.
    package static func findings(_ heard: [(peer: NodeID, stranger: Stranger?)]) -> [Finding] {
        [Kind.foreign, .member, .elder].compactMap { kind in
            let hearing = heard.filter { $0.stranger?.kind == kind }
            guard let first = hearing.first?.stranger else { return nil }
            let machine = "\(first.id) at \(first.address.printable)"
            let (severity, verb, rest): (Finding.Severity, String, String) =
                switch kind {
                case .elder:
                    (
                        .warning, "found",
                        "no cluster, because peer \(machine) already belongs to one"
                    )
                case .member:
                    (.warning, "hear", "the missing member \(machine), so no recovery begins")
                case .foreign:
                    (.outage, "hear", "peer \(machine), which has another history of this cluster")
                }
            return hearing.map(\.peer).finding(
                severity, verb + "s", verb, rest, remedy: kind.remedy)
        }
    }
}
