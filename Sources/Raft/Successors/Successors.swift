/// Who may lead next, and in which order, as far as one peer knows.
///
/// This value is built from the plain facts in `Successors+Facts.swift`, and has all criteria for
/// choosing a leader. They follow in the order in which they apply:
///
/// 1. Which followers may take over at all (`mayTakeOver`).
/// 2. In which order the leader considers them (`comesBefore`).
/// 3. What each reason for a hand-over requires in addition (`choose(for:)`).
/// 4. Whether a transfer that a client asks for may go ahead (`refusal` and `blocker`).
/// 5. Whether a leader that has lost its lease can be replaced (`mayReplaceLeader`).
/// 6. Who goes first in an election, when no leader can choose (`slotDelay` and what follows).
///
/// These criteria affect only how soon the service is back. Safety does not depend on them.
package struct Successors: Sendable {
    private let own: OwnFacts
    private let followers: [FollowerFacts]
    private let membership: Membership
    private let timing: Timing

    /// `followers` is empty unless this peer leads.
    init(
        of own: OwnFacts, followers: [FollowerFacts] = [], in membership: Membership,
        _ timing: Timing
    ) {
        assert(!followers.contains { $0.id == own.id }, "no peer is its own successor")
        assert(Set(followers.map(\.id)).count == followers.count, "each follower is listed once")
        self.own = own
        self.followers = followers
        self.membership = membership
        self.timing = timing
    }

    /// The followers that may take over, with the best one first.
    var order: [NodeID] { ranked.map(\.id) }

    private var ranked: [FollowerFacts] {
        // A leader needs this in every step for its last will, so the array is copied only once.
        var ranked = followers
        ranked.removeAll { !mayTakeOver($0) }
        ranked.sort { comesBefore($0, $1) }
        return ranked
    }

    // MARK: 1. Who may take over

    /// The leader must not stop the service in order to hand over to a follower that is dead.
    private func mayTakeOver(_ follower: FollowerFacts) -> Bool {
        wouldLead(follower) && follower.contact != .silent
    }

    /// A witness never takes over, and like a peer that is not a member, it has priority 0.
    private func wouldLead(_ follower: FollowerFacts) -> Bool {
        follower.isWilling && priority(of: follower) > 0
    }

    private func priority(of follower: FollowerFacts) -> Int {
        membership.priority(of: follower.id)
    }

    // MARK: 2. Their order

    /// Returns whether `one` is the better successor, by the first criterion in which they differ.
    private func comesBefore(_ one: FollowerFacts, _ other: FollowerFacts) -> Bool {
        // A follower that cannot reach a majority would lose the election, or soon its lease.
        if one.hasPoorLinks != other.hasPoorLinks { return other.hasPoorLinks }
        // The target has to receive the whole log. A disk that keeps up will have it in a moment.
        let oneBacklog = one.keepsUp ? 0 : one.missingEntries
        let otherBacklog = other.keepsUp ? 0 : other.missingEntries
        if oneBacklog != otherBacklog { return oneBacklog < otherBacklog }
        if one.lacksOnlyEntriesInFlight != other.lacksOnlyEntriesInFlight {
            return one.lacksOnlyEntriesInFlight
        }
        // A follower that is late may have died.
        if one.contact != other.contact { return one.contact == .prompt }
        if one.fitness.rank != other.fitness.rank { return one.fitness.rank < other.fitness.rank }
        // After a failure, the service returns to where it last worked.
        let isOneFallback = one.id == own.fallbackPeer
        let isOtherFallback = other.id == own.fallbackPeer
        if isOneFallback != isOtherFallback { return isOneFallback }
        if priority(of: one) != priority(of: other) {
            return priority(of: one) > priority(of: other)
        }
        return one.id < other.id
    }
}

// MARK: - 3. The reason for the hand-over

extension Successors {
    /// The reason why a leader looks for a successor.
    ///
    /// `preferredSuccession` picks one of the first four. If that finds nobody, the host picks one
    /// of the others by the state of its own service. After a failed run, the host asks at once.
    package enum Occasion: Hashable, Sendable {
        /// The leader cannot run the service, or has already stopped it in order to hand over.
        case cannotStay
        /// The leader is drained or is leaving the cluster, but can run the service while it waits.
        case departure
        /// The leader was elected only for its log, and does not run the service.
        case caretaker
        /// The leader works, but a follower may have a higher priority.
        case preemption
        /// The service has failed on the leader, or its last run does not end.
        case failedRun
        /// The health check that runs on every peer is failing on the leader.
        case failingCheck
        /// The service cannot start on the leader, whose own turn lasts for the given time.
        case failedStart(turn: Duration)
        /// The leader has no service, but the given peers have one.
        case noService(peersWithService: Set<NodeID>)
        /// The leader's service is not ready yet.
        ///
        /// Peers that use the `RaftPeer` library never report that they are ready, so they accept a
        /// cold follower too.
        case warmingUp(acceptsCold: Bool)
    }

    /// The minimum time between two hand-overs while the service is warming up or failing.
    package static let minFitnessHandOverInterval = Duration.seconds(1)

    /// Returns the follower to hand over to, or `nil` if the leader should stay or is already
    /// handing over.
    package func choose(for occasion: Occasion) -> NodeID? {
        guard !own.isHandingOver else { return nil }
        switch occasion {
        case .cannotStay: return ranked.first?.id
        case .departure:
            // A transfer to any other follower would fail, and interrupt the service for nothing.
            return ranked.first { $0.hasWholeLog || $0.isCatchingUp }?.id
        case .caretaker:
            // Such a leader often follows a fault of the network, so it waits for a link check. A
            // transfer to a follower that is cut off from the others would cost an election
            // timeout.
            let hasWaited = own.timeAsLeader >= timing.electionTimeout.upperBound
            return (ranked.first(where: \.hasTrustedLinks) ?? (hasWaited ? ranked.first : nil))?.id
        case .preemption: return ranked.first(where: mayPreempt)?.id
        case .failedRun: return fittest(where: isFitter)
        case .failingCheck:
            // A cold peer runs its health check only while it leads. So it gets another try each
            // time its backoff has ended, when it reports the default fitness again.
            return fittest {
                isFitter($0) && ($0.fitness.readiness == .ready || $0.fitness == Fitness())
            }
        case .failedStart(let turn):
            // A follower on which the start has failed too may have been repaired, so it gets
            // another turn after a while. One that still sees its program missing is `warming`.
            return fittest {
                let mayBeRepaired = own.timeAsLeader >= turn && $0.fitness.readiness != .warming
                return isFitter($0) && ($0.fitness.reason != .start || mayBeRepaired)
            }
        case .noService(let peersWithService): return fittest { peersWithService.contains($0.id) }
        case .warmingUp(let acceptsCold):
            // Without this wait, the leadership would race from peer to peer while the service
            // fails everywhere.
            let hasJustTakenOver =
                own.hasTakenOver && own.timeAsLeader < Self.minFitnessHandOverInterval
            guard own.fitness.readiness == .warming, !hasJustTakenOver else { return nil }
            return fittest { $0.fitness.readiness <= (acceptsCold ? .cold : .ready) }
        }
    }

    /// A leader that works gives up its service only for a follower that is certain to do as well.
    ///
    /// The follower's service must be ready, unless the leader's own readiness is the default.
    private func mayPreempt(_ follower: FollowerFacts) -> Bool {
        priority(of: follower) > membership.priority(of: own.id) && follower.isSteady
            && follower.keepsUp && follower.hasTrustedLinks
            && (follower.fitness.readiness == .ready || own.fitness.readiness == .cold)
    }

    /// An older failure ranks before a newer one, so the peers take turns if the service fails
    /// everywhere.
    private func isFitter(_ follower: FollowerFacts) -> Bool {
        follower.fitness.rank < own.fitness.rank
    }

    /// Returns the suitable follower that would run the service best.
    ///
    /// Here, the order of section 2 only breaks ties. Otherwise, two failing peers that are close
    /// to each other would pass the service back and forth, and a distant peer would never get its
    /// turn.
    private func fittest(where isSuitable: (FollowerFacts) -> Bool) -> NodeID? {
        ranked.filter { isSuitable($0) && $0.canReceiveLogInTime }
            // Poor links are acceptable only if those of the leader are bad too.
            .filter { !$0.hasPoorLinks || own.isSlowToRenewLease }
            // A follower that has not replied to this new leader yet may have no failure.
            .filter { $0.fitness.failure == nil || !own.awaitsFirstReplies }
            .min { $0.fitness.rank < $1.fitness.rank }?.id
    }

}

// A leader that is handing over has already given up its lease. So if the target fails, any
// follower that may take over will do, whatever the occasion was.
extension Successors {
    /// The follower that replaces a target which falls silent or behind before it is told to take
    /// over.
    var replacementTarget: NodeID? { ranked.first.flatMap { $0.hasWholeLog ? $0.id : nil } }

    /// Returns the follower to ask next, because those in `tried` were asked and did not take over.
    func nextTarget(after tried: [NodeID]) -> NodeID? { order.first { !tried.contains($0) } }
}

// MARK: - 4. A transfer on request

extension Successors {
    /// A reason not to stop the service for a transfer that is possible in principle.
    package enum Blocker: Hashable, Sendable {
        case laggingLog
        /// The successor's last run has not ended, so it could not start another one.
        case stuckRun(on: NodeID)
        case failingCheck(on: NodeID)
    }

    /// Returns why `target` may not take over, or why nobody may if `target` is `nil`.
    func refusal(ofTransferTo target: NodeID?) -> TransferRefusal? {
        let targets = followers.filter { target == nil || $0.id == target }
        if targets.contains(where: mayTakeOver) { return nil }
        let isHeard = targets.contains { $0.contact != .silent }
        return isHeard ? .unwilling(target) : .noLiveFollower(target)
    }

    /// Returns why a client's transfer to `target`, or to the best follower, is not expected to
    /// work.
    ///
    /// A failing health check is accepted if the client has named the target, and the check fails
    /// on the leader too.
    package func blocker(ofTransferTo target: NodeID?) -> Blocker? {
        let targets = ranked.filter { target == nil || $0.id == target }
        guard let successor = targets.first, targets.contains(where: \.canReceiveLogInTime) else {
            return .laggingLog
        }
        if successor.fitness.reason == .stuck { return .stuckRun(on: successor.id) }
        let acceptsFailingCheck = target != nil && own.fitness.reason == .check
        guard successor.fitness.reason == .check, !acceptsFailingCheck else { return nil }
        return .failingCheck(on: successor.id)
    }
}

// MARK: - 5. Giving way

extension Successors {
    /// Returns whether the other peers may be able to run the service without this leader.
    ///
    /// A leader that gives way names no successor. It has bad links and learns little, so silence
    /// excludes nobody here, and the answer is yes unless there is evidence to the contrary. That
    /// evidence keeps the leadership from circling. If all links are slow, peer 1 may give way to
    /// peer 2. But peer 2 knows that its own election was slow, and that no peer beat it. So it
    /// stays until a follower reports good links.
    func mayReplaceLeader(thatCanVote canVote: Bool, hasService: Bool) -> Bool {
        let voters = followers.filter { $0.recentLinks != .poor }
        let successors = voters.filter(mayRunService)
        guard !successors.isEmpty, formQuorum(voters) else { return false }
        let possiblyUp = voters.filter { !$0.refusesConnections }
        let heard = possiblyUp.filter(\.wasLiveAtLastRenewal)
        // A leader that cannot vote could not help to elect anybody, if the others turn out to be
        // too few.
        guard canVote || formQuorum(heard) else { return false }
        if successors.contains(where: { $0.recentLinks == .good }) { return true }
        // A silent follower may be cut off from this leader alone. Finding out costs an election,
        // which is worthwhile only if a service is waiting for the lease. It is too risky if the
        // followers that were heard are broken, because they might win, or be unable to vote.
        let contenders = heard.filter { priority(of: $0) > 0 }
        let countsOnSilentPeers =
            hasService && (contenders.isEmpty || contenders.contains(where: mayRunService))
        return !own.hasAlwaysBeenSlow && formQuorum(countsOnSilentPeers ? possiblyUp : heard)
    }

    /// Returns whether a follower would lead, and is not known to be unable to run the service.
    private func mayRunService(_ follower: FollowerFacts) -> Bool {
        guard wouldLead(follower) else { return false }
        return switch follower.fitness.rank {
        case .healthy, .failed: true
        // Such a follower is worth a try only if the service has failed on the leader too.
        case .programMissing, .failing, .lastResort: own.fitness.failure != nil
        }
    }

    /// Returns whether these followers are a majority without the leader.
    private func formQuorum(_ followers: [FollowerFacts]) -> Bool {
        membership.isQuorum(where: followers.map(\.id).contains)
    }
}

// MARK: - 6. An election

// Without a leader, a peer knows only the others' priorities, and what a rival says in its
// pre-vote. The fitter peer goes first only if the logs are equal, because the vote itself depends
// on the log.
extension Successors {
    /// Returns how long this peer waits before it campaigns to replace `leader`.
    ///
    /// A peer that is warming up or failing lets all healthy peers go first. A peer with poor links
    /// waits even longer.
    func slotDelay(after leader: NodeID?) -> Duration {
        let slot = Timing.electionSlotInterval * electionRank(of: own.id, after: leader)
        if own.hasPoorLinks { return slot + timing.heartbeatInterval * 2 }
        guard own.fitness.rank > .healthy(.cold) else { return slot }
        return slot + Timing.electionSlotInterval * membership.members.count
    }

    /// Returns how many members get to start an election before `member` does, once `leader` has
    /// failed.
    ///
    /// Members with a higher priority go first. Members with equal priority go in the order of
    /// their ids, starting after the leader and wrapping around. For example, if peer 2 of three
    /// equal peers fails, peer 3 has rank 0 and peer 1 has rank 1. The failed leader goes last, as
    /// does a peer that is not a member.
    func electionRank(of member: NodeID, after leader: NodeID?) -> Int {
        let members = membership.members
        guard members.contains(member) else { return members.count }
        guard member != leader else { return members.count - 1 }
        let priority = membership.priority(of: member)
        let distance = membership.memberCount(between: leader, and: member)
        return members.count { other in
            guard other != leader else { return false }
            let otherPriority = membership.priority(of: other)
            guard otherPriority == priority else { return otherPriority > priority }
            return membership.memberCount(between: leader, and: other) < distance
        }
    }

    /// The fitness that this peer reports in its pre-vote requests, in which warming counts as
    /// cold.
    ///
    /// When two peers campaign at once, the less fit one withdraws. Peers that run an earlier
    /// version do not know this rule, so the vote can still be split. After a lost election, this
    /// peer therefore reports the default fitness, and the order of the slots decides alone.
    var advertisedFitness: Fitness {
        guard !own.hasLostElection else { return Fitness() }
        guard !own.hasPoorLinks else { return Fitness(failure: .init(.network)) }
        guard !own.isLastResort else { return Fitness(failure: .init(.drained)) }
        let isReady = own.fitness.rank == .healthy(.ready)
        return Fitness(isReady ? .ready : .cold, failure: own.fitness.failure)
    }

    /// Returns whether this peer would run the service better than the sender of a pre-vote.
    func isFitter(than rival: RequestVote) -> Bool { advertisedFitness.rank < rival.fitness.rank }

    /// Returns whether this peer goes before the sender of a pre-vote, when both campaign to
    /// replace `leader`.
    func goesBefore(_ rival: RequestVote, after leader: NodeID?) -> Bool {
        guard advertisedFitness.rank == rival.fitness.rank else { return isFitter(than: rival) }
        return electionRank(of: own.id, after: leader)
            < electionRank(of: rival.candidate, after: leader)
    }
}
