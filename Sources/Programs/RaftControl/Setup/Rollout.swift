internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftWire

/// The commands that bring a change from this machine to all others, with one stop of the service.
struct Rollout {
    let name: String
    let own: NodeID

    /// The cluster before the change.
    let view: ClusterView
    let file: ClusterConfiguration

    /// The peers that need a restart, for another reason than the timing.
    var outdated: [NodeID] = []

    /// Whether `update` got `--untried-check`, which each `join` then needs too.
    var isCheckWaived = false

    private var raftctl: String { "raftctl --cluster \(name)" }
    private var join: String { isCheckWaived ? "raftctl join --untried-check" : "raftctl join" }
    private var listed: [NodeID] { file.peers.map(\.id) }
    private var running: [NodeID] { view.reports.map(\.id) }

    /// The silent members that the file omits, if there is no majority without them.
    var lost: [NodeID] {
        guard view.members.count(where: running.contains) < view.quorum, running.contains(own)
        else { return [] }
        return view.members.filter { !(listed + running).contains($0) }
    }

    /// The other members that stay and do not answer; the cluster is not ready without them.
    var silent: [String] {
        view.members.filter { $0 != own && listed.contains($0) && !running.contains($0) }.map(host)
    }

    private var wait: String { "\(raftctl) wait\(silent.isEmpty ? " --ready" : "")" }

    var commands: [String] {
        let leaving = running.filter { !listed.contains($0) }
        let others = (listed + leaving).filter { $0 != own }
        // Only the leader can try a new check, and it should refuse one before others install it.
        let invitations = (others.filter(isLeader) + others.filter { !isLeader($0) })
            .map { "raftctl invite \(name) | \(on($0, join))" }
        let gone = lost.map(host).joined(separator: ",")
        let members =
            Set(listed) == Set(view.members)
            ? [] : ["\(raftctl) \(lost.isEmpty ? "members --wait" : "recover --gone \(gone)")"]
        let staying = running.filter(listed.contains)
        let steps =
            if !running.contains(where: hasOldTiming) {
                members + restartsInTurn(staying.filter(outdated.contains))
            } else if listed.allSatisfy(view.members.contains) {
                members + restartsForTiming(staying, of: listed.count)
            } else {
                // A newcomer starts with the new timing, so it can join only after the restarts.
                restartsForTiming(running.filter(view.members.contains), of: view.members.count)
                    + members
            }
        let isAwaited = steps.last?.hasSuffix(wait) == true
        return invitations + steps + (isAwaited ? [] : [wait])
            + leaving.map { on($0, "raftctl leave \(name)") }
    }

    private func hasOldTiming(_ id: NodeID) -> Bool {
        view.report(of: id)?.configuration?.hasSameTiming(as: file.digest) == false
    }

    private func restartsInTurn(_ ids: [NodeID]) -> [String] {
        let followers = ids.filter { !isLeader($0) }.map { "\(restart($0)) && \(wait)" }
        guard let leader = ids.first(where: isLeader) else { return followers }
        let standIns = temporarySuccessors(of: leader)
        guard !standIns.isEmpty else { return followers + ["\(restart(leader)) && \(wait)"] }
        return followers + draining(standIns, during: ["\(restart(leader)) && \(raftctl) wait"])
    }

    /// The peers that could take over from a preferred leader, only to hand back soon afterwards.
    ///
    /// That would restart the service twice, so they are drained while the leader restarts.
    private func temporarySuccessors(of leader: NodeID) -> [NodeID] {
        guard file.isPreempting, mayLead(leader), let priority = file.peer(leader)?.priority else {
            return []
        }
        let successors = file.peers.filter {
            $0.id != leader && running.contains($0.id) && mayLead($0.id)
        }
        return successors.allSatisfy { $0.priority < priority } ? successors.map(\.id) : []
    }

    private func isLeader(_ id: NodeID) -> Bool { id == view.leaderReport?.id }

    private func mayLead(_ id: NodeID) -> Bool {
        file.peer(id)?.priority != 0 && view.report(of: id)?.isDrained != true
    }

    private func draining(_ ids: [NodeID], during commands: [String]) -> [String] {
        ids.map { "\(raftctl) drain \(host($0))" } + commands
            + ids.map { "\(raftctl) undrain \(host($0))" }
    }

    /// The leader's restart completes the majority with the new timing.
    ///
    /// Peers with different timings ignore each other, so the leader must hand over to none.
    private func restartsForTiming(_ ids: [NodeID], of count: Int) -> [String] {
        let eligible = ids.filter(mayLead)
        let leader = eligible.first(where: isLeader) ?? eligible.first
        let drained = eligible.filter { $0 != leader && listed.contains($0) }
        let due = ids.filter { hasOldTiming($0) || outdated.contains($0) }
        var restarts = due.filter { $0 != leader }.map(restart)
        if let leader, due.contains(leader) {
            let place = min(restarts.count, max(0, count / 2 - (ids.count - due.count)))
            restarts.insert("\(restart(leader)) && \(raftctl) wait", at: place)
        }
        return draining(drained, during: restarts)
    }

    private func restart(_ id: NodeID) -> String { on(id, "systemctl restart raftd@\(name)") }

    private func on(_ id: NodeID, _ command: String) -> String {
        id == own ? command : "ssh \(host(id)) \(command)"
    }

    private func host(_ id: NodeID) -> String {
        (file.peer(id)?.address ?? view.address(of: id))?.host.inShell ?? "\(id)"
    }
}
