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
    /// Returns what keeps the service from returning to this peer, as far as it knows itself.
    func ownWaits(_ facts: PlacementFacts) -> [FailbackWait] {
        var waits: [FailbackWait] = []
        let now = facts.now
        // With poor links, `mustNotPreempt` would make a leader keep even a failing service. This
        // may be the only machine that works, so old failures then do not count.
        if !facts.hasPoorLinks {
            let end = ownWait.endAfterFailures(isLeaderFailing: facts.isLeaderFailing)
            waits.add(.ownFailures, for: end - now)
        }
        waits.add(.poorLinks, if: facts.hasPoorLinks)
        waits.add(.lostLeases, for: ownWait.endAfterBadLinks - now)
        waits.add(.missingStoreSocket, for: facts.machine.endOfSocketResignation - now)
        waits.add(.systemdSilent, if: facts.machine.isSystemdSilent)
        waits.add(.missingProgram, if: facts.machine.isProgramMissing)
        waits.add(.booting, if: facts.machine.isBooting)
        waits.add(.fullDisk, if: facts.isDiskFull)
        waits.add(.notReady, if: facts.fitness.readiness == .warming)
        return waits
    }

    /// Returns what keeps this leader from failing back to `peer`, besides what its node finds.
    func waits(beforeFailbackTo peer: NodeID, _ facts: PlacementFacts) -> [FailbackWait] {
        var waits: [FailbackWait] = []
        waits.add(.forgottenFailures, for: (leaderWaits[peer]?.end ?? .zero) - facts.now)
        waits.add(.paused, if: facts.isPaused)
        waits.add(.outdatedService, if: facts.isServiceOutdated)
        waits.add(.rehearsal, if: facts.now < rehearsalEnd)
        waits.add(.unprovenRun, if: waitsForOwnRun(before: peer, facts))
        return waits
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
    /// Returns whether this peer asks its leader not to hand over to it for its priority.
    func mustNotPreempt(_ facts: PlacementFacts) -> Bool {
        // The reply to a heartbeat has other fields for these two.
        ownWaits(facts).contains { $0.blocker != .poorLinks && $0.blocker != .notReady }
    }

    /// Adds to a follower's report when it expects the service back, or why it cannot tell.
    func addOwnFailback(to report: inout StateReport, _ facts: PlacementFacts) {
        let waits = ownWaits(facts)
        guard facts.awaitsFailback, !waits.isEmpty else { return }
        if let blocker = waits.blockerWithoutEnd {
            report.blockedFailbacks = [BlockedFailback(to: facts.id, by: blocker)]
        } else {
            let wait = waits.longest + RaftNode.preemptionDelay
            report.failback = ExpectedFailback(to: facts.id, after: wait)
        }
    }

    /// Adds to a leader's report the time of the next failback, and the blockers that have no time.
    ///
    /// The `candidates` are those of the node's `Successors`.
    func addFailbacks(
        among candidates: [(id: NodeID, waits: [FailbackWait])], to report: inout StateReport,
        _ facts: PlacementFacts
    ) {
        // How long it takes until the node chooses a better candidate than the current one.
        var timeUntilBetterChoice: Duration?
        for (peer, nodeWaits) in candidates {
            // `heldBack` comes last, because a client then relies on the follower's own time.
            let waits = waits(beforeFailbackTo: peer, facts) + nodeWaits
            let blocker = waits.blockerWithoutEnd
            if let blocker {
                report.blockedFailbacks.append(BlockedFailback(to: peer, by: blocker))
            }
            guard nodeWaits.blockerWithoutEnd == nil else { continue }
            // The last candidate that is due before any better one is steady gets the service first.
            if timeUntilBetterChoice.map({ waits.longest < $0 }) ?? true {
                report.failback =
                    blocker == nil ? ExpectedFailback(to: peer, after: waits.longest) : nil
            }
            timeUntilBetterChoice = min(
                nodeWaits.longest, timeUntilBetterChoice ?? nodeWaits.longest)
        }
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
