package import Raft
internal import RaftClient
package import RaftWire

/// A run of the service that has failed during a move.
package struct FailedRun: Hashable, Sendable {
    package let peer: NodeID

    /// The peer's first report after the failure, or `nil` if only its successor has told of it.
    package let report: CommandReport?

    /// When the failure was noticed.
    let time: Instant

    /// Whether the service has ended by itself, with status 0.
    var isCleanExit = false
}

/// Counts the runs that fail while a move is under way.
///
/// No single view shows that a move has failed. Suppose that the service is broken on peers 2 and 3.
/// While peer 2 reports its failure, peer 3 is already starting the service, and then it is peer 2's
/// turn again. Each view on its own looks like a service that is about to come up. So this type
/// compares the peers' counters with their earlier values.
struct FailureTally: Sendable {
    /// The runs that have failed since the first view, in the order in which they were noticed.
    private(set) var failedRuns: [FailedRun] = []

    private var latestReports: [NodeID: (report: StateReport, time: Instant)] = [:]

    /// How much each peer's own counter has grown.
    private var countedByPeer: [NodeID: Int] = [:]

    /// The failures that the first leader already knew of, or `nil` if no leader was seen yet.
    private var earlierFailures: [NodeID]?

    /// How long a silent peer still counts as a successor, because its replies may have been lost.
    private static let silenceTimeout = Duration.seconds(2)

    func count(on peer: NodeID) -> Int { failedRuns.count { $0.peer == peer } }

    mutating func record(_ view: ClusterView, at now: Instant) {
        for report in view.reports where !report.isShortened {
            countedByPeer[report.id, default: 0] += newFailures(in: report)
            raiseCount(on: report.id, to: countedByPeer[report.id] ?? 0, report.command, at: now)
            latestReports[report.id] = (report, now)
        }
        // Under `--on-exit exit`, a peer exits with its counter, and only the next leader knows.
        guard let health = view.leaderReport?.command?.reportedHealth else { return }
        let earlier = earlierFailures ?? health.recentlyFailedPeers
        earlierFailures = earlier
        for peer in health.recentlyFailedPeers.distinct {
            let total = health.recentlyFailedPeers.count { $0 == peer }
            raiseCount(on: peer, to: total - earlier.count { $0 == peer }, nil, at: now)
        }
    }

    private func newFailures(in report: StateReport) -> Int {
        guard let command = report.command, let previous = latestReports[report.id]?.report.command
        else { return 0 }
        let health = command.health
        // The counter starts at zero again when the peer restarts.
        let growth = health.failedRuns - min(health.failedRuns, previous.health.failedRuns)
        return min(Int(clamping: growth), ServiceMove.maximumFailuresOnOnePeer)
    }

    private mutating func raiseCount(
        on peer: NodeID, to total: Int, _ report: CommandReport?, at now: Instant
    ) {
        while count(on: peer) < total {
            let isCleanExit = report.map { showsCleanExit($0, on: peer) } ?? false
            failedRuns.append(
                FailedRun(peer: peer, report: report, time: now, isCleanExit: isCleanExit))
        }
    }

    /// Returns whether the service has exited with 0 since the peer's previous report.
    ///
    /// The status is not enough, because a service also exits with 0 when `raftd` stops it for a
    /// failing check or a lost address.
    private func showsCleanExit(_ report: CommandReport, on peer: NodeID) -> Bool {
        guard let previous = latestReports[peer]?.report.command else { return false }
        return report.exits > previous.exits && report.lastStatus == 0 && !report.failedCheck
    }

    /// Returns the peers to which a failing service could still move, and on which it has not failed.
    func untriedPeers(in view: ClusterView, at now: Instant) -> [NodeID] {
        view.members.filter { id in
            guard let (peer, time) = latestReports[id], now < time + Self.silenceTimeout else {
                return false
            }
            return count(on: id) == 0 && peer.isWillingToLead && peer.mayVote
                && peer.catchUp == nil && !peer.lacksCommand && peer.command?.health.blocker == nil
        }
    }
}
