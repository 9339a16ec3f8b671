package import Raft
internal import RaftClient
package import RaftWire

// Whether there is one cluster with one leader, and whether its members are those of the file.
extension ClusterView {
    /// Why there is no leader, or that it lacks the lease.
    var electionFindings: [Finding] {
        if let leader = leaderReport {
            return leader.holdsLease ? [] : [Finding(.noLease, [leader.id])]
        }
        let exhausted = find(.termsExhausted) { $0.term == .last }
        if let found = exhausted.first ?? restraint { return [found] }
        if reports.count >= quorum, !reports.contains(where: \.wouldLead) {
            return [Finding(.noEligiblePeer, reports.map(\.id))]
        }
        return switch agreement {
        case .tooFewAnswer: [Finding(.noMajority, members.filter { report(of: $0) == nil })]
        case .doubled(let leaders, let term): [Finding(.twoLeaders, leaders, detail: "\(term)")]
        case .leader, .nobodyNamed, .leaderSilent, .leaderDenies, .divided: [Finding(.noLeader)]
        }
    }

    /// Why no election can give a leader before the operator acts.
    private var restraint: Finding? {
        let empty = ids(where: \.waitsToJoin)
        if !empty.isEmpty, reports.allSatisfy(\.isEmpty) { return Finding(.nothingToJoin, empty) }
        guard newestMembers != nil, empty.isEmpty,
            !reports.contains(where: \.isLeader), listedIDs.allSatisfy({ report(of: $0) != nil }),
            reports.count(where: { $0.mayVote == true }) < quorum,
            reports.contains(where: { !$0.mayBootstrap })
        else { return nil }
        return Finding(.disksMissing)
    }

    var memberFindings: [Finding] {
        // A founder with entries names its elder among the two histories.
        let heard = reports.filter(\.otherHistory.isEmpty).map { ($0.id, $0.stranger) }
        var found =
            Stranger.findings(heard) + twoHistories + find(.waitsToJoin, where: \.waitsToJoin)
        if hasOtherMembers { found.append(Finding(.otherMembers, members)) }
        if leaderReport?.isChanging == true { found.append(Finding(.membersChanging)) }
        let earlier = ids(where: \.isEarlierVersion)
        if earlier.count == 1, outdatedPeers.isEmpty, reports.count == peers.count {
            found.append(Finding(.lastUpgrade, earlier))
        }
        return found
    }

    private var twoHistories: [Finding] {
        guard let one = reports.first(where: { !$0.otherHistory.isEmpty }) else { return [] }
        let history = one.configuration?.standing?.history
        let own = ids { $0.configuration?.standing?.history == history }
            .filter { !one.otherHistory.contains($0) }
        let others = Set(one.otherHistory + ids { $0.lastLog != .zero }).subtracting(own).sorted()
        let sides = "one on \(machines.names(own)) and another on \(machines.names(others))"
        return [Finding(.twoHistories, own + others, detail: sides)]
    }
}

extension StateReport {
    /// Whether the peer has neither a term nor a record.
    fileprivate var isEmpty: Bool { term == .zero && configuration?.standing?.history == nil }

    /// Whether the peer may only join, and hears no cluster.
    fileprivate var waitsToJoin: Bool { !mayBootstrap && isEmpty && stranger == nil }
}

extension Stranger {
    /// A finding for each kind among the strangers that these peers hear.
    package static func findings(_ heard: [(peer: NodeID, stranger: Stranger?)]) -> [Finding] {
        let codes: [Finding.Code] = [.secondCluster, .memberHeard, .clusterExists]
        return zip([Kind.foreign, .member, .elder], codes).compactMap { kind, code in
            let hearing = heard.filter { $0.stranger?.kind == kind }
            guard let first = hearing.first?.stranger else { return nil }
            return Finding(code, hearing.map(\.peer), detail: "\(first.id) at \(first.address)")
        }
    }
}
