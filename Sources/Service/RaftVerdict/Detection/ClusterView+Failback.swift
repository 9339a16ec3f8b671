package import Raft
package import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Repeats what the peers report about the failback, whose rules only they know.
extension ClusterView {
    /// The finding that a failback is due or blocked, or an empty list.
    var failbackFindings: [Finding] {
        guard let leader = leaderReport, leader.command?.problem == nil else { return [] }
        return failbackFinding(from: leader.id).map { [$0] } ?? []
    }

    /// Returns when a preferred peer will take over from `leader`, or why none does.
    package func failbackFinding(from leader: NodeID) -> Finding? {
        guard let leader = report(of: leader) else { return nil }
        // A follower's own time counts only if the leader waits for nothing else.
        let ownTimes = leader.blockedFailbacks.filter { $0.blocker == .heldBack }
            .compactMap { report(of: $0.target)?.failback }
        if let next = leader.failback ?? ownTimes.min(by: { $0.wait < $1.wait }) {
            return Finding(.failbackDue, [next.target], detail: next.wait.roughlyInWords)
        }
        guard let blocked = leader.blockedFailbacks.first else { return nil }
        // The follower knows more about its own machine than the leader does.
        let blocker = (report(of: blocked.target)?.blockedFailbacks.first ?? blocked).blocker
        return Finding(.failbackBlocked, [blocked.target], detail: blocker.endInWords)
    }

    /// Returns the peers that `preempt` favours over `other`, with the most preferred one first.
    func peersPreferred(to other: NodeID) -> [StateReport] {
        guard isPreempting, let base = peers.first(where: { $0.id == other }) else { return [] }
        return peers.filter { $0.peer.priority > base.peer.priority && members.contains($0.id) }
            .sorted { $0.peer.priority > $1.peer.priority }
            .compactMap(\.report).filter { !$0.isDrained }
    }
}

extension FailbackBlocker {
    /// What ends the blocker, as the rest of "the service moves there only when".
    fileprivate var endInWords: String {
        switch self {
        case .missingProgram: "its program or unit is there"
        case .systemdSilent: "systemd answers there"
        case .booting: "that machine has finished booting"
        case .fullDisk: "the disk there has room again"
        case .poorLinks: "that peer reaches a majority in time to renew a lease"
        case .unratedLinks: "a test of its links has shown that it reaches a majority"
        case .notReady: "that peer is ready"
        case .laggingLog: "that peer keeps up with the log"
        case .coldPeer: "that peer runs with --standby too"
        case .unprovenRun: "it has worked or failed on the leader"
        case .paused: "the pause has ended"
        case .rehearsal: "the rehearsal has ended"
        case .outdatedService: "the leader has been restarted with the changed service"
        case .heldBack, .notSteady, .ownFailures, .forgottenFailures, .lostLeases,
            .missingStoreSocket:
            "that peer has been healthy for long enough"
        }
    }
}

extension Duration {
    /// The duration with no more precision than a prediction has, such as `40 s` or `15 min`.
    fileprivate var roughlyInWords: String {
        let seconds = milliseconds / 1_000
        if seconds < 115 { return "\((seconds / 5 + 1) * 5) s" }
        let minutes = (seconds + 30) / 60
        guard minutes >= 60 else { return "\(minutes) min" }
        let steps = (minutes + 2) / 5
        return "\(steps / 12) h" + (steps % 12 == 0 ? "" : " \(steps % 12 * 5) min")
    }
}
