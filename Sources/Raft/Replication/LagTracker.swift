/// Measures how long it takes for the leader's entries to reach a follower's disk.
///
/// A busy cluster always has entries in flight, so the number of missing entries does not
/// distinguish a healthy follower from one whose disk is full. The age of the missing entries does.
/// The tracker therefore picks the leader's last entry as a target, measures how long the follower
/// takes to save that entry, and then picks the next target.
struct LagTracker: Hashable, Sendable {
    /// The entry whose arrival on the follower's disk is being timed.
    ///
    /// It was the leader's last entry at `targetSetAt`.
    private var target: LogIndex

    /// When `target` was chosen.
    private var targetSetAt: Instant

    /// How long the follower took to save the previous target.
    private var previousLag = Duration.zero

    /// The last entry that is known to be on the follower's disk.
    private var match: LogIndex

    /// When `match` last increased, or `nil` if it has not increased since tracking began.
    private(set) var lastGrowthTime: Instant?

    /// Whether the lag has been measured yet.
    ///
    /// That is the case once the follower has had the leader's whole log, or has saved a `target`
    /// entry.
    private(set) var isMeasured: Bool

    init(from match: LogIndex, to last: LogIndex, at now: Instant) {
        self.match = match
        target = last
        targetSetAt = now
        isMeasured = match > .zero
    }

    /// Records the follower's match index.
    ///
    /// If the follower has saved the `target` entry, the leader's `last` entry becomes the next
    /// target.
    mutating func update(match: LogIndex, leaderLast last: LogIndex, at now: Instant) {
        if match > self.match { lastGrowthTime = now }
        self.match = match
        guard match >= target else { return }
        previousLag = now - targetSetAt
        target = last
        targetSetAt = now
        isMeasured = true
    }

    /// Returns how far the follower's disk is behind the leader's log, measured in time.
    func lag(at now: Instant) -> Duration { max(previousLag, now - targetSetAt) }
}

extension Progress {
    /// Updates the follower's lag, given the index of the leader's last entry.
    ///
    /// A follower that has fallen behind is not a suitable next leader, so its `steadySince` is
    /// reset.
    mutating func updateLag(upTo last: LogIndex, at now: Instant, _ timing: Timing) {
        if !keepsUp(at: now, timing) { steadySince = nil }
        guard match < last else {
            lagTracker = nil
            return
        }
        lagTracker = lagTracker ?? LagTracker(from: match, to: last, at: now)
        lagTracker?.update(match: match, leaderLast: last, at: now)
    }

    /// Returns whether the follower saves entries quickly enough to catch up during a leadership
    /// transfer.
    ///
    /// The follower may lag by one round trip plus half of the time limit for a transfer, but never
    /// by the whole limit.
    func keepsUp(at now: Instant, _ timing: Timing) -> Bool {
        guard let lag = lagTracker?.lag(at: now) else { return true }
        if case .snapshot = mode { return false }
        let limit = timing.transferTimeout
        let diskLag = lag - (roundTrip ?? .zero)
        return lag < limit && diskLag.microseconds * 2 < limit.microseconds
    }
}
