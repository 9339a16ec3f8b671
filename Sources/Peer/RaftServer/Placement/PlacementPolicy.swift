internal import Raft
internal import RaftWire

/// Decides when a leader should hand the service to another peer, and says why it waits.
///
/// Raft elects a leader, and the service runs there. The policy moves it for two reasons:
///
/// - A *failback* takes the service from a leader, the *spare*, to a *preferred* peer, which has a
///   higher priority. `FailbackBlocker` lists all the waits before it.
/// - A leader that cannot run the service hands over to a fitter peer (`occasionToHandOver`).
///
/// Suppose that the service fails on the preferred peer 2, which hands over to peer 1. This
/// failure is number 2 in the table of `DelayAfterFailures`:
///
/// 1. The policy of peer 2 gets the event `handsOverAfterFailure`, and is blocked by `ownFailures`
///    for 20 s. Meanwhile, its replies to the heartbeats say `mustNotPreempt`.
/// 2. After the last such reply, the policy of peer 1 is blocked by `notSteady` for 30 s.
/// 3. No blocker is left, so peer 1 hands over, 50 s after the failure.
///
/// Every peer has a policy, which is only in its memory, and changes only in `handle`.
/// `RaftServer+Placement.swift` carries out its decisions, and the node's `Successors` chooses
/// among the followers.
struct PlacementPolicy: Hashable, Sendable {
    /// What delays the return of the service to this peer.
    private var ownWait = PreferredPeerFailbackWait()

    /// What delays a failback from this peer to each preferred one.
    private var leaderWaits: [NodeID: LeaderFailbackWait] = [:]
    private var rehearsalEnd = Instant.zero
    private var trials = FailedTrialTracker()

    /// The other peers that have said that they run a service when they lead.
    private var peersWithService: Set<NodeID> = []

    /// The earliest time at which this peer may again hand over to a fitter peer.
    private var nextHandOverToFitterPeer = Instant.zero

    /// How long a request of `raftctl rehearse` holds back a failback.
    ///
    /// The command keeps repeating its request, so nothing has to be undone if it is killed.
    private static let rehearsalLength = Duration.seconds(10)

    mutating func handle(_ event: PlacementEvent, _ facts: PlacementFacts) {
        switch event {
        case .run(let event):
            ownWait.record(event, at: facts.now)
            if event == .failed { trials.recordFailure(facts.recentRuns) }
        case .failureDisproved: trials = FailedTrialTracker()
        case .badLinks(let term):
            if facts.hasWork { ownWait.recordBadLinks(in: term, at: facts.now) }
        case .peerHasService(let peer, true): peersWithService.insert(peer)
        case .peerHasService(let peer, false): peersWithService.remove(peer)
        case .preferredPeerLeads(let peer, let term):
            leaderWaits[peer, default: LeaderFailbackWait()].recordLeadership(in: term)
        case .recentRunsHeard(let source): learnFromRecentRuns(in: source, facts)
        case .rehearsalRequested: rehearsalEnd = facts.now + Self.rehearsalLength
        case .failbackPlanned(let peer):
            guard facts.exitsAfterFailedRun else { break }
            let isWorking = facts.recentRuns.isProven(on: facts.id)
            leaderWaits[peer, default: LeaderFailbackWait()]
                .recordFailback(interruptsWorkingSpare: isWorking)
        case .handOverToFitterPeerPlanned:
            nextHandOverToFitterPeer = facts.now + Successors.minFitnessHandOverInterval
        }
        assertInvariants(facts)
    }

    private mutating func learnFromRecentRuns(
        in source: PlacementEvent.Source, _ facts: PlacementFacts
    ) {
        let runs = facts.recentRuns
        if facts.awaitsFailback { ownWait.observe(runs, in: source, on: facts.id, at: facts.now) }
        var leader: NodeID?
        if case .heartbeat(let sender, let term) = source {
            leader = sender
            trials.update(runs, from: sender, in: term, on: facts.id)
            if facts.exitsAfterFailedRun, let spare = runs.lastWorkingPeer, spare != sender,
                runs.failedPeers.isEmpty
            {
                leaderWaits[sender]?.recordArrivalFromWorkingSpare(at: facts.now)
            }
        }
        for peer in leaderWaits.keys {
            leaderWaits[peer]?.update(
                runs, on: peer, isLeading: peer == leader,
                longestStart: facts.longestCheckedStart, at: facts.now)
        }
    }

    private func assertInvariants(_ facts: PlacementFacts) {
        assert(leaderWaits[facts.id] == nil, "no peer fails back to itself")
        assert(!peersWithService.contains(facts.id), "no peer probes itself")
        assert(
            facts.exitsAfterFailedRun || leaderWaits.values.allSatisfy { $0.end == .zero },
            "a peer that remembers its own failures is not delayed twice")
        ownWait.assertInvariants(at: facts.now)
        assert(
            leaderWaits.values.allSatisfy { $0.end <= facts.now + DelayAfterFailures.longestWait },
            "no failback waits for more than four hours")
    }
}

// MARK: - Why the service has not returned

extension PlacementPolicy {
    /// Returns what keeps the service from returning to `peer`, as far as this peer knows.
    ///
    /// A peer can answer this about itself, and a leader can answer it about a follower.
    func blockers(ofFailbackTo peer: FailbackTarget, _ facts: PlacementFacts) -> [FailbackBlocker] {
        switch peer {
        case .thisPeer: ownBlockers(facts)
        case .follower(let id, let timeUntilSteady):
            leaderBlockers(for: id, timeUntilSteady: timeUntilSteady, facts)
        }
    }

    private func ownBlockers(_ facts: PlacementFacts) -> [FailbackBlocker] {
        var blockers: [FailbackBlocker] = []
        let now = facts.now
        let afterFailures = ownWait.endAfterFailures(isLeaderFailing: facts.isLeaderFailing)
        // With poor links, `mustNotPreempt` would make a leader keep even a failing service. This
        // may be the only machine that works, so old failures then do not count.
        if facts.hasPoorLinks {
            blockers.append(.poorLinks)
        } else if now < afterFailures {
            blockers.append(.ownFailures(until: afterFailures))
        }
        if now < ownWait.endAfterBadLinks {
            blockers.append(.lostLeases(until: ownWait.endAfterBadLinks))
        }
        if now < facts.machine.endOfSocketResignation {
            blockers.append(.missingStoreSocket(until: facts.machine.endOfSocketResignation))
        }
        if facts.machine.isProgramMissing { blockers.append(.missingProgram) }
        if facts.machine.isSystemdSilent { blockers.append(.silentSystemd) }
        if facts.machine.isBooting { blockers.append(.booting) }
        if facts.isDiskFull { blockers.append(.fullDisk) }
        if facts.fitness.readiness == .warming { blockers.append(.notReady) }
        return blockers
    }

    private func leaderBlockers(
        for peer: NodeID, timeUntilSteady: Duration, _ facts: PlacementFacts
    )
        -> [FailbackBlocker]
    {
        var blockers: [FailbackBlocker] = []
        let now = facts.now
        if timeUntilSteady > .zero { blockers.append(.notSteady(until: now + timeUntilSteady)) }
        if let end = leaderWaits[peer]?.end, now < end {
            blockers.append(.forgottenFailures(until: end))
        }
        if waitsForOwnRun(before: peer, facts) { blockers.append(.unprovenRun) }
        if facts.isPaused { blockers.append(.paused) }
        if now < rehearsalEnd { blockers.append(.rehearsal) }
        if facts.isServiceOutdated { blockers.append(.outdatedService) }
        return blockers
    }

    /// Returns whether the service has failed on `peer`, and has yet to work or fail on this leader.
    ///
    /// After one accident, `peer` is more likely to work than this leader, so the wait is short. It
    /// is always limited, because a unit may stay in its start for ever.
    private func waitsForOwnRun(before peer: NodeID, _ facts: PlacementFacts) -> Bool {
        let departures = leaderWaits[peer]?.departuresAfterFailure ?? 0
        let keepsFailing = departures >= 2
        let limit = RunHistory.healthyRunLength + (keepsFailing ? facts.longestCheckedStart : .zero)
        guard facts.workState == .running, let electionTime = facts.electionTime,
            facts.now - electionTime < limit
        else { return false }
        // A proven run empties the list, and a failed one adds this leader at its end.
        let failedPeers = facts.recentRuns.failedPeers
        return failedPeers.contains(peer) && failedPeers.last != facts.id
    }
}

// MARK: - What follows from the blockers

extension PlacementPolicy {
    /// Returns whether this leader may fail back to a follower that its node has found steady.
    func allowsFailback(to peer: NodeID, _ facts: PlacementFacts) -> Bool {
        blockers(ofFailbackTo: .follower(peer, timeUntilSteady: .zero), facts).isEmpty
    }

    /// Returns whether this peer asks its leader not to hand over to it for its priority.
    func mustNotPreempt(_ facts: PlacementFacts) -> Bool {
        blockers(ofFailbackTo: .thisPeer, facts).contains(where: \.setsMustNotPreempt)
    }

    /// Returns when this follower expects the service back, or `nil` if it has no time to announce.
    func failbackExpectedByFollower(_ facts: PlacementFacts) -> ExpectedFailback? {
        let blockers = blockers(ofFailbackTo: .thisPeer, facts)
        guard facts.awaitsFailback, blockers.allowAnnouncement, let end = blockers.latestKnownEnd
        else { return nil }
        return ExpectedFailback(to: facts.id, after: end - facts.now + RaftNode.preemptionDelay)
    }

    /// Returns the next failback from this leader, or `nil` if it has no time to announce.
    ///
    /// The `candidates` are the preferred followers whose 30 s have begun, with the best one first.
    func failbackExpectedByLeader(
        among candidates: [(id: NodeID, timeUntilSteady: Duration)], _ facts: PlacementFacts
    ) -> ExpectedFailback? {
        guard facts.isPreempting else { return nil }
        // The last candidate that is due before any better one is steady gets the service first.
        for (rank, candidate) in candidates.enumerated().reversed() {
            let follower = FailbackTarget.follower(
                candidate.id, timeUntilSteady: candidate.timeUntilSteady)
            let blockers = blockers(ofFailbackTo: follower, facts)
            let wait = (blockers.latestKnownEnd ?? facts.now) - facts.now
            guard candidates[..<rank].allSatisfy({ wait < $0.timeUntilSteady }) else { continue }
            return blockers.allowAnnouncement
                ? ExpectedFailback(to: candidate.id, after: wait) : nil
        }
        return nil
    }
}

// MARK: - The hand-over to a fitter peer

extension PlacementPolicy {
    /// Returns why this leader should look for a fitter peer, or `nil` if it should stay.
    ///
    /// A crash is no such occasion, because `--on-exit` decides what follows it.
    func occasionToHandOver(_ facts: PlacementFacts) -> Successors.Occasion? {
        guard facts.isLeader, !facts.isHeldByPause, facts.now >= nextHandOverToFitterPeer
        else { return nil }
        let fitness = facts.fitness
        switch fitness.reason {
        case .check: return .failingCheck
        case .stuck: return .failedRun
        case .start where facts.workState == .ended && fitness.failure?.term == facts.term:
            return .failedStart(turn: RunHistory.backoffRange.upperBound)
        case .noService: return .noService(peersWithService: peersWithService)
        case nil, .run, .start, .network, .drained:
            guard facts.workState == .ended, fitness.readiness == .warming else { return nil }
            return .warmingUp(acceptsCold: facts.isStateMachineDetached)
        }
    }

    func hasService(_ peer: NodeID) -> Bool { peersWithService.contains(peer) }

    /// Whether the service has failed here for a reason that lies with this machine.
    ///
    /// That is a warning for `raftctl check`, and blocks no failback.
    var hasFailedTrial: Bool { trials.hasFailedTrial }

    /// Whether the check of `--check-on all` has cost this peer the address since its last healthy
    /// minute.
    var hasFailedAsLeader: Bool { ownWait.hasFailedAsLeader }
}
