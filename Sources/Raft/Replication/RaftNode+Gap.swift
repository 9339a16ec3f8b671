/// A request of the leader that a follower answers later.
struct HeldRequest: Hashable, Sendable {
    let sequence: UInt64
    let arrival: Instant

    /// The request that this step handles.
    init(of step: Step) {
        sequence = step.sequence
        arrival = step.now
    }
}

/// Entries or pieces that are missing although a later request has arrived.
///
/// UDP reorders and duplicates datagrams, so a follower waits a moment before it reports a loss.
struct Gap: Hashable, Sendable {
    /// The request that arrived last.
    var request: HeldRequest

    /// When the missing request counts as lost.
    var due: Instant

    let isInSnapshot: Bool
}

extension RaftNode {
    /// How long a request may be overtaken: half a round trip nearby, and a quarter far away.
    ///
    /// The wait delays a reply that renews the lease, so it is short against a heartbeat interval.
    private var reorderingAllowance: Duration {
        let trip = role.follower?.roundTrip?.microseconds ?? 0
        let wanted = max(2_000, min(trip / 2, 10_000), trip / 4)
        return .microseconds(min(wanted, timing.heartbeatInterval.microseconds / 4))
    }

    /// Holds the reply to a request that does not continue what this follower has.
    mutating func noteGap(isInSnapshot: Bool, _ step: inout Step) {
        let due = role.follower?.following?.gap?.due ?? step.now + reorderingAllowance
        role.follower?.following?.gap = Gap(
            request: HeldRequest(of: step), due: due, isInSnapshot: isInSnapshot)
    }

    /// Notes that the next request in order has arrived; another gap gets its own time.
    mutating func closeGap(isAnotherOpen: Bool, _ step: inout Step) {
        guard var gap = role.follower?.following?.gap else { return }
        gap.due = step.now + reorderingAllowance
        role.follower?.following?.gap = isAnotherOpen ? gap : nil
    }

    /// Tells the leader where to continue, if a gap has not closed in time.
    mutating func reportGap(_ step: inout Step) {
        guard let following = role.follower?.following, let gap = following.gap,
            step.now >= gap.due
        else { return }
        role.follower?.following?.gap = nil
        guard votingRights != nil else { return }
        step.resume(gap.request)
        answer(
            false, conflict: gap.isInSnapshot ? nil : log.last.index.next,
            received: gap.isInSnapshot ? incoming?.data.count ?? 0 : nil, to: following.leader,
            &step)
    }
}
