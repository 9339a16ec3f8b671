package import RaftPOSIX
package import Raft
internal import RaftWire

// Collects the input for the cluster's health verdict: the state of each peer after it has probed
// its network paths.
extension ClusterClient {
    /// Polls all peers for a health check.
    ///
    /// A failover or a startup takes only a moment, and should not be reported as a fault. So while
    /// `isGood` rejects the view, the client keeps polling for up to `settlingTime`. The wait
    /// for a peer that does not answer ends at the deadline, or once it has been silent for
    /// `silenceLimit`.
    ///
    /// - Returns: The last view of the cluster, and the latest round-trip time to each peer.
    package func pollClusterHealth(
        until deadline: Instant, settlingTime: Duration = .milliseconds(500),
        silenceLimit: Duration? = nil, isGood: (ClusterView) -> Bool
    ) throws(SystemError) -> (view: ClusterView, roundTrips: [Duration?]) {
        let policy = RetryPolicy(retries: RetryPolicy.once.retries, pollInterval: .milliseconds(25))
        var query = makeQuery(.paths, policy)
        var deadline = deadline
        var start = Instant.now
        var nextDiscoveryTime = start
        func view(of query: PeerQuery) -> ClusterView {
            query.makeClusterView(of: configuration, at: .now, notOlderThan: .seconds(2))
        }
        while true {
            try runQuery(&query, until: deadline) { query in
                let view = view(of: query)
                if view.hasUnknownMembers, .now >= nextDiscoveryTime { return true }
                let isComplete =
                    silenceLimit.map { self.isComplete(view, exceptForPeersSilentFor: $0) }
                    ?? view.isComplete
                guard isComplete, !view.isProbingPaths else { return false }
                return isGood(view) || .now >= start + settlingTime
            }
            guard view(of: query).hasUnknownMembers, .now >= nextDiscoveryTime, .now < deadline
            else {
                break
            }
            nextDiscoveryTime = .now + .seconds(1)
            if discoverMembers(in: view(of: query), until: min(deadline, nextDiscoveryTime)) {
                query = self.makeQuery(.paths, policy)
                deadline = deadlineAfterDiscovery(deadline, startedAt: start)
                start = .now
            }
        }
        var last = view(of: query)
        last.markUnansweredProbesAsFailed(of: query, since: start)
        return (last, query.targets.map(\.roundTrip))
    }

    /// Asks the leader what is blocking a membership change, and stores the reply in the view.
    ///
    /// It does nothing unless the view shows that a change is in progress or due.
    package func fetchMembershipChangeBlocker(into view: inout ClusterView, until deadline: Instant)
        throws
    {
        guard let leader = view.leaderReport,
            leader.isChangingMembers || view.membersDifferFromFile,
            let index = index(of: leader.id)
        else { return }
        view.waitingFor = try fetchMembersReports(ofPeersAt: [index], until: deadline).first?
            .waitingFor?.sentence
    }
}

extension ClusterView {
    /// Whether any peer is still testing its connection to another peer.
    ///
    /// Connections to peers that have not replied to this client are ignored.
    fileprivate var isProbingPaths: Bool {
        reports.contains { $0.membersBeingProbed.contains { report(of: $0) != nil } }
    }

    /// Edits the view so that probes that have gone unanswered for too long count as failed.
    ///
    /// A peer that hears nothing from another member probes that member, and eventually reports it
    /// as silent. With a long election timeout, that report would come after the client's deadline.
    /// So the client draws the conclusion itself once probing has lasted for several round trips.
    ///
    /// Probes between the leader and another peer count as failed at once, because heartbeats have
    /// already failed on that connection. This matters if a slow peer has left the client no time
    /// for several round trips.
    package mutating func markUnansweredProbesAsFailed(of query: PeerQuery, since start: Instant) {
        let slowestRoundTrip = query.targets.compactMap(\.roundTrip).max() ?? .zero
        let probeDuration = .milliseconds(200) + slowestRoundTrip * 3
        for (index, target) in query.targets.enumerated() {
            guard var report = peers[index].report, let last = target.replies.last else { continue }
            let wasTried = last.requestTime >= start + probeDuration
            let cut = report.membersBeingProbed.filter {
                wasTried || report.isLeader || $0 == report.leader
            }
            report.silentMembers = (report.silentMembers + cut).sorted()
            report.membersBeingProbed.removeAll(where: cut.contains)
            peers[index].status = .answered(report)
        }
    }
}

extension PeerQuery.Target {
    fileprivate var roundTrip: Duration? { replies.last.map { $0.arrivalTime - $0.requestTime } }
}
