internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftVerdict
internal import RaftWire

/// Composes the last lines of `raftctl join`, which tell the operator what the cluster is still
/// waiting for.
///
/// Machines join one at a time, so it is normal for the cluster to be incomplete after every `join`
/// but the last. This type distinguishes such normal steps from real problems.
struct JoinProgress {
    let cluster: String

    /// The id of this machine's peer.
    let ownID: NodeID
    let members: MembersStatus

    /// How long `raftctl join` waits for the membership change if some machines still have the old
    /// cluster file.
    ///
    /// Such a change probably needs the operator, so the wait is short. It is longer if there are
    /// `blockers`, because those may be temporary. For example, the leader may not have heard from
    /// a peer yet.
    var gracePeriod: Duration { blockers.isEmpty ? .milliseconds(500) : .seconds(5) }

    /// The lines to print while the cluster's members still differ from the peers in the cluster
    /// file.
    var linesAboutMembers: [String] {
        let lines = blockers.map { blocker in
            blocker.code == .catchingUp
                ? "The cluster is getting ready: \(blocker.sentence)."
                : Self.clusterIsWaitingMessage(blocker.sentence)
        }
        let uninvited = members.uninvitedPeers(excluding: ownID).new
        let advice = members.checksForSilentMachines(ignoring: uninvited).map { ["Check \($0)."] }
        return lines + (advice ?? []) + invitationReminder
    }

    /// The reasons why the membership change cannot finish yet.
    ///
    /// Machines that have not been invited yet do not count as a reason, because
    /// `invitationReminder` covers them.
    private var blockers: [ChangeBlocker] {
        let uninvited = members.uninvitedPeers(excluding: ownID)
        return members.reasonsMembershipIsUnsettled(ignoring: uninvited.new + uninvited.outdated)
    }

    /// Returns the lines to print once the members match the cluster file, given the cluster's
    /// health verdict.
    ///
    /// The result is empty if the cluster is ready.
    func readinessMessages(_ verdict: Verdict) -> [String] {
        let verdict = verdict.view.withoutFormerMembers.verdict
        var lines: [String] = []
        var isSettling = false
        let outdated = members.uninvitedPeers(excluding: ownID).outdated
        let layout = verdict.view.configuration?.layout
        let withOtherFile = verdict.view.ids { $0.configuration?.layout != layout }
        for finding in verdict.rolloutBlockers {
            if finding.code == .awaitsReload, finding.peers.allSatisfy(outdated.contains) {
                lines += invitationReminder
            } else if finding.code == .pathCut,
                finding.peers.contains(where: withOtherFile.contains)
            {
                // A peer with the old file looks for a moved machine at its old address.
                lines += invitationReminder(for: withOtherFile)
            } else if finding.code == .otherTiming {
                lines.append("Still to do: \(verdict.sentence(for: finding).cause).")
            } else if finding.isTransient(in: verdict.view) {
                isSettling = true
            } else {
                lines.append(Self.clusterIsWaitingMessage(verdict.text(of: finding)))
            }
        }
        guard lines.isEmpty, isSettling else { return lines.distinct }
        return [
            "The cluster is getting ready. To wait for it: raftctl --cluster \(cluster) wait --ready"
        ]
    }

    private static func clusterIsWaitingMessage(_ reason: String) -> String {
        "The cluster waits: \(reason)."
    }

    /// A reminder to invite the remaining machines, with the command for the next one.
    ///
    /// The array has one line, or is empty if all machines have been invited.
    private var invitationReminder: [String] {
        let uninvited = members.uninvitedPeers(excluding: ownID)
        return invitationReminder(for: (uninvited.new + uninvited.outdated).sorted())
    }

    private func invitationReminder(for ids: [NodeID]) -> [String] {
        guard let next = ids.first else { return [] }
        let host = members.machines.hasSharedHosts ? "MACHINE" : members.machines.name(of: next)
        return [
            "Still to invite: \(members.machines.namesJoinedByAnd(ids)). "
                + "Next: \(RolloutCommand.invite(host, to: cluster).line)"
        ]
    }
}

extension Finding {
    /// Returns whether this finding is normal just after a machine has joined, and will go away by
    /// itself.
    fileprivate func isTransient(in view: ClusterView) -> Bool {
        switch code {
        case .membersChanging, .unchecked, .pathsUntried, .catchingUp, .noVote, .leaderWarming,
            .standbysWarming, .stateMachineWarming, .unproven:
            true
        case .serviceNotRunning: view.leaderReport?.command?.state == .starting
        case .notReady:
            peers.compactMap(view.report).allSatisfy {
                $0.command?.isWarmUpFailing != true && $0.silentMembers.isEmpty
            }
        default: false
        }
    }
}
