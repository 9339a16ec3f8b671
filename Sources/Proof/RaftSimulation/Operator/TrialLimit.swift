internal import Raft

extension Settings {
    /// The most terms and microseconds without a leader that a trial may take in a healthy cluster.
    ///
    /// The limits are well above what `raftsim distance` measures. Exceeding them means a repeated
    /// split vote or a fallback to the election timeout, not bad luck.
    func limit(of trial: Trial) -> (terms: Int, vacancy: Int64) {
        // Without probing, no peer notices before its timeout, and two can time out together.
        guard timing.isProbing || trial == .reload else {
            return (6, 8 * longestTimeout + detection)
        }
        switch trial {
        case .forgedRefusals, .restartBesideDeaf, .reload: return (0, 0)
        case .kill, .silence, .restart:
            // With two peers, there is no majority until the leader returns.
            let comeback = peers < 3 ? 2 * longestTimeout : 0
            let usual = (trial == .silence ? silenceDetection : detection) + comeback
            return (isGivenUp ? 3 : 2, usual + (isGivenUp ? patience : 0))
        case .firstStart: return (2, detection)
        case .restartAll: return (2, 2 * longestTimeout + detection)
        case .transfer: return (2, 150_000 + elections)
        case .transferAfterDeath:
            let inVain = isOnlyOneLeft ? shortestTimeout : 0
            return (2, 150_000 + inVain + elections)
        case .deafLeader: return (2, deafness)
        // No peer can know that the new leader is dead before its first heartbeat is late. The
        // followers learn of it at different times, so two can run against each other once. The old
        // leader voted for it, and waits an election timeout as after any vote.
        case .higherTerm:
            let wait = isOnlyOneLeft ? longestTimeout : 0
            return (3, 50_000 + heartbeat + elections + wait)
        }
    }

    // MARK: Upper bounds for the phases of a trial, in microseconds

    private var heartbeat: Int64 { timing.heartbeatInterval.microseconds }
    private var shortestTimeout: Int64 { timing.electionTimeout.lowerBound.microseconds }
    var longestTimeout: Int64 { timing.electionTimeout.upperBound.microseconds }

    /// An election at this distance and with these disks, with room for a split vote.
    private var elections: Int64 { 8 * longestRoundTrip + 3 * voteFlush }

    /// How long a candidate waits for votes that nobody refuses.
    private var patience: Int64 { Timing.longestTimeout.microseconds }

    /// Whether slow disks can make a candidate give up.
    ///
    /// An election can take three flushes: the candidate's vote, then a voter's term and its vote.
    private var isGivenUp: Bool { 3 * voteFlush >= patience }

    /// The time to detect a missing leader and elect another.
    private var detection: Int64 { 200_000 + 4 * heartbeat + elections }

    /// The same for a silent leader, whose successor is not needed until its lease ends.
    private var silenceDetection: Int64 { max(detection, shortestTimeout + elections) }

    /// Whether the old leader is the only eligible peer apart from its successor.
    private var isOnlyOneLeft: Bool { (0..<peers).count { priority(of: $0) > 0 } <= 2 }

    /// The time to replace a deaf leader, which waits one lease for a reply and probes four times.
    ///
    /// For a few heartbeats it remembers how slow the followers were before the healing. If it
    /// steps down before the replies are overdue, the followers have to detect its absence.
    private var deafness: Int64 {
        let noticed = shortestTimeout + 80_000 + longestRoundTrip * 9 / 8
        return noticed < longestTimeout
            ? noticed + 150_000 + heartbeat + elections : longestTimeout + detection
    }
}
