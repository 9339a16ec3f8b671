internal import Raft
internal import RaftWire

/// The most recent leader changes that this peer has learned of, oldest first.
///
/// `raftctl history` shows them.
struct LeaderChangeHistory: Hashable, Sendable {
    /// The maximum number of leader changes that are kept.
    static let capacity = 256

    private var changes: [TimestampedChange] = []
    private var totalCount: UInt64 = 0

    /// Whether this peer has taken part in an election.
    ///
    /// If it has not, the first leader that it hears was elected before this peer started.
    private var hasSeenElection = false

    /// Until when this peer may be reading datagrams that have waited while it was frozen.
    private var backlogEnd = Instant.zero

    private struct TimestampedChange: Hashable, Sendable {
        var change: LeaderChange
        let time: Instant
    }

    /// Why the cluster currently has no leader.
    ///
    /// The value is `nil` if it has a leader, or if the cause is unknown.
    private(set) var leaderLossCause: String?

    /// When this peer last heard from a leader.
    ///
    /// The Raft node forgets this time when the term ends, so it is kept here.
    private var lastLeaderContact = Instant.zero

    /// The most recent election that another peer started because it received a TimeoutNow request.
    private var timeoutNowElection: TimeoutNowElection?

    private struct TimeoutNowElection: Hashable, Sendable {
        let term: Term
        let requestedAt: Instant
    }

    /// Notices that this peer was frozen, because it is far behind the node's `deadline`.
    mutating func checkForFreeze(deadline: Instant, at now: Instant) {
        if now > deadline, now - deadline > .seconds(1) { backlogEnd = now + .milliseconds(500) }
    }

    /// Adds a leader change to the history if the Raft node's observation shows one.
    ///
    /// `node` is the state after the step that made the observation.
    ///
    /// A follower cannot see exactly when a leader stops, so it has to estimate that time. Suppose
    /// that the leader of term 4 is replaced in term 5:
    ///
    /// - If a TimeoutNow request started the election, the follower uses the time of that request,
    ///   and records the loss under term 5. Such a request comes from the leader, or from its guard
    ///   process after the leader has died.
    /// - Otherwise, the follower uses the time at which it last heard the leader, and records the
    ///   loss under term 4.
    ///
    /// Clients can tell from the term which estimate was used.
    mutating func recordLeaderChange(
        in observation: Observation, after event: Event?, of node: RaftNode, at now: Instant
    ) {
        let term = node.durable.term
        func addChange(
            _ leader: NodeID?, in term: Term, because cause: String?, at instant: Instant
        ) {
            let text = node.hasLeaderGivenWay ? observation.descriptionAfterGivingWay : nil
            appendChange(leader, in: term, because: cause, text ?? "\(observation)", at: instant)
            changes[changes.count - 1].change.hasLeaderGivenWay = text != nil
        }
        switch observation {
        case .leadershipWon(let term, _, _, let cause):
            addChange(node.id, in: term, because: cause.rawValue, at: now)
        case .following(let leader, let term, let cause):
            recordMissedLeaderLoss(before: term, cause: cause, at: now)
            addChange(leader, in: term, because: cause?.rawValue, at: now)
            if now < backlogEnd { changes[changes.count - 1].change.beganEarlier = true }
        case .leadershipLost(let term, let reason):
            addChange(nil, in: term, because: reason.kind.rawValue, at: now)
        case .leaderSuspected(_, let cause):
            addChange(nil, in: term, because: cause.rawValue, at: lastLeaderContact)
        case .suspicionLifted(let leader): addChange(leader, in: term, because: nil, at: now)
        case .voteGranted: hasSeenElection = true
        case .termAdvanced:
            guard case .received(.requestVote(let request), _, _) = event,
                request.isLeadershipTransfer, hasJustHeardLeader(node.timing, at: now)
            else { return }
            timeoutNowElection = TimeoutNowElection(term: term, requestedAt: now)
        case .electionStarted(_, let cause):
            hasSeenElection = true
            guard let last = changes.last?.change, last.leader != nil, last.leader != node.id
            else { return }
            // If the leader ordered this election, or if probing is off, the leader was never
            // suspected. The end of its leadership has then not been recorded yet.
            if cause.mayFollowTimeoutNow, hasJustHeardLeader(node.timing, at: now) {
                addChange(nil, in: term, because: cause.rawValue, at: now)
            } else {
                addChange(nil, in: last.term, because: cause.rawValue, at: lastLeaderContact)
            }
        default: break
        }
    }

    /// Returns whether the leader was heard within the last two heartbeat intervals.
    ///
    /// When the leader's `raftd` is killed, its guard (the separate process that supervises the
    /// service) sends a TimeoutNow request on its behalf, so that another peer starts an election
    /// at once. The time of that request is a good estimate of when the leader stopped working, but
    /// only if the leader was heard just before. A leader that has been silent for longer may have
    /// hung for a while before it was killed.
    private func hasJustHeardLeader(_ timing: Timing, at now: Instant) -> Bool {
        now - lastLeaderContact <= timing.heartbeatInterval * 2
    }

    /// Records the loss of the old leader after the fact, when this peer first hears the new
    /// leader.
    ///
    /// Suppose that leader 1 is killed, and its guard process orders peer 2 to take over. Peer 3
    /// only votes, and never notices that the leader is missing. Without this method, only peer 2
    /// would record the time without a leader, and that record would be lost when peer 2 restarts.
    private mutating func recordMissedLeaderLoss(
        before term: Term, cause: ElectionCause?, at now: Instant
    ) {
        guard let last = changes.last?.change, let leader = last.leader, last.term < term
        else { return }
        let text = "peer \(leader) no longer leads term \(last.term)"
        // A peer that was suspended reads old and new datagrams in the same step, so their arrival
        // times measure nothing. The comparisons with `now` exclude that case.
        if let election = timeoutNowElection, election.term == term, election.requestedAt < now {
            let reason = cause == .refused ? ElectionCause.refused : .leadershipTransfer
            appendChange(nil, in: term, because: reason.rawValue, text, at: election.requestedAt)
        } else if lastLeaderContact < now {
            appendChange(nil, in: last.term, because: nil, text, at: lastLeaderContact)
        }
    }

    private mutating func appendChange(
        _ leader: NodeID?, in term: Term, because cause: String?, _ text: String,
        at instant: Instant
    ) {
        totalCount += 1
        leaderLossCause = leader == nil ? cause : nil
        if changes.count == Self.capacity { changes.removeFirst() }
        let change = LeaderChange(
            number: totalCount, term: term, leader: leader, cause: cause, text: text, age: .zero,
            beganEarlier: totalCount == 1 && !hasSeenElection)
        changes.append(
            TimestampedChange(change: change, time: max(instant, changes.last?.time ?? .zero)))
    }

    /// Copies the time of the last leader contact from the Raft node.
    ///
    /// This also fills in the cause of the last election, which a restarted peer learns shortly
    /// after it first hears the leader.
    mutating func updateLeaderContactAndElectionCause(from node: RaftNode) {
        if let contact = node.lastLeaderContact { lastLeaderContact = contact }
        guard let cause = node.cause, let last = changes.indices.last,
            changes[last].change.leader != nil, changes[last].change.cause == nil
        else { return }
        changes[last].change.cause = cause.rawValue
    }

    /// Records why this leader is about to hand over, which replaces the reason of any earlier attempt.
    mutating func recordHandOver(_ reason: LeaderChange.HandOverReason?) {
        guard let last = changes.indices.last else { return }
        changes[last].change.handOverReason = reason
    }

    /// Returns the leader changes that follow the change with the given number, each with its
    /// current age.
    ///
    /// Times are rounded to milliseconds before they are subtracted, so that the ages of two
    /// changes differ by exactly the same amount in every reply.
    func changes(after number: UInt64, at now: Instant) -> [LeaderChange] {
        func age(of instant: Instant) -> Duration {
            .milliseconds((now - .zero).milliseconds - (instant - .zero).milliseconds)
        }
        return changes.filter { $0.change.number > number }.map { entry in
            var change = entry.change
            change.age = age(of: entry.time)
            return change
        }
    }
}
