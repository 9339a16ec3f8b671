package import Raft
package import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Predicts where and when the leader will hand over to a peer with a higher priority.
extension ClusterView {
    /// The finding that a failback is due, or an empty list.
    var failbackFindings: [Finding] {
        guard let leader = leaderReport, leader.command?.problem == nil else { return [] }
        return failbackFinding(from: leader.id).map { [$0] } ?? []
    }

    /// Returns the finding that a preferred peer will take over from `leader`, or `nil` if none will.
    package func failbackFinding(from leader: NodeID) -> Finding? {
        guard let report = report(of: leader), !report.isPaused, !report.isServiceOutdated
        else { return nil }
        let candidates = peersPreferred(to: leader).filter { $0.awaitsFailback(from: report) }
        // A second choice goes first while the first choice is still waiting.
        let announced = candidates.first { $0.id == report.failback?.target }
        let soonest = candidates.min { $0.failback?.wait ?? .zero < $1.failback?.wait ?? .zero }
        guard let target = announced ?? soonest else { return nil }
        let wait = announced == nil ? target.ownFailbackWait(under: report) : report.failback?.wait
        return Finding(.failbackDue, [target.id], detail: wait?.roughlyInWords ?? "")
    }

    /// Returns the peers that `preempt` favours over `other`, with the most preferred one first.
    func peersPreferred(to other: NodeID) -> [StateReport] {
        guard isPreempting, let base = peers.first(where: { $0.id == other }) else { return [] }
        return peers.filter { $0.peer.priority > base.peer.priority && members.contains($0.id) }
            .sorted { $0.peer.priority > $1.peer.priority }
            .compactMap(\.report).filter { !$0.isDrained }
    }
}

extension StateReport {
    /// Returns whether a failback to this peer needs only time, and no repair.
    fileprivate func awaitsFailback(from leader: StateReport) -> Bool {
        guard !isDiskFull, !isDiskHung, diskFault == nil, command?.isWarmUpFailing != true else {
            return false
        }
        guard let health = command?.health else { return !lacksCommand || leader.command == nil }
        // A failed start only delays the failback, because nothing else can show a repair.
        guard health.blocker == nil || health.blocker == .start else { return false }
        return health.readiness != .cold || leader.command?.health.readiness != .ready
    }

    /// Returns the wait that this follower reports, unless something of unknown length may follow.
    fileprivate func ownFailbackWait(under leader: StateReport) -> Duration? {
        let isLeaderOnTrial = leader.command?.health.recentlyFailedPeers.contains(id) == true
        return isLeaderOnTrial ? nil : failback?.wait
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
