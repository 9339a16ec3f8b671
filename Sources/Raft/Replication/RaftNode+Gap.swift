/// A request from the leader whose reply the follower has postponed.
struct RequestAwaitingReply: Hashable, Sendable {
    let sequence: UInt64
    let arrival: Instant

    /// Captures the request that the given step is handling.
    init(of step: Step) {
        sequence = step.sequence
        arrival = step.now
    }
}

/// A gap in the entries or snapshot pieces that a follower has received, because a later request
/// arrived first.
///
/// UDP can reorder and duplicate datagrams, so the follower waits briefly for the missing request
/// before it reports a loss.
struct ReplicationGap: Hashable, Sendable {
    /// The most recent request that arrived out of order, which the follower answers when it
    /// reports the loss.
    var request: RequestAwaitingReply

    /// The time at which the missing request is considered lost.
    var deadline: Instant

    /// Whether the missing data is a piece of a snapshot instead of log entries.
    let isInSnapshot: Bool
}

extension RaftNode {
    /// How long a follower waits for a request that a later request has overtaken.
    ///
    /// The wait is half a round trip on a local network, and a quarter of a round trip over a long
    /// distance. It delays a reply that renews the leader's lease, so it is limited to a quarter of
    /// the heartbeat interval.
    private var reorderingAllowance: Duration {
        let roundTrip = role.follower?.roundTrip?.microseconds ?? 0
        let wanted = max(2_000, min(roundTrip / 2, 10_000), roundTrip / 4)
        return .microseconds(min(wanted, timing.heartbeatInterval.microseconds / 4))
    }

    /// Postpones the reply to a request that arrived out of order, to give the missing request time
    /// to arrive.
    mutating func waitForMissingRequest(isInSnapshot: Bool, _ step: inout Step) {
        let deadline = role.follower?.following?.gap?.deadline ?? step.now + reorderingAllowance
        role.follower?.following?.gap = ReplicationGap(
            request: RequestAwaitingReply(of: step), deadline: deadline, isInSnapshot: isInSnapshot)
    }

    /// Closes the current gap, because the missing request has arrived.
    ///
    /// If another gap remains after it, the follower starts a new wait for that gap.
    mutating func closeGap(isAnotherOpen: Bool, _ step: inout Step) {
        guard var gap = role.follower?.following?.gap else { return }
        gap.deadline = step.now + reorderingAllowance
        role.follower?.following?.gap = isAnotherOpen ? gap : nil
    }

    /// Tells the leader where to resume sending, if a missing request has not arrived by its
    /// deadline.
    mutating func reportGapIfOverdue(_ step: inout Step) {
        guard let following = role.follower?.following, let gap = following.gap,
            step.now >= gap.deadline
        else { return }
        role.follower?.following?.gap = nil
        guard votingRights != nil else { return }
        step.prepareReply(to: gap.request)
        if gap.isInSnapshot {
            replyToAppendEntries(
                false, received: incomingSnapshot?.data.count ?? 0, to: following.leader, &step)
        } else {
            replyToAppendEntries(false, conflict: log.last.index.next, to: following.leader, &step)
        }
    }
}
