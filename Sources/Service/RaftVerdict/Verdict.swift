package import Raft
package import RaftClient
internal import RaftWire

/// The judgment of a cluster's health: whether the service runs on exactly one machine, and whether
/// another machine is ready to take it over.
///
/// A verdict is a pure function of a `ClusterView`, which holds the reports that a client has
/// collected from the peers. `raftctl state`, `check`, `wait --ready` and `drain`, the metrics and
/// the web page all just display or filter a verdict, so they cannot contradict each other. The
/// simulator tests the verdict by killing each peer in turn.
///
/// A verdict is built in three steps:
///
/// 1. The reports are examined, which gives a ``Finding`` for every problem. The result is
///    ``allFindings``.
/// 2. Each finding that is merely a consequence of another is hidden. For example, an unreachable
///    peer explains why the cluster cannot lose another peer. The result is ``findings``.
/// 3. ``sentence(for:)`` puts each finding into words, and suggests one next step.
///
/// The folder `Findings` declares what these steps need to know about each kind of finding.
///
/// ``hasOneLeader``, ``passesCheck`` and ``isReady`` reduce the findings to the exit statuses of
/// the commands.
package struct Verdict: Sendable {
    /// The peers' reports, on which the verdict is based.
    package let view: ClusterView

    /// Every finding, including those that are consequences of other findings, with the worst
    /// first.
    package let allFindings: [Finding]

    /// The findings to show to the operator, with the worst first.
    ///
    /// Findings that are only consequences of other findings are left out.
    package let findings: [Finding]

    /// The findings that must go away before a rolling restart may stop the next peer.
    package let rolloutBlockers: [Finding]

    /// Judges the health of the cluster that a view describes.
    ///
    /// The caller can add findings that do not come from the peers' reports, such as an error in
    /// the client's own cluster file.
    package init(_ view: ClusterView, adding local: [Finding] = []) {
        self.view = view
        let parts = [
            view.declaredFindings, view.electionFindings, view.membershipFindings,
            view.clusterFileFindings, view.pathFindings, view.peerFindings, view.storeFindings,
            view.runningServiceFindings, view.takeoverFindings, view.addressFindings,
            view.redundancyFindings, view.failbackFindings, view.versionFindings, local,
        ]
        allFindings = parts.flatMap(\.self).worstFirst
        let rootCauses = allFindings.rootCauses
        // A finding that is only advice but holds up a rollout is not shown. For example, a
        // follower in a healthy cluster often lacks the latest entry, which matters only to a
        // rolling restart.
        findings = rootCauses.filter { $0.severity > .advice || !$0.holdsRollout }
        rolloutBlockers = rootCauses.filter(\.holdsRollout)
    }

    /// The severity of the worst finding, or `advice` if there are no findings.
    package var severity: Finding.Severity { allFindings.first?.severity ?? .advice }

    /// Whether the peers agree on a leader and have not split into two clusters.
    ///
    /// This decides the exit status of `raftctl state`.
    package var hasOneLeader: Bool {
        worstFinding(among: Finding.Code.electionFailures + [.twoHistories]) == nil
    }

    /// Whether there is no leader, but the peers seem able to elect one.
    package var advisesWaitingForElection: Bool {
        worstFinding(among: [.noLeader]) != nil && view.electionObstacle == nil
    }

    /// Whether the cluster has neither a fault nor an outage.
    ///
    /// This decides the exit status of `raftctl check` and the value of the metric `raft_healthy`.
    package var passesCheck: Bool { severity < .fault }

    /// Whether a rolling restart may stop the next peer.
    ///
    /// This decides the exit status of `raftctl wait --ready`.
    package var isReady: Bool { rolloutBlockers.isEmpty }

    /// Whether `raftctl` has learned enough to stop polling the peers.
    ///
    /// That is the case once the cluster is healthy, or a peer is found to be unreachable.
    package var isConclusive: Bool { passesCheck || worstFinding(among: [.unreachable]) != nil }

    /// Returns the worst finding that has one of the given codes, even if a cause hides it from the
    /// operator.
    ///
    /// If `id` is given, only findings about that peer count.
    package func worstFinding(among codes: [Finding.Code], about id: NodeID? = nil) -> Finding? {
        allFindings.first { codes.contains($0.code) && id.map($0.peers.contains) != false }
    }
}

extension ClusterView {
    /// The judgment of the cluster's health, which is computed again on every access.
    package var verdict: Verdict { Verdict(self) }

    /// Returns a single finding about all peers whose reports satisfy a condition.
    ///
    /// The list is empty if there are no such peers.
    func makeFindings(_ code: Finding.Code, where isFound: (StateReport) -> Bool) -> [Finding] {
        makeFindings(code, groupedBy: { isFound($0) ? "" : nil })
    }

    /// Groups the peers by the detail that the closure returns, and returns one finding for each
    /// group.
    ///
    /// Peers for which the closure returns `nil` are skipped.
    func makeFindings(_ code: Finding.Code, groupedBy detail: (StateReport) -> String?) -> [Finding]
    {
        reports.compactMap(detail).distinct.map { text in
            Finding(code, ids { detail($0) == text }, detail: text)
        }
    }
}

extension Array where Element: Hashable {
    /// The elements in their original order, without duplicates.
    package var distinct: Self {
        var seen = Set<Element>()
        return filter { seen.insert($0).inserted }
    }
}
