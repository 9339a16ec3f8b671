/// The role that a stored instant plays in a node, such as a deadline or the time of the last
/// contact.
///
/// The role determines what the instant is compared with. The state-space explorer uses this to try
/// only those values that can lead to different behaviour.
package enum InstantPurpose: Hashable, Sendable {
    /// The time at which some action becomes due, which is compared with the clock.
    case deadline
    /// One of the three times that determine when a follower starts an election.
    ///
    /// They are the election deadline, the election slot, and the time until which the follower
    /// lets another candidate go first. The election timer combines them into one start time, and
    /// only that time is compared with the clock.
    case electionStart
    /// The time at which a heartbeat or an unanswered request is sent again.
    case resend
    /// The time of a follower's last contact with its leader.
    ///
    /// The node checks whether a minimum election timeout has passed since then. It also compares
    /// this time with the time of the next heartbeat, and with the sequence numbers of replies.
    case lastContact
    /// The time of a leader's last contact with a follower.
    ///
    /// The node checks whether the minimum or the maximum election timeout has passed since then.
    /// It also compares this time with the sequence numbers of replies.
    case contact
    /// The time at which a request was first sent.
    ///
    /// A reply's sequence number encodes the send time of its request, and is compared with this
    /// time.
    case request
}

/// A function that returns the replacement for an instant in a node's state, given how that instant
/// is used.
package typealias InstantMapping = (InstantPurpose, Instant) -> Instant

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
    package func mappingInstants(_ mapping: InstantMapping) -> RaftNode {
        var node = self
        node.failedElections = 0
        node.leasePromise.eraseTimes()
        node.linkCheck = nil
        if unsavedChanges.isEmpty { node.changeCount = 0 }
        node.incarnation = Incarnation(epoch: 0)
        for round in heartbeats.rounds {
            node.heartbeats.next[round].applyMapping(for: .resend, mapping)
        }
        node.role.follower?.mapInstants(mapping)
        node.role.candidate?.mapInstants(mapping)
        node.role.leader?.mapInstants(mapping)
        node.recovery?.requests.mapInstants(mapping)
        node.recovery?.reportedMissingPeers = []
        node.recovery?.refusingPeers = []
        node.roster?.discardStaleRecordConfirmations(hasOwnRecord: hasOwnRecord)
        if durable.vote == nil { node.isVoteRepeatable = true }
        return node
    }
}

extension Roster {
    /// Forgets which peers have saved older versions of the membership record.
    ///
    /// No decision depends on these confirmations any longer. Only a leader reads confirmations,
    /// and only those for its current record.
    fileprivate mutating func discardStaleRecordConfirmations(hasOwnRecord: Bool) {
        if !hasOwnRecord { lastWritten = nil }
        for index in senders.indices where senders[index].confirmedVersion != lastWritten?.version {
            senders[index].confirmedVersion = nil
        }
    }
}

extension Instant {
    fileprivate mutating func applyMapping(for purpose: InstantPurpose, _ mapping: InstantMapping) {
        self = mapping(purpose, self)
    }
}

extension Follower {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        roundTrip = nil
        jitter = .zero
        endOfToleratedSilence = .zero
        following?.cause = nil
        following?.leaderCommit = .zero
        following?.missingCommittedEntry = nil
        following?.gap?.deadline.applyMapping(for: .deadline, mapping)
        lastContact?.applyMapping(for: .lastContact, mapping)
        timer.mapInstants(mapping)
        failureDetector.mapInstants(mapping)
        preVote?.mapInstants(mapping)
        postRestartProbing?.requests.mapInstants(mapping)
    }
}

extension Candidate {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        leaseFreeFrom = .zero
        roundTrip = .zero
        campaign.mapInstants(mapping)
        electionDeadline.applyMapping(for: .deadline, mapping)
    }
}

extension Leader {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        cause = .timeout
        lateRounds = 0
        hasAlwaysBeenSlow = false
        // With the last renewal long ago, an interruption makes the leader give way at once.
        renewals = LeaseRenewals(electedAt: .zero)
        electionTime.applyMapping(for: .contact, mapping)
        leaseFreeFrom.applyMapping(for: .deadline, mapping)
        for follower in followers.map(\.peer) { self[follower]?.mapInstants(mapping) }
        failureDetector.mapInstants(mapping)
        transfer?.mapInstants(mapping)
    }
}

extension LeadershipTransfer {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        firstRequestTime.applyMapping(for: .deadline, mapping)
        giveUpTime.applyMapping(for: .deadline, mapping)
        nextRequestTime.applyMapping(for: .deadline, mapping)
    }
}

extension Campaign {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        slowestReply = .zero
        unansweredCampaigns = 0
        expiredTimeout = nil
        requests.mapInstants(mapping)
    }
}

extension RequestSchedule {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        firstSendTime.applyMapping(for: .request, mapping)
        nextSendTime.applyMapping(for: .resend, mapping)
        backoff = RequestSchedule.initialBackoff
    }
}

extension FailureDetector {
    fileprivate mutating func mapInstants(_ mapping: InstantMapping) {
        switch self {
        case .off, .suspecting: break
        case .trusting(let until): self = .trusting(until: mapping(.deadline, until))
        case .probing(let sent, let next):
            self = .probing(sent: sent, next: mapping(.deadline, next))
        case .connectionRefused(let votesFrom, let campaignsFrom):
            self = .connectionRefused(
                votesFrom: mapping(.deadline, votesFrom),
                campaignsFrom: mapping(.deadline, campaignsFrom)
            )
        }
    }
}
