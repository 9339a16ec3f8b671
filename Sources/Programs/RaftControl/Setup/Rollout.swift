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

    private var raftctl: String { "raftctl --cluster \(name)" }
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
        let invitations = (listed + leaving).filter { $0 != own }
            .map { "raftctl invite \(name) | \(on($0, "raftctl join"))" }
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
        let leader = view.leaderReport?.id
        return (ids.filter { $0 != leader } + ids.filter { $0 == leader })
            .map { "\(restart($0)) && \(wait)" }
    }

    /// The leader's restart completes the majority with the new timing.
    ///
    /// Peers with different timings ignore each other, so the leader must hand over to none.
    private func restartsForTiming(_ ids: [NodeID], of count: Int) -> [String] {
        let eligible = ids.filter {
            file.peer($0)?.priority != 0 && view.report(of: $0)?.isDrained != true
        }
        let leader = eligible.first { $0 == view.leaderReport?.id } ?? eligible.first
        let drained = eligible.filter { $0 != leader && listed.contains($0) }.map(host)
        let due = ids.filter { hasOldTiming($0) || outdated.contains($0) }
        var restarts = due.filter { $0 != leader }.map(restart)
        if let leader, due.contains(leader) {
            let place = min(restarts.count, max(0, count / 2 - (ids.count - due.count)))
            restarts.insert("\(restart(leader)) && \(raftctl) wait", at: place)
        }
        return drained.map { "\(raftctl) drain \($0)" } + restarts
            + drained.map { "\(raftctl) undrain \($0)" }
    }

    private func restart(_ id: NodeID) -> String { on(id, "systemctl restart raftd@\(name)") }

    private func on(_ id: NodeID, _ command: String) -> String {
        id == own ? command : "ssh \(host(id)) \(command)"
    }

    private func host(_ id: NodeID) -> String {
        (file.peer(id)?.address ?? view.address(of: id))?.host.inShell ?? "\(id)"
    }
}
