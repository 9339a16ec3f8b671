internal import Raft

/// The most terms and time without a leader that a trial may take in an otherwise healthy cluster.
///
/// The limits are well above what `raftsim distance` measures. Exceeding them means a repeated
/// split vote or a fallback to the election timeout, not bad luck.
struct TrialLimit: Hashable, Sendable {
    /// The number of terms, including those with a split vote.
    let terms: Int

    /// Microseconds without a leader.
    let vacancy: Int64

    /// The limit of a trial at the distance and with the timing of these settings.
    init(_ trial: Trial, _ settings: Settings) {
        // Without probing, no peer notices before its timeout, and two can time out together.
        guard settings.timing.isProbing || trial == .reload else {
            (terms, vacancy) = (6, 8 * settings.longestTimeout + settings.detection)
            return
        }
        switch trial {
        case .forgedRefusals, .restartBesideDeaf, .reload: (terms, vacancy) = (0, 0)
        case .kill, .silence, .restart:
            // With two peers, there is no majority until the leader returns.
            let comeback = settings.peers < 3 ? 2 * settings.longestTimeout : 0
            (terms, vacancy) = (
                settings.isGivenUp ? 3 : 2,
                settings.detection + comeback + (settings.isGivenUp ? settings.patience : 0)
            )
        case .firstStart: (terms, vacancy) = (2, settings.detection)
        case .restartAll:
            (terms, vacancy) = (2, 2 * settings.longestTimeout + settings.detection)
        case .transfer: (terms, vacancy) = (2, 150_000 + settings.elections)
        case .transferAfterDeath:
            let inVain = settings.isOnlyOneLeft ? settings.shortestTimeout : 0
            (terms, vacancy) = (2, 150_000 + inVain + settings.elections)
        case .deafLeader: (terms, vacancy) = (2, settings.deafness)
        // No peer can know that the new leader is dead before its first heartbeat is late. The
        // followers learn of it at different times, so two can run against each other once. The old
        // leader voted for it, and waits an election timeout as after any vote.
        case .higherTerm:
            let wait = settings.isOnlyOneLeft ? settings.longestTimeout : 0
            (terms, vacancy) = (3, 50_000 + settings.heartbeat + settings.elections + wait)
        }
    }
}

/// Upper bounds for the phases of a trial, in microseconds.
extension Settings {
    fileprivate var heartbeat: Int64 { timing.heartbeatInterval.microseconds }
    fileprivate var shortestTimeout: Int64 { timing.electionTimeout.lowerBound.microseconds }
    fileprivate var longestTimeout: Int64 { timing.electionTimeout.upperBound.microseconds }

    /// An election at this distance and with these disks, with room for a split vote.
    fileprivate var elections: Int64 { 8 * longestRoundTrip + 3 * voteFlush }

    /// How long a candidate waits for votes that nobody refuses.
    fileprivate var patience: Int64 { Timing.longestTimeout.microseconds }

    /// Whether slow disks can make a candidate give up.
    ///
    /// An election can take three flushes: the candidate's vote, then a voter's term and its vote.
    fileprivate var isGivenUp: Bool { 3 * voteFlush >= patience }

    /// The time to detect a missing leader and elect another.
    fileprivate var detection: Int64 { 200_000 + 4 * heartbeat + elections }

    /// Whether the old leader is the only eligible peer apart from its successor.
    fileprivate var isOnlyOneLeft: Bool { candidates <= 2 }

    /// The time to replace a deaf leader, which waits one lease for a reply and probes four times.
    ///
    /// For a few heartbeats it remembers how slow the followers were before the healing. If it
    /// steps down before the replies are overdue, the followers have to detect its absence.
    fileprivate var deafness: Int64 {
        let noticed = shortestTimeout + 80_000 + longestRoundTrip * 9 / 8
        return noticed < longestTimeout
            ? noticed + 150_000 + heartbeat + elections : longestTimeout + detection
    }
}
