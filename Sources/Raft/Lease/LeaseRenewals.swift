/// What a leader remembers about the renewals of its lease, in order to decide whether to give way.
///
/// A stall and bad links both interrupt the work. But a stall comes without warning, whereas lossy
/// or overloaded links have usually delayed some renewals before.
struct LeaseRenewals: Hashable, Sendable {
    /// When the leader sent the latest heartbeats that a majority answered in time for the work.
    ///
    /// Before the first such answer, it is the time of the election.
    private var lastTimelyRound: Instant

    /// When the work last ended for lack of a renewal.
    private var lastInterruption: Instant?

    /// Whether that interruption came without warning.
    private var wasSudden = false

    /// The time from the first to the last of the recent delayed renewals.
    private var delays: ClosedRange<Instant>?

    /// For how long a delayed renewal or an interruption counts as a warning.
    private static let memory = Duration.seconds(60)

    init(electedAt now: Instant) { lastTimelyRound = now }

    /// Records that a majority has answered the heartbeats that were sent at `sendTime`.
    ///
    /// `previous` is the send time of the round that renewed the lease before.
    mutating func recordRenewal(
        sentAt sendTime: Instant, after previous: Instant, at now: Instant, _ timing: Timing
    ) {
        if timing.leavesTimeForWork(roundTrip: now - sendTime) { lastTimelyRound = sendTime }
        if now - previous > timing.undelayedRenewalWindow {
            delays = (firstRecentDelay(at: now) ?? now)...now
        }
    }

    mutating func recordInterruption(at now: Instant, _ timing: Timing) {
        // A stall may have ended while the work was stopping. That renewal was no warning.
        let stopTime = timing.leaseNotice + timing.heartbeatPeriod
        let wasWarned = firstRecentDelay(at: now).map { now - $0 > stopTime } ?? false
        let isRepeated = lastInterruption.map { now < $0 + Self.memory } ?? false
        // If the timeout is too short to survive any stall, two lost heartbeats look the same.
        wasSudden = !wasWarned && !isRepeated && timing.survivableOutage > .zero
        lastInterruption = now
    }

    private func firstRecentDelay(at now: Instant) -> Instant? {
        delays.flatMap { now < $0.upperBound + Self.memory ? $0.lowerBound : nil }
    }

    /// Whether the work was interrupted, and no later heartbeat has been answered in time.
    var isInterrupted: Bool { lastInterruption.map { $0 >= lastTimelyRound } ?? false }

    /// Returns how the lease was lost, or `nil` if it was not lost or has been renewed since.
    ///
    /// `isOutOfTouch` says whether the probes at the end of the lease went unanswered.
    func loss(isOutOfTouch: Bool, at now: Instant) -> LeaseLoss? {
        guard isInterrupted || isOutOfTouch else { return nil }
        return LeaseLoss(duration: now - lastTimelyRound, mayBeStall: wasSudden && !isOutOfTouch)
    }
}

/// The evidence that a leader has lost its lease.
struct LeaseLoss: Hashable, Sendable {
    /// The time since the leader sent the last heartbeats that were answered in time.
    let duration: Duration

    /// Whether the only evidence is one sudden interruption of the work.
    let mayBeStall: Bool
}
