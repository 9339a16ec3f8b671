internal import Raft
internal import RaftService
internal import RaftVerdict

// Checks of priorities in a healthy cluster.
extension SimulatedOperator {
    /// The time that a leader may take to yield to a peer of higher priority, in microseconds.
    ///
    /// The preferred peer may be unwilling to lead for the first 10 s. After that, the leader
    /// observes it for 30 s before handing over.
    private static let baseYieldTimeout: Int64 = 45_000_000

    /// Checks that a peer with the highest priority becomes the leader and stays the leader.
    ///
    /// Each change of leader on the way must go to a higher priority. It may use no more terms than
    /// an ordinary leadership transfer.
    mutating func verifyHighestPriorityPeerLeads() {
        guard hasNoViolations, settings.timingFitsLatency, settings.mix[.priority] > 0,
            settings.isPreempting, awaitLogConvergence(), var leader = cluster.agreedLeader?.peer
        else { return }
        let term = cluster.highestTerm
        var moves = 0
        var end = now + timeToWatch(leader)
        while hasNoViolations, now < end {
            cluster.runNextAction()
            guard let next = cluster.agreedLeader?.peer, next != leader else { continue }
            guard settings.priority(of: next) > settings.priority(of: leader) else {
                return cluster.reportViolation(
                    "the leadership moved from \(describeWithPriority(leader)) to \(describeWithPriority(next)) in a healthy cluster"
                )
            }
            leader = next
            moves = moves + 1
            end = now + timeToWatch(leader)
        }
        guard hasNoViolations else { return }
        let terms = Int(cluster.highestTerm.number - term.number)
        // If the lease is too short, no follower passes its link check, so the leader stays.
        let highest = peers.indices.map(settings.priority).max() ?? 0
        if mustYieldToHigherPriority(leader), settings.leaseFitsService {
            cluster.reportViolation(
                "peer \(NodeID(at: leader)) still leads although its priority is only "
                    + "\(settings.priority(of: leader))")
        } else if terms > moves * settings.failoverLimits(for: .transfer).terms {
            cluster.reportViolation(
                "the leadership moved \(moves) times because of priorities, in \(terms) terms")
        } else if settings.priority(of: leader) < highest {
            verifyNoFailbackIsPromised(by: leader)
        }
    }

    /// Checks that `raftctl state` promises no failback from a leader that stays.
    ///
    /// Links at the edge of the lease can look good for a while, so a promise may also be withdrawn
    /// before it is due. The check runs on a copy, so that its queries do not change the run.
    private mutating func verifyNoFailbackIsPromised(by leader: Int) {
        var copy = self
        let id = NodeID(at: leader)
        while copy.hasNoViolations, copy.now < now + Self.baseYieldTimeout {
            let view = copy.fetchView(of: clientFile, isLossy: false)
            guard view.failbackFinding(from: id)?.code == .failbackDue else { return }
            copy.cluster.run(for: .milliseconds(500))
        }
        self = copy
        guard hasNoViolations else { return }
        cluster.reportViolation("a failback is promised, but does not come", by: leader)
    }

    /// Returns how long a leader may take to yield, or else must stay, in microseconds.
    ///
    /// The random faults may have made the service fail any number of times, so the longest
    /// delay applies. `verifyFailbackDelays()` checks the exact ones.
    private func timeToWatch(_ leader: Int) -> Int64 {
        let mayHaveFailed = settings.command != nil && mustYieldToHigherPriority(leader)
        return mayHaveFailed ? Self.longestFailback : Self.baseYieldTimeout
    }

    /// Returns whether a peer of higher priority is due to take over from this leader.
    ///
    /// The hand-over could then happen at any moment.
    func mustYieldToHigherPriority(_ leader: Int) -> Bool {
        // A leader whose service runs as a standby does not yield to a peer whose service would
        // have to start from cold.
        let isWarm = settings.command(of: leader)?.isStandby == true
        let successors = peers.indices.filter {
            !isWarm || settings.command(of: $0)?.isStandby == true
        }
        let highest = successors.map(settings.priority).max() ?? 0
        return settings.isPreempting && settings.priority(of: leader) < highest
    }

    private func describeWithPriority(_ index: Int) -> String {
        "peer \(NodeID(at: index)) of priority \(settings.priority(of: index))"
    }
}
