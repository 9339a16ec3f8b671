internal import Raft
package import RaftClient
internal import RaftWire

// Works out how many more peers the cluster can lose, and which network paths between peers are
// cut.
extension ClusterView {
    /// The number of peers that the cluster can lose while keeping a majority and a peer that is
    /// willing to lead.
    package var sparePeerCount: Int { min(spareVoterCount, max(0, electablePeers.count - 1)) }

    /// The followers that could be elected if the leader were lost.
    var successors: [StateReport] { electablePeers.filter { !$0.isLeader } }

    /// The number of working voters beyond those that a majority needs.
    var spareVoterCount: Int { max(0, workingVoters().count - quorum) }

    /// The working voters that are willing to lead and could win an election.
    ///
    /// A peer that is catching up is excluded, because it cannot win until it has the log.
    private var electablePeers: [StateReport] {
        workingVoters().filter { $0.isWillingToLead && $0.catchUp == nil }
    }

    /// Returns the members that follow the agreed leader, are able to vote, and can all reach each
    /// other.
    ///
    /// The peers in `lost` are not counted.
    ///
    /// If the network between some members is cut, followers are removed one by one until the rest
    /// can all reach each other. The follower with the most cut paths goes first. In a tie, a
    /// follower that is unwilling to lead goes first.
    private func workingVoters(without lost: [NodeID] = []) -> [StateReport] {
        guard let agreedLeader = agreement.agreedLeader else { return [] }
        let members = members
        let uncounted = outdatedPeers + distantPeers + lost
        var voters = reports.filter { report in
            report.leaderAndTerm == agreedLeader && report.mayVote && !report.isDiskHung
                && members.contains(report.id) && !uncounted.contains(report.id)
        }
        func removalPriority(_ report: StateReport) -> (cuts: Int, Int) {
            (voters.count { report.isCutOff(from: $0) }, report.isWillingToLead ? 0 : 1)
        }
        while let worst = voters.filter({ !$0.isLeader }).max(by: {
            removalPriority($0) < removalPriority($1)
        }),
            removalPriority(worst).cuts > 0
        {
            voters.removeAll { $0.id == worst.id }
        }
        return voters
    }

    /// The finding that losing one more peer would stop the service, or an empty list.
    ///
    /// It applies only to a cluster that is meant to survive such a loss.
    var redundancyFindings: [Finding] {
        guard let leader = leaderReport, members.count >= 3, sparePeerCount == 0 else { return [] }
        let others = reports.filter { $0.id != leader.id && members.contains($0.id) }
        let lacksSuccessor = successors.isEmpty && others.contains(where: \.isWillingToLead)
        let isFault = spareVoterCount == 0 || lacksSuccessor
        // If all other members are witnesses, which only vote, the leader was never meant to be
        // replaced.
        guard isFault || others.contains(where: { $0.priority != 0 }) else { return [] }
        let drained = makeFindings(.successorsDrained) {
            $0.isDrained && $0.id != leader.id && mayLead($0)
        }
        if !isFault, successors.isEmpty, !drained.isEmpty { return drained }
        return [Finding(.noSpare).escalatedToFault(if: isFault)]
    }

    /// The findings about network paths between members that are cut or are still being probed.
    package var pathFindings: [Finding] {
        let all = communicatingMembers
        let probingPeers = all.filter { report in
            all.contains { report.membersBeingProbed.contains($0.id) }
        }
        return partitionFindings(among: all)
            + makeFindings(.pathsUntried, where: probingPeers.contains)
    }

    /// Returns a finding if a broken network path would prevent a majority once the given peers are
    /// gone.
    ///
    /// The result is `nil` if a majority would remain, or if the remaining members can all reach
    /// each other.
    func partitionFinding(afterLossOf lost: [NodeID]) -> Finding? {
        guard workingVoters(without: lost).count < quorum else { return nil }
        return partitionFindings(among: communicatingMembers.filter { !lost.contains($0.id) }).first
    }

    /// The members that are expected to reply to other peers.
    ///
    /// A peer with a damaged log is excluded, because it ignores the other peers even if the
    /// network works.
    private var communicatingMembers: [StateReport] {
        reports.filter { members.contains($0.id) && $0.diskFault != .damaged }
    }

    /// Returns findings about peers that reply to the client, but cannot reach each other.
    private func partitionFindings(among peers: [StateReport]) -> [Finding] {
        // A peer that was reverted to a VM snapshot seems silent although the network works. It
        // gets a finding of its own, so that the operator does not blame a firewall.
        let reverted = peers.map(\.id).filter { id in
            peers.contains { $0.suspectsVMRollback(of: id) }
        }
        var remaining = peers.filter { !reverted.contains($0.id) }
        var findings = reverted.isEmpty ? [] : [Finding(.reverted, reverted)]
        func peersCutOff(from report: StateReport) -> [NodeID] {
            remaining.filter { report.isCutOff(from: $0) }.map(\.id)
        }
        while let worst = remaining.max(by: {
            peersCutOff(from: $0).count < peersCutOff(from: $1).count
        }),
            case let others = peersCutOff(from: worst), !others.isEmpty
        {
            // A peer that is cut off from the leader is as good as down.
            let ids = [worst.id] + others
            let isFault = spareVoterCount == 0 || ids.contains { $0 == leaderReport?.id }
            var finding = Finding(.pathCut, ids).escalatedToFault(if: isFault)
            finding.isCausedByFiles = others.compactMap(report(of:)).allSatisfy(worst.rejectsFile)
            findings.append(finding)
            remaining.removeAll { $0.id == worst.id }
        }
        return findings
    }
}

extension StateReport {
    /// Returns whether this peer drops another one's datagrams because of its cluster file.
    ///
    /// Different ids do no harm once a membership record says who the members are.
    fileprivate func rejectsFile(of other: StateReport) -> Bool {
        guard let own = configuration, let theirs = other.configuration else { return false }
        let hasRecord = [own, theirs].contains { $0.membershipHeader?.clusterID != nil }
        return !own.hasSameTiming(as: theirs) || (!own.hasSameIDs(as: theirs) && !hasRecord)
    }

    /// Whether the peer is willing to become the leader.
    ///
    /// It is unwilling if it is drained, has priority 0, or cannot serve at the floating IP
    /// addresses.
    var isWillingToLead: Bool { !isDrained && priority != 0 && !isUnfit }

    /// Returns whether this peer's report suggests that another peer was reverted to a VM snapshot.
    ///
    /// The symptom is that the other peer's datagrams arrive, but are all dropped as replays, so
    /// that the peer seems silent. Replays alone prove nothing, because anybody can record
    /// datagrams and send them again.
    func suspectsVMRollback(of other: NodeID) -> Bool {
        silentMembers.contains(other) && replayingPeers.contains(other)
    }

    func isCutOff(from other: StateReport) -> Bool {
        silentMembers.contains(other.id) || other.silentMembers.contains(id)
    }
}
