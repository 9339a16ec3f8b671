/// The purpose for which a node stores an instant, which determines what the instant is compared
/// with.
///
/// The state-space explorer uses this to try only those values of an instant that can lead to
/// different behaviour.
package enum InstantUse: Hashable, Sendable {
    /// The time at which some action becomes due, which is compared with the clock.
    case deadline
    /// A follower's election deadline, its election slot, or the time until which it lets another
    /// candidate go first.
    ///
    /// The clock is compared only with the start time that the election timer derives from all
    /// three.
    case stand
    /// The time at which a heartbeat or an unanswered request is sent again.
    case repetition
    /// The time of a follower's last contact with its leader.
    ///
    /// It is compared with the clock minus the minimum election timeout, with the time of the next
    /// heartbeat, and with the sequence numbers of replies.
    case lastContact
    /// The time of a leader's last contact with a follower.
    ///
    /// It is compared with the clock minus the minimum and the maximum election timeout, and with
    /// the sequence numbers of replies.
    case contact
    /// The time at which a request was first sent, which is compared with the sequence numbers of
    /// replies.
    case request
}

/// A function that returns the replacement for an instant in a node's state, given how that instant
/// is used.
package typealias Dating = (InstantUse, Instant) -> Instant

extension RaftNode {
    /// Returns a copy of the node in which every stored instant is replaced by the result of
    /// `mapping`.
    ///
    /// The state-space explorer uses this to abstract from real time, so that states which differ
    /// only in their timing count as one. For the same reason, the copy omits everything that
    /// affects only how long a wait lasts: backoff delays, the number of failed elections,
    /// round-trip times and jitter. It also omits the random offset of the sequence numbers and the
    /// reason why the leader was elected, because no decision depends on them.
    ///
    /// The order of the calls to `mapping` does not depend on the values of the instants, only on
    /// the rest of the state.
    package func dated(_ mapping: Dating) -> RaftNode {
        var node = self
        node.failedElections = 0
        node.lastAcknowledged = nil
        if unsaved.isEmpty { node.changeCount = 0 }
        node.incarnation = Incarnation(epoch: 0)
        for round in heartbeats.rounds { node.heartbeats.next[round].date(.repetition, mapping) }
        node.role.follower?.date(mapping)
        node.role.candidate?.date(mapping)
        node.role.leader?.date(mapping)
        node.recovery?.requests.date(mapping)
        node.recovery?.awaited = []
        node.recovery?.refusing = []
        node.roster?.forgetEarlierRecords(hasOwnRecord: hasOwnRecord)
        if durable.vote == nil { node.isVoteRepeatable = true }
        return node
    }
}

extension Roster {
    /// Discards the confirmations that can no longer affect a decision.
    ///
    /// Only a leader reads confirmations, and only those of its current membership record.
    fileprivate mutating func forgetEarlierRecords(hasOwnRecord: Bool) {
        if !hasOwnRecord { written = nil }
        for index in senders.indices where senders[index].confirmed != written?.version {
            senders[index].confirmed = nil
        }
    }
}

extension Instant {
    fileprivate mutating func date(_ use: InstantUse, _ mapping: Dating) {
        self = mapping(use, self)
    }
}

extension Follower {
    fileprivate mutating func date(_ mapping: Dating) {
        roundTrip = nil
        jitter = .zero
        following?.cause = nil
        following?.commit = .zero
        following?.arrears = nil
        following?.gap?.due.date(.deadline, mapping)
        lastContact?.date(.lastContact, mapping)
        timer.deadline.date(.stand, mapping)
        failureDetector.date(mapping)
        timer.slot?.date(.stand, mapping)
        timer.yieldedUntil?.date(.stand, mapping)
        preVote?.date(mapping)
        restartQuery?.requests.date(mapping)
    }
}

extension Candidate {
    fileprivate mutating func date(_ mapping: Dating) {
        leaseFreeFrom = .zero
        roundTrip = .zero
        campaign.date(mapping)
        electionDeadline.date(.deadline, mapping)
    }
}

extension Leader {
    fileprivate mutating func date(_ mapping: Dating) {
        cause = .timeout
        lateRounds = 0
        since.date(.contact, mapping)
        leaseFreeFrom.date(.deadline, mapping)
        for follower in followers.map(\.peer) { self[follower]?.date(mapping) }
        failureDetector.date(mapping)
        transfer?.date(mapping)
    }
}

extension LeadershipTransfer {
    fileprivate mutating func date(_ mapping: Dating) {
        since.date(.deadline, mapping)
        limit.date(.deadline, mapping)
        nextRequest.date(.deadline, mapping)
    }
}

extension Campaign {
    fileprivate mutating func date(_ mapping: Dating) {
        slowestReply = .zero
        unanswered = 0
        requests.date(mapping)
    }
}

extension RequestSchedule {
    fileprivate mutating func date(_ mapping: Dating) {
        started.date(.request, mapping)
        next.date(.repetition, mapping)
        backoff = RequestSchedule.initialBackoff
    }
}

extension FailureDetector {
    fileprivate mutating func date(_ mapping: Dating) {
        switch self {
        case .off, .suspecting: break
        case .trusting(let until): self = .trusting(until: mapping(.deadline, until))
        case .probing(let sent, let next):
            self = .probing(sent: sent, next: mapping(.deadline, next))
        case .refused(let votesFrom, let standsFrom):
            self = .refused(
                votesFrom: mapping(.deadline, votesFrom), standsFrom: mapping(.deadline, standsFrom)
            )
        }
    }
}
