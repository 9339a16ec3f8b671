/// The timer that decides when a follower tries to start an election.
///
/// The paper's timer has only a random `deadline`. Here, an election slot can make the timer expire
/// earlier, and yielding to another candidate can make it expire later.
struct ElectionTimer: Hashable, Sendable {
    /// The time at which the election timeout elapses "without receiving AppendEntries RPC from
    /// current leader or granting vote to candidate" (Figure 2, Followers).
    private(set) var deadline: Instant

    /// The random timeout that ends at `deadline`, or `nil` if the deadline has been moved since.
    private var drawnTimeout: Duration?

    /// The time of an early election, or `nil` if the peer waits for the full timeout.
    ///
    /// A peer schedules an early election when the leader is known to be gone or the cluster is
    /// new. Each peer gets a different time, called its election slot, so that the peers do not
    /// split the vote.
    private var slot: Instant?

    /// The time until which this peer lets another candidate go first, or `nil` if it has not
    /// yielded to one.
    private var yieldedUntil: Instant?

    init(deadline: Instant) { self.deadline = deadline }

    /// Starts a new election timeout, as after a heartbeat or a granted vote.
    ///
    /// "Election timeouts are chosen randomly from a fixed interval" (§5.2). If peer 2 draws 480 ms
    /// and peer 3 draws 350 ms, then peer 3 asks for votes while peer 2 is still waiting.
    init(startingAt now: Instant, _ timing: Timing, using generator: inout SplitMix64) {
        let timeout = generator.randomDuration(from: timing.electionTimeout)
        deadline = now + timeout
        drawnTimeout = timeout
    }

    /// The time at which the timer expires.
    var expiry: Instant { max(deadline.orEarlier(slot), yieldedUntil ?? .zero) }

    var hasSlot: Bool { slot != nil }

    /// Whether this peer has yielded to another candidate, even if that wait is over.
    var hasYielded: Bool { yieldedUntil != nil }

    // MARK: The election timeout

    /// Returns the random timeout if it has expired, and `nil` if anything else starts an election.
    func expiredTimeout(at now: Instant) -> Duration? {
        now >= deadline && expiry == deadline ? drawnTimeout : nil
    }

    /// Continues as the `new` timer because this peer begins a pre-vote, which uses up its slot.
    ///
    /// The timer remembers that it has yielded, or two peers could yield to each other for ever.
    mutating func restartForPreVote(as new: ElectionTimer) {
        assert(new.deadline >= yieldedUntil ?? .zero, "a peer does not campaign while it yields")
        deadline = new.deadline
        drawnTimeout = new.drawnTimeout
        slot = nil
    }

    /// Lets the timeout last at least until `end`.
    mutating func extend(until end: Instant) {
        guard end > deadline else { return }
        deadline = end
        drawnTimeout = nil
    }

    // MARK: An early election

    /// Schedules an early election, in place of any other one.
    mutating func scheduleSlot(at slot: Instant) { self.slot = slot }

    /// Schedules an early election, unless an even earlier one is scheduled.
    mutating func scheduleSlot(noLaterThan slot: Instant) { self.slot = slot.orEarlier(self.slot) }

    mutating func cancelSlot() { slot = nil }

    // MARK: Another candidate

    /// Lets another candidate go first, and schedules this peer's own attempt for afterwards.
    mutating func yield(until end: Instant) {
        assert(!hasYielded, "a peer yields only once in an election")
        yieldedUntil = end
        slot = max(end, slot ?? end)
    }

    /// Ends any wait for another candidate, because a new election is about to begin.
    mutating func stopYielding() { yieldedUntil = nil }
}

extension ElectionTimer {
    /// Replaces each stored instant by the result of `mapping`, for the state-space explorer.
    mutating func mapInstants(_ mapping: InstantMapping) {
        deadline = mapping(.electionStart, deadline)
        drawnTimeout = nil
        slot = slot.map { mapping(.electionStart, $0) }
        yieldedUntil = yieldedUntil.map { mapping(.electionStart, $0) }
    }
}
