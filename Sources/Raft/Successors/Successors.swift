/// Who may lead next, and in which order, as far as one peer knows.
///
/// This value is built from the plain facts in `Successors+Facts.swift`, and has all criteria for
/// choosing a leader. They follow in the order in which they apply:
///
/// 1. Which followers may take over at all (`mayTakeOver`).
/// 2. In which order the leader considers them (`comesBefore`).
/// 3. What each reason for a hand-over requires in addition (`choose(for:)`).
/// 4. Whether a transfer that a client asks for may go ahead (`refusal` and `blocker`).
/// 5. Whether a leader that has lost its lease gives way (`shouldGiveWay`).
/// 6. Who goes first in an election, when no leader can choose (`slotDelay` and what follows).
///
/// A hand-over for priority also waits for the host. `FailbackBlocker` lists all its waits.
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
        case .preemption: return failbackCandidates.first(where: \.waits.isEmpty)?.id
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

    /// The followers that `preemption` may choose once they have no waits, with the best one first.
    package var failbackCandidates: [(id: NodeID, waits: [FailbackWait])] {
        ranked.filter { priority(of: $0) > membership.priority(of: own.id) }
            .map { ($0.id, waits(beforeFailbackTo: $0)) }
    }

    /// A leader that works gives up its service only for a follower that is certain to do as well.
    private func waits(beforeFailbackTo follower: FollowerFacts) -> [FailbackWait] {
        var waits: [FailbackWait] = []
        let isWarming = follower.fitness.readiness == .warming
        waits.add(.laggingLog, if: !follower.keepsUp)
        waits.add(.poorLinks, if: follower.hasPoorLinks)
        waits.add(isWarming ? .notReady : .coldPeer, if: !isReadyEnoughToPreempt(follower))
        // The link check begins only with the 30 s.
        if let timeUntilSteady = follower.timeUntilSteady {
            waits.add(.unratedLinks, if: !follower.hasTrustedLinks)
            waits.add(.notSteady, for: timeUntilSteady)
        } else {
            waits.add(isWarming ? .notReady : .heldBack, if: true)
        }
        return waits
    }

    /// The follower's service must be ready, unless the leader's own readiness is the default.
    ///
    /// A cold follower also does as well as a leader that cannot start the service. Suppose that
    /// peer 3 stops its run for peer 2, and only then reports that its program is missing. If that
    /// cancelled the hand-over, peer 3 would start and stop the service for ever.
    private func isReadyEnoughToPreempt(_ follower: FollowerFacts) -> Bool {
        if follower.fitness.readiness == .ready || own.fitness.readiness == .cold { return true }
        let isLeaderUnable = own.fitness.readiness == .warming && own.fitness.failure != nil
        return isLeaderUnable && follower.fitness.readiness == .cold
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
            .filter { !$0.hasPoorLinks || isWorthTryingDespitePoorLinks($0) }
            // A follower that has not replied to this new leader yet may have no failure.
            .filter { $0.fitness.failure == nil || !own.awaitsFirstReplies }
            .min { rankIncludingLinks(of: $0) < rankIncludingLinks(of: $1) }?.id
    }

    /// A service that may work over poor links is better than one that fails.
    ///
    /// A follower that keeps losing its lease sets `mustNotPreempt` for longer and longer, so that
    /// it does not pull the leadership back and forth.
    private func isWorthTryingDespitePoorLinks(_ follower: FollowerFacts) -> Bool {
        own.isSlowToRenewLease || own.fitness.failure != nil && !follower.fitness.mustNotPreempt
    }

    /// Poor links rank after all healthy peers with better links, but before any failure.
    private func rankIncludingLinks(of follower: FollowerFacts) -> Fitness.SuitabilityRank {
        max(follower.fitness.rank, .healthy(follower.hasPoorLinks ? .warming : .ready))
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
    /// Returns whether a leader that has lost its lease should step down now.
    ///
    /// It should only if that can help. "Decide whether to give way" in <doc:Algorithm> has the
    /// reasons for the choices in which the leader cannot know that.
    func shouldGiveWay(after loss: LeaseLoss) -> Bool {
        own.pause != .leftStopped && mayReplaceLeader && loss.duration >= timeout(after: loss)
    }

    /// Returns how long the leader may go without a timely renewal before it gives way.
    private func timeout(after loss: LeaseLoss) -> Duration {
        // A paused leader would not start the service again, so a renewal would be of no use.
        guard own.pause == .notPaused else { return .zero }
        let hasUnfailedSuccessor = voters.contains {
            $0.seemsUp && mayRunService($0) && $0.fitness.failure == nil
        }
        if own.fitness.failure == nil, !hasUnfailedSuccessor {
            return timing.electionTimeout.upperBound
        }
        // If nothing arrives, the probes at the end of the lease decide before this time is up.
        return loss.mayBeStall ? timing.leaseDuration + timing.heartbeatPeriod * 2 : .zero
    }

    /// The followers that may help to elect another leader.
    private var voters: [FollowerFacts] {
        followers.filter { $0.canVote && $0.recentLinks != .poor }
    }

    /// Whether the other peers may be able to run the service without this leader.
    ///
    /// A leader that gives way names no successor, because it has bad links and learns little. It
    /// assumes that the followers reach each other if they were answering until it lost its lease.
    /// A follower that fell silent earlier is probably switched off, and counts only if another
    /// one reports that it reaches a majority.
    ///
    /// If all links are slow, peer 1 may give way to peer 2. But peer 2 knows that its own election
    /// was slow, and that no peer beat it. So it stays until a successor reports good links, and
    /// the leadership does not circle.
    private var mayReplaceLeader: Bool {
        let voters = voters
        guard voters.contains(where: mayRunService), formQuorum(voters) else { return false }
        let heard = voters.filter(\.seemsUp)
        // The majority that a follower reaches may include the leader.
        guard own.canVote || formQuorum(heard) else { return false }
        let connected = voters.filter { $0.recentLinks == .good }
        if connected.contains(where: mayRunService) { return true }
        let hasConnectedVoter = connected.contains { !wouldLead($0) }
        return !own.hasAlwaysBeenSlow && (formQuorum(heard) || hasConnectedVoter)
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
    /// waits even longer. A leader that has given way has poor links, and still goes before the
    /// peers on which the service has failed.
    func slotDelay(after leader: NodeID?) -> Duration {
        var delay = Timing.electionSlotInterval * electionRank(of: own.id, after: leader)
        if own.fitness.rank > .healthy(.cold) {
            delay += Timing.electionSlotInterval * membership.members.count
        }
        if own.hasPoorLinks { delay += timing.heartbeatInterval * 2 }
        if own.isTermReleased, own.fitness.failure != nil {
            delay += timing.heartbeatInterval * 4
        }
        return delay
    }

    /// Whether this peer, once it has won a pre-vote, gives a silent leader a moment to answer.
    ///
    /// When a stall of the whole network ends, a voter's grant and the leader's refusal arrive
    /// together. A peer on which the service has failed must not win that race.
    var waitsForSilentLeader: Bool { own.fitness.failure != nil }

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

    /// The fitness that this peer reports in its pre-vote requests.
    ///
    /// A service that is warming up counts as cold here. `warming` stands for poor links instead,
    /// so that they rank before a failure.
    ///
    /// When two peers campaign at once, the less fit one withdraws. A peer that follows only
    /// the paper does not know this rule, so the vote can still be split. After a lost election,
    /// this peer therefore reports the default fitness, and the order of the slots decides alone.
    var advertisedFitness: Fitness {
        guard !own.hasLostElection else { return Fitness() }
        guard !own.isLastResort else { return Fitness(failure: .init(.drained)) }
        if own.hasPoorLinks {
            return own.fitness.failure == nil
                ? Fitness(.warming) : Fitness(failure: .init(.network))
        }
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
