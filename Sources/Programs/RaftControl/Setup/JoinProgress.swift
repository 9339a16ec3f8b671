internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftVerdict
internal import RaftWire

/// The last lines of `raftctl join`, which tell the normal steps of a rollout from real obstacles.
///
/// Machines join one after the other, so the cluster is incomplete after each `join` but the last.
struct JoinProgress {
    let cluster: String

    /// This machine's peer.
    let own: NodeID
    let members: MembersStatus

    /// How long to keep asking while other machines lack the file.
    ///
    /// An obstacle gets more time, because the leader also reports a peer that it has not heard yet.
    var gracePeriod: Duration { obstacles.isEmpty ? .milliseconds(500) : .seconds(5) }

    /// What to say while the members are not those of the file.
    var linesAboutMembers: [String] {
        let lines = obstacles.map { reason in
            reason.hasSuffix(MembersStatus.gettingTheLog)
                ? "The cluster is getting ready: \(reason)." : Self.stuck(reason)
        }
        return lines + invitations
    }

    private var obstacles: [String] {
        let uninvited = members.uninvited(besides: own)
        return members.reasons(ignoring: uninvited.new + uninvited.outdated)
    }

    /// What to say when the members are those of the file; empty if the cluster is ready.
    func lines(about verdict: Verdict) -> [String] {
        var lines: [String] = []
        var isSettling = false
        let outdated = members.uninvited(besides: own).outdated
        for finding in verdict.obstaclesToRollout {
            if finding.code == .awaitsReload, finding.peers.allSatisfy(outdated.contains) {
                lines += invitations
            } else if finding.code == .otherTiming {
                lines.append("Still to do: \(verdict.sentence(for: finding).cause).")
            } else if finding.endsByItself(in: verdict.view) {
                isSettling = true
            } else {
                lines.append(Self.stuck(verdict.text(of: finding)))
            }
        }
        guard lines.isEmpty, isSettling else { return lines }
        return [
            "The cluster is getting ready. To wait for it: raftctl --cluster \(cluster) wait --ready"
        ]
    }

    private static func stuck(_ reason: String) -> String { "The cluster waits: \(reason)." }

    private var invitations: [String] {
        let uninvited = members.uninvited(besides: own)
        let ids = (uninvited.new + uninvited.outdated).sorted()
        guard let next = ids.first else { return [] }
        let host = members.machines.areShared ? "MACHINE" : members.machines.name(of: next).inShell
        return [
            "Still to invite: \(members.machines.names(ids)). "
                + "Next: raftctl invite \(cluster) | ssh \(host) raftctl join"
        ]
    }
}

extension Finding {
    /// Whether this is a normal state of a cluster that has just been joined.
    fileprivate func endsByItself(in view: ClusterView) -> Bool {
        switch code {
        case .membersChanging, .unchecked, .pathsUntried, .catchingUp, .noVote, .leaderWarming,
            .standbysWarming, .stateMachineWarming:
            true
        case .serviceNotRunning: view.leaderReport?.command?.state == .starting
        case .notReady:
            peers.compactMap(view.report).allSatisfy {
                $0.command?.reason == nil && $0.unheard.isEmpty
            }
        default: false
        }
    }
}
