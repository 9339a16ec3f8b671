package import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

// Gathers what a verdict needs: the peers' states, after they have tried their paths.
extension ClusterClient {
    /// The view for a verdict, and each peer's last round trip.
    ///
    /// A failover or a start is over in a moment. So a view that is not `good` is asked for again, for
    /// up to `patience`. All questions end at the deadline.
    package func examine(
        until deadline: Instant, patience: Duration = .milliseconds(500),
        isGood: (ClusterView) -> Bool
    ) throws(SystemError) -> (view: ClusterView, roundTrips: [Duration?]) {
        let policy = RetryPolicy(retries: RetryPolicy.once.retries, repetition: .milliseconds(25))
        var query = query(.paths, policy)
        var start = Instant.now
        var nextFollowing = start
        func view(of query: PeerQuery) -> ClusterView {
            query.view(of: configuration, at: .now, notOlderThan: .seconds(2))
        }
        while true {
            try run(&query, until: deadline) { query in
                let view = view(of: query)
                if view.hasUnknownMembers, .now >= nextFollowing { return true }
                return view.isComplete && !view.isTryingPaths
                    && (isGood(view) || .now >= start + patience)
            }
            guard view(of: query).hasUnknownMembers, .now >= nextFollowing, .now < deadline else {
                break
            }
            nextFollowing = .now + .seconds(1)
            if followMembers(in: view(of: query), until: min(deadline, nextFollowing)) {
                query = self.query(.paths, policy)
                start = .now
            }
        }
        var last = view(of: query)
        last.giveUpPaths(of: query, since: start)
        return (last, query.targets.map(\.roundTrip))
    }

    /// Asks the leader what a change waits for, if the view shows that one is due.
    package func addWait(to view: inout ClusterView, until deadline: Instant) throws {
        guard let leader = view.leaderReport, leader.isChanging || view.hasOtherMembers,
            let index = index(of: leader.id)
        else { return }
        view.waitingFor = try membersReports(ofPeersAt: [index], until: deadline).first?.waitingFor
    }
}

extension ClusterView {
    /// Whether a peer is still trying its path to a peer that answers this machine.
    fileprivate var isTryingPaths: Bool {
        reports.contains { $0.untried.contains { report(of: $0) != nil } }
    }

    /// Counts the paths as cut that have been tried in vain for several round trips.
    ///
    /// With a long election timeout, a peer would come to that result only after the deadline.
    ///
    /// A path to or from the leader needs no trial, because the heartbeats have already failed on it.
    /// It counts as cut even if a slow peer has left no time for several round trips.
    package mutating func giveUpPaths(of query: PeerQuery, since start: Instant) {
        let span = .milliseconds(200) + (query.targets.compactMap(\.roundTrip).max() ?? .zero) * 3
        for (index, target) in query.targets.enumerated() {
            guard var report = peers[index].report, let last = target.replies.last else { continue }
            let wasTried = last.asked >= start + span
            let cut = report.untried.filter { wasTried || report.isLeader || $0 == report.leader }
            report.unheard = (report.unheard + cut).sorted()
            report.untried.removeAll(where: cut.contains)
            peers[index].status = .answered(report)
        }
    }
}

extension PeerQuery.Target {
    fileprivate var roundTrip: Duration? { replies.last.map { $0.at - $0.asked } }
}
