internal import Raft
internal import RaftGuard

extension Settings {
    /// Returns how many terms, and how many microseconds without a leader, a healthy cluster may
    /// need to get through a trial.
    ///
    /// The limits are well above what `raftsim distance` measures, so bad luck alone does not
    /// exceed them. A run that exceeds them has had repeated split votes, or has fallen back on the
    /// election timeout.
    ///
    /// `haveAllSparesFailed` means that the service has failed on every successor, but not on the
    /// leader.
    func failoverLimits(for trial: LeadershipTrial, haveAllSparesFailed: Bool = false) -> (
        terms: Int, leaderlessTime: Int64
    ) {
        // Without probing, no peer notices a missing leader before its election timeout, and two
        // peers can time out together.
        let slowFailover = (6, 8 * longestTimeout + failoverTime)
        guard timing.isProbing || trial == .reload else { return slowFailover }
        switch trial {
        case .forgedRefusals, .restartBesideDeaf: return (0, 0)
        case .reload: return hasKeys && !leaseSurvivesKeyRemoval ? slowFailover : (0, 0)
        case .kill, .silence, .restart:
            // With two peers, there is no majority until the leader returns. The election
            // that its guard orders at once is therefore lost, and uses up a term.
            let (lostTerms, returnTime) = peers < 3 ? (1, 2 * longestTimeout) : (0, 0)
            let usual = (trial == .silence ? silentFailoverTime : failoverTime) + returnTime
            return canCandidateTimeOut
                ? (3 + lostTerms, usual + candidateTimeout) : (2 + lostTerms, usual)
        case .firstStart: return (2, failoverTime)
        case .restartAll: return (2, 2 * longestTimeout + failoverTime)
        case .transfer: return (2, 150_000 + electionTime)
        case .transferAfterDeath:
            let failedAttempt = hasAtMostTwoEligiblePeers ? shortestTimeout : 0
            return (2, 150_000 + failedAttempt + electionTime)
        // The only working peer gives way at the maximum election timeout. The others then leave it
        // four heartbeats in which to win again.
        case .deafLeader where haveAllSparesFailed:
            return (2, longestTimeout + 4 * heartbeat + 100_000 + electionTime)
        case .deafLeader: return (2, deafLeaderFailoverTime)
        // No peer can know that the new leader is dead before its first heartbeat is late. The
        // followers notice that at different times, so two of them can compete once. The old leader
        // has voted for the dead peer, and waits for an election timeout as it does after any vote.
        case .higherTerm:
            let wait = hasAtMostTwoEligiblePeers ? longestTimeout : 0
            return (3, 50_000 + heartbeat + electionTime + wait)
        }
    }

    /// Whether a leader renews its lease in time while the peers remove an old key.
    ///
    /// A peer that removes a key restarts its sessions, which delays the renewal by one round
    /// trip. The delays add up if both ends of a link do that in quick succession. With the default
    /// timing and no service, survival is thus certain at a round trip of 50 ms, but not 60 ms.
    private var leaseSurvivesKeyRemoval: Bool {
        var timing = timing
        if command != nil { timing.leaseNotice = guardPlan(at: timing).noticeBeforeEnd }
        return timing.fits(roundTrip: .microseconds(3 * longestRoundTrip))
    }

    // MARK: Upper bounds for the phases of a trial, in microseconds

    private var heartbeat: Int64 { timing.heartbeatInterval.microseconds }
    private var shortestTimeout: Int64 { timing.electionTimeout.lowerBound.microseconds }
    var longestTimeout: Int64 { timing.electionTimeout.upperBound.microseconds }

    /// An upper bound in microseconds for an election with this network latency and these disks,
    /// including one split vote.
    private var electionTime: Int64 { 8 * longestRoundTrip + 3 * extraVoteFlushDuration }

    /// How long a candidate waits for replies to its vote requests, in microseconds.
    private var candidateTimeout: Int64 { Timing.longestTimeout.microseconds }

    /// Whether the disks are so slow that a candidate can time out before its votes arrive.
    ///
    /// An election can take three flushes: one for the candidate's own vote, one for a voter's new
    /// term, and one for that voter's vote.
    private var canCandidateTimeOut: Bool { 3 * extraVoteFlushDuration >= candidateTimeout }

    /// An upper bound in microseconds for detecting that the leader is missing and electing another
    /// leader.
    private var failoverTime: Int64 { 200_000 + 4 * heartbeat + electionTime }

    /// An upper bound in microseconds for replacing a leader that has gone silent.
    ///
    /// It allows for the old leader's lease to expire first, because no successor is needed before
    /// then.
    private var silentFailoverTime: Int64 { max(failoverTime, shortestTimeout + electionTime) }

    /// Whether at most two peers are allowed to lead.
    ///
    /// If a hand-over fails in such a cluster, only the old leader is left to take over.
    private var hasAtMostTwoEligiblePeers: Bool { (0..<peers).count { priority(of: $0) > 0 } <= 2 }

    /// An upper bound in microseconds for replacing a leader that can send but no longer receive.
    ///
    /// The leader needs time to notice the problem. It waits one lease duration for a reply, and
    /// then sends four probes. It may wait a few heartbeats longer, because earlier faults have
    /// made its followers look slow.
    ///
    /// The leader may also step down before the replies to its probes are overdue. In that case,
    /// the followers have to detect the missing leader by themselves.
    private var deafLeaderFailoverTime: Int64 {
        let noticed = shortestTimeout + 80_000 + longestRoundTrip * 9 / 8
        return noticed < longestTimeout
            ? noticed + 150_000 + heartbeat + electionTime : longestTimeout + failoverTime
    }
}
