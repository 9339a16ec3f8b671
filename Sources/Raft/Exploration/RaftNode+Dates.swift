/// How the node uses an instant of its state: only what the instant is compared with matters.
package enum InstantUse: Hashable, Sendable {
    /// Something is due from then on; compared with the clock.
    case deadline
    /// A follower's election timer, its turn, or the end of its yielding; only their combination
    /// `ElectionTimer.standsAt` is compared with the clock.
    case stand
    /// Something is sent again from then on: a request without a reply, or a heartbeat.
    case repetition
    /// A follower's last contact; compared with the clock less the minimum election timeout, with
    /// the next heartbeat, and with the sequence numbers of replies.
    case lastContact
    /// When a leader was last in contact with a follower; compared with the clock less both
    /// election timeouts, and with the sequence numbers of replies.
    case contact
    /// When requests were first sent; compared with the sequence numbers of replies.
    case request
}

/// Returns the new date for an old one.
package typealias Dating = (InstantUse, Instant) -> Instant

extension RaftNode {
    /// The same node with a new date for each of its instants; the order of the calls depends only
    /// on the rest of the state.
    ///
    /// An explorer uses this to leave open how long anything takes. So the node also forgets
    /// everything that only changes the length of a span: pauses that double, failed elections,
    /// distances and jitter. It forgets its random epoch and why its leader was elected, because no
    /// decision depends on them.
    package func dated(_ dating: Dating) -> RaftNode {
        var node = self
        node.failedElections = 0
        node.lastAcknowledged = nil
        if unsaved.isEmpty { node.changeCount = 0 }
        node.incarnation = Incarnation(epoch: 0)
        for round in heartbeats.rounds { node.heartbeats.next[round].date(.repetition, dating) }
        node.role.follower?.date(dating)
        node.role.candidate?.date(dating)
        node.role.leader?.date(dating)
        node.recovery?.requests.date(dating)
        node.recovery?.awaited = []
        node.recovery?.refusing = []
        node.roster?.forgetEarlierRecords(hasOwnRecord: hasOwnRecord)
        if durable.vote == nil { node.isVoteRepeatable = true }
        return node
    }
}

extension Roster {
    /// Only a leader reads confirmations, and only those of its current record.
    fileprivate mutating func forgetEarlierRecords(hasOwnRecord: Bool) {
        if !hasOwnRecord { written = nil }
        for index in senders.indices where senders[index].confirmed != written?.version {
            senders[index].confirmed = nil
        }
    }
}

extension Instant {
    fileprivate mutating func date(_ use: InstantUse, _ dating: Dating) { self = dating(use, self) }
}

extension Follower {
    fileprivate mutating func date(_ dating: Dating) {
        roundTrip = nil
        jitter = .zero
        following?.cause = nil
        following?.commit = .zero
        following?.arrears = nil
        following?.gap?.due.date(.deadline, dating)
        lastContact?.date(.lastContact, dating)
        timer.deadline.date(.stand, dating)
        failureDetector.date(dating)
        timer.turn?.date(.stand, dating)
        timer.yieldedUntil?.date(.stand, dating)
        preVote?.date(dating)
        inquiry?.requests.date(dating)
    }
}

extension Candidate {
    fileprivate mutating func date(_ dating: Dating) {
        leaseFreeFrom = .zero
        roundTrip = .zero
        campaign.date(dating)
        electionDeadline.date(.deadline, dating)
    }
}

extension Leader {
    fileprivate mutating func date(_ dating: Dating) {
        cause = .timeout
        lateRounds = 0
        since.date(.contact, dating)
        leaseFreeFrom.date(.deadline, dating)
        for follower in followers.map(\.peer) { self[follower]?.date(dating) }
        failureDetector.date(dating)
        transfer?.date(dating)
    }
}

extension LeadershipTransfer {
    fileprivate mutating func date(_ dating: Dating) {
        since.date(.deadline, dating)
        limit.date(.deadline, dating)
        nextRequest.date(.deadline, dating)
    }
}

extension Campaign {
    fileprivate mutating func date(_ dating: Dating) {
        slowestReply = .zero
        unanswered = 0
        requests.date(dating)
    }
}

extension RequestSchedule {
    fileprivate mutating func date(_ dating: Dating) {
        started.date(.request, dating)
        next.date(.repetition, dating)
        pause = RequestSchedule.firstPause
    }
}

extension FailureDetector {
    fileprivate mutating func date(_ dating: Dating) {
        switch self {
        case .off, .suspecting: break
        case .trusting(let until): self = .trusting(until: dating(.deadline, until))
        case .probing(let sent, let next):
            self = .probing(sent: sent, next: dating(.deadline, next))
        case .refused(let votesFrom, let standsFrom):
            self = .refused(
                votesFrom: dating(.deadline, votesFrom), standsFrom: dating(.deadline, standsFrom))
        }
    }
}
