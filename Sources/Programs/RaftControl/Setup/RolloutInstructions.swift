internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Computes the shell commands with which the operator applies the result of `raftctl update` to
/// the other machines.
///
/// `update` only prints these commands. They are ordered so that the service stops at most once:
///
/// 1. Invite every other machine, starting with the leader. This installs the files and reloads the
///    peers.
/// 2. If the list of machines has changed, wait for the membership change, or recover from a lost
///    majority.
/// 3. Restart the peers for which a reload is not enough. Usually the followers restart one at a
///    time and the leader last, but a change of the timing needs the order of
///    `restartCommandsForNewTiming`.
/// 4. Wait until the cluster is ready, and run `leave` on the removed machines.
///
/// If machines are added together with a new timing, the restarts come before the membership
/// change.
struct RolloutInstructions {
    let name: String
    let ownID: NodeID

    /// The state of the cluster before the change.
    let view: ClusterView
    /// The new cluster file.
    let file: ClusterConfiguration

    /// The peers that are known to need a restart, for example because their service or their
    /// address changes.
    ///
    /// A peer that still uses the old heartbeat interval or election timeout is restarted whether
    /// or not it is listed here.
    var peersNeedingRestart: [NodeID] = []

    /// Whether the operator has passed `--untried-check` to `update`, to accept a new health check
    /// without testing it.
    ///
    /// The printed `join` commands then need that flag too.
    var isCheckWaived = false

    private var raftctl: String { "raftctl --cluster \(name)" }
    private var joinCommand: String {
        isCheckWaived ? "raftctl join --untried-check" : "raftctl join"
    }
    private var listedPeers: [NodeID] { file.peers.map(\.id) }
    private var answeringPeers: [NodeID] { view.reports.map(\.id) }

    /// The members to pass to `raftctl recover --gone` if the cluster has lost its majority.
    ///
    /// These are the members that do not answer and that the new cluster file omits. The list is
    /// empty if a majority still answers, or if there still is a leader. It is also empty if this
    /// machine's own peer does not answer.
    var lostMembers: [NodeID] {
        guard view.members.count(where: answeringPeers.contains) < view.quorum,
            answeringPeers.contains(ownID), view.activeLeader == nil
        else { return [] }
        return view.members.filter { !(listedPeers + answeringPeers).contains($0) }
    }

    /// The hosts of the members that stay in the cluster but do not answer, excluding this machine.
    ///
    /// The cluster cannot become ready while they are down. If there are any, the printed commands
    /// therefore wait only for a leader, not for readiness.
    var silentHosts: [String] {
        view.members.filter {
            $0 != ownID && listedPeers.contains($0) && !answeringPeers.contains($0)
        }.map(quotedHost)
    }

    private var waitCommand: String { "\(raftctl) wait\(silentHosts.isEmpty ? " --ready" : "")" }

    /// The shell commands for the operator, in the order in which they must be run.
    var commands: [String] {
        let leaving = answeringPeers.filter { !listedPeers.contains($0) }
        let others = (listedPeers + leaving).filter { $0 != ownID }
        // Only the leader can try a new health check. It goes first, so that it can reject a bad
        // check before the other machines install it.
        let invitations = (others.filter(isLeader) + others.filter { !isLeader($0) })
            .map { "raftctl invite \(name) | \(commandLine(on: $0, running: joinCommand))" }
        let lostHosts = lostMembers.map(quotedHost).joined(separator: ",")
        let subcommand = lostMembers.isEmpty ? "members --wait" : "recover --gone \(lostHosts)"
        let membershipCommands =
            Set(listedPeers) == Set(view.members) ? [] : ["\(raftctl) \(subcommand)"]
        let staying = answeringPeers.filter(listedPeers.contains)
        let steps =
            if !answeringPeers.contains(where: usesOldTimingSettings) {
                membershipCommands
                    + rollingRestartCommands(staying.filter(peersNeedingRestart.contains))
            } else if listedPeers.allSatisfy(view.members.contains) {
                membershipCommands
                    + restartCommandsForNewTiming(staying, memberCount: listedPeers.count)
            } else {
                // A new peer starts with the new timing, so it can only join after the restarts.
                restartCommandsForNewTiming(
                    answeringPeers.filter(view.members.contains), memberCount: view.members.count)
                    + membershipCommands
            }
        let endsWithWait = steps.last?.hasSuffix(waitCommand) == true
        return invitations + steps + (endsWithWait ? [] : [waitCommand])
            + leaving.map { commandLine(on: $0, running: "raftctl leave \(name)") }
    }

    private func usesOldTimingSettings(_ id: NodeID) -> Bool {
        view.report(of: id)?.configuration?.hasSameTiming(as: file.digest) == false
    }

    /// Returns the commands that restart the given peers one at a time, with the leader last.
    private func rollingRestartCommands(_ ids: [NodeID]) -> [String] {
        let followers = ids.filter { !isLeader($0) }.map {
            "\(restartCommand(for: $0)) && \(waitCommand)"
        }
        guard let leader = ids.first(where: isLeader) else { return followers }
        let successors = interimLeaders(duringRestartOf: leader)
        guard !successors.isEmpty else {
            return followers + ["\(restartCommand(for: leader)) && \(waitCommand)"]
        }
        return followers
            + addingDrainCommands(
                for: successors, around: ["\(restartCommand(for: leader)) && \(raftctl) wait"])
    }

    /// Returns the peers that must be drained (kept from leading) while `leader` restarts.
    ///
    /// If `leader` is the preferred leader, any peer that took over would soon hand leadership
    /// back. The service would then restart twice instead of once. For any other leader, the result
    /// is empty.
    private func interimLeaders(duringRestartOf leader: NodeID) -> [NodeID] {
        guard file.isPreempting, mayLead(leader), let priority = file.peer(leader)?.priority else {
            return []
        }
        let successors = file.peers.filter {
            $0.id != leader && answeringPeers.contains($0.id) && mayLead($0.id)
        }
        return successors.allSatisfy { $0.priority < priority } ? successors.map(\.id) : []
    }

    private func isLeader(_ id: NodeID) -> Bool { id == view.leaderReport?.id }

    /// Returns whether a peer can become the leader, which means that it is neither a witness nor
    /// drained.
    private func mayLead(_ id: NodeID) -> Bool {
        file.peer(id)?.priority != 0 && view.report(of: id)?.isDrained != true
    }

    /// Surrounds `commands` with the commands that drain and undrain the given peers, so that those
    /// peers do not lead in between.
    private func addingDrainCommands(for ids: [NodeID], around commands: [String]) -> [String] {
        ids.map { "\(raftctl) drain \(quotedHost($0))" } + commands
            + ids.map { "\(raftctl) undrain \(quotedHost($0))" }
    }

    /// Returns the commands that restart the given peers after the election timeout or heartbeat
    /// interval has changed.
    ///
    /// Peers with different timings ignore each other, so the order matters. The leader restarts at
    /// the point where it completes a majority with the new timing, out of `count` members. The
    /// other peers are drained (kept from leading) meanwhile, so that the leader does not hand over
    /// to a peer with the old timing.
    ///
    /// Suppose that peer 1 leads a cluster of five. Peers 2 and 3 restart first, while peers 1, 4
    /// and 5 are still a majority and keep the service running. Peer 1 restarts next and forms a
    /// majority with peers 2 and 3, so the service stops only for that restart. Peers 4 and 5
    /// follow. If peer 1 came last, as in an ordinary rolling restart, it would unexpectedly lose
    /// its majority as soon as peer 4 restarts.
    private func restartCommandsForNewTiming(_ ids: [NodeID], memberCount count: Int) -> [String] {
        let eligible = ids.filter(mayLead)
        let leader = eligible.first(where: isLeader) ?? eligible.first
        let drained = eligible.filter { $0 != leader && listedPeers.contains($0) }
        let due = ids.filter { usesOldTimingSettings($0) || peersNeedingRestart.contains($0) }
        var restarts = due.filter { $0 != leader }.map(restartCommand)
        if let leader, due.contains(leader) {
            let upToDateCount = ids.count - due.count
            let position = min(restarts.count, max(0, count / 2 - upToDateCount))
            restarts.insert("\(restartCommand(for: leader)) && \(raftctl) wait", at: position)
        }
        return addingDrainCommands(for: drained, around: restarts)
    }

    private func restartCommand(for id: NodeID) -> String {
        commandLine(on: id, running: "systemctl restart raftd@\(name)")
    }

    /// Returns a shell command that runs `command` on a peer's machine, using `ssh` unless that is
    /// this machine.
    private func commandLine(on id: NodeID, running command: String) -> String {
        id == ownID ? command : "ssh \(quotedHost(id)) \(command)"
    }

    private func quotedHost(_ id: NodeID) -> String {
        (file.peer(id)?.address ?? view.address(of: id))?.host.shellQuoted ?? "\(id)"
    }
}
