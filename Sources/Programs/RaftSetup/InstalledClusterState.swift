internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

/// The files and data that one cluster has on this machine.
///
/// `raftctl init`, `invite`, `join` and `leave` use this to decide whether they may run, and what
/// advice to print.
struct InstalledClusterState {
    let paths: SetupPaths
    var note: SetupProgressNote?
    var hasConfiguration = false
    var hasDefaultKeyFile = false
    var hasDropIn = false

    /// The id of the peer that the data directory belongs to.
    ///
    /// It is `nil` if no peer has used the directory.
    var owner: NodeID?

    /// The membership record that is saved in the data directory.
    ///
    /// It is `nil` if there is none.
    var record: MembershipRecord?

    private var name: String { paths.name }

    var hasUnfinishedInit: Bool { note?.unfinishedCommand == .founding }

    /// All ids that the cluster has had, ending with its current id.
    ///
    /// They come from the saved membership record. Until there is such a record, they come from the
    /// invitation that this machine has accepted. The list is empty if the machine belongs to no
    /// cluster yet.
    var clusterIDs: [UInt64] {
        if let record { return record.ancestors + [record.clusterID] }
        guard hasDropIn, let note else { return [] }
        return note.clusterIDs
    }

    /// The reason why `raftctl init` must not run on this machine, or `nil` if it may run.
    var reasonToRefuseInit: String? {
        guard !hasConfiguration, owner == nil else {
            return "this machine has the cluster \(name) already, in "
                + "\(hasConfiguration ? paths.clusterFile : paths.dataDirectory); init runs once, and the "
                + "other machines use raftctl join. See raftctl update, and raftctl leave --undo"
        }
        return hasDefaultKeyFile
            ? "\(paths.defaultKeyFile) exists already; move it elsewhere, or use raftctl join" : nil
    }

    /// The reason why `invite` and `update` cannot use this machine's files, which is that its
    /// setup is unfinished or missing.
    ///
    /// It is `nil` if the setup is complete.
    var incompleteSetupProblem: String? {
        if let unfinishedCommand = note?.unfinishedCommand {
            return
                "raftctl \(unfinishedCommand.rawValue) has not finished on this machine; run it again"
        }
        return hasConfiguration ? nil : "there is no \(paths.clusterFile) on this machine"
    }

    /// Returns the reason why this machine must reject an invitation, or `nil` if it may accept it.
    ///
    /// An invitation is rejected if it comes from a cluster with another id, or if it is older than
    /// the configuration on this machine.
    func reasonToReject(_ invitation: Invitation) -> String? {
        if let own = clusterIDs.last, !invitation.clusterIDs.contains(own) {
            return
                "the invitation is from another cluster that is also named \(name); to give up "
                + "the invited machine's data, log in there, run raftctl leave \(name), "
                + "remove \(paths.dataDirectory), and join again"
        }
        guard let note, invitation.version < note.version else { return nil }
        let isSameCluster =
            !clusterIDs.isEmpty || note.clusterIDs.contains(where: invitation.clusterIDs.contains)
        guard isSameCluster else { return nil }
        return "the invitation is older than what this machine has; invite it again from a machine "
            + "with the latest files"
    }

    /// Returns a peer's address, which only the membership record has once `file` omits the peer.
    func address(of id: NodeID, in file: ClusterConfiguration?) -> PeerAddress? {
        file?.peer(id)?.address ?? record?[id].flatMap { try? PeerAddress($0.address) }
    }

    /// The voting members according to the saved membership record.
    ///
    /// During a membership change, they include both the old and the new members.
    var voters: [NodeID] { record?.members.filter(\.isVoting).map(\.id) ?? [] }

    /// Returns the cluster's members according to the newest known membership record.
    ///
    /// The record on this machine's disk may be outdated. For example, a peer that was down during
    /// its own removal still lists itself. A newer record that a peer reports in `view` therefore
    /// takes precedence.
    func currentMembers(consulting view: ClusterView?) -> [NodeID] {
        if let report = view?.newestMembershipReport,
            let version = report.configuration?.membershipHeader?.version
        {
            guard let record else { return report.members }
            if record.version < version, !report.isChangingMembers { return report.members }
        }
        if record == nil, let view, view.mayBootstrap { return view.members }
        return voters
    }

    func isOnlyMember(consulting view: ClusterView?) -> Bool {
        currentMembers(consulting: view) == [owner]
    }

    /// Returns the reason why `raftctl leave --undo` must not run on this machine, or `nil` if it
    /// may run.
    func reasonToRefuseUndo(_ view: ClusterView?, isForced: Bool, mayBeCopy: Bool = false)
        -> String?
    {
        guard let owner, currentMembers(consulting: view).contains(owner) else { return nil }
        guard isOnlyMember(consulting: view) else {
            let members = currentMembers(consulting: view)
            let answerCount = members.count { $0 == owner || view?.report(of: $0) != nil }
            let isCutOff = mayBeCopy || answerCount <= members.count / 2
            if isForced, isCutOff { return nil }
            return
                "this machine is one of several members of \(name). To remove the whole cluster, "
                + "add --everywhere. To remove only this machine, first run raftctl update \(name) "
                + "on another one, with the machines that stay"
                + (isCutOff
                    ? ". If this machine has missed its removal, or is a clone, run: raftctl leave "
                        + "\(name) --undo --force" : "")
        }
        guard !isForced, let lost = record?.members.filter({ $0.status == .lost }), !lost.isEmpty
        else { return nil }
        // A recovery also marks the members that were removed before it as lost, because the lost
        // majority may have added them again. So these are not always the machines that were named
        // in `recover --gone`.
        let hosts = lost.map { (try? PeerAddress($0.address))?.host ?? "peer \($0.id)" }
        return "\(name) has been through a recovery, so it cannot rule out that a former member "
            + "still has the old cluster and runs the service too. Check \(hosts.joinedAsList(with: "and")), "
            + "and add --force if each has left, was wiped, or will never start again"
    }

    /// Returns the advice that `raftctl leave` prints after it has stopped this peer for good.
    ///
    /// It says what to do on the other machines.
    func adviceAfterLeaving(_ view: ClusterView?) -> String {
        let members = currentMembers(consulting: view)
        guard let owner, members.contains(owner) else {
            let others =
                "If the cluster file on the other machines lists this machine, remove it there."
            return record == nil
                ? others : "It is not a member, so the other machines need nothing."
        }
        guard members != [owner] else {
            return
                "It was the only member, so the cluster has stopped. For the plain service, add --undo."
        }
        let gone = members.filter { member in
            let isSilent = view != nil && view?.report(of: member) == nil
            return member == owner || isSilent
        }
        guard gone != members else {
            return "It still counts as a member, and no other one answers."
        }
        let consequence =
            gone.count * 2 < members.count
            ? "It still counts as a member."
            : "Without it, the cluster has no majority, so the service stops."
        return "\(consequence) To stop the whole cluster, run raftctl leave \(name) on the other "
            + "machines too. To keep the cluster, run raftctl update \(name) --everywhere on another "
            + "machine, and list the machines that stay."
    }
}
