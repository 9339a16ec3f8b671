internal import Raft
internal import RaftWire

// Tells the `PlacementPolicy` what it needs to know, and carries out its decisions.
extension RaftServer {
    mutating func updatePlacement(_ event: PlacementEvent, at now: Instant) {
        placement.handle(event, placementFacts(at: now))
    }

    func placementFacts(at now: Instant) -> PlacementFacts {
        PlacementFacts(
            id: node.id, now: now, term: node.durable.term, leader: node.leader,
            electionTime: node.electionTime, awaitsFailback: awaitsFailback,
            hasPoorLinks: node.hasPoorLinks,
            hasWork: settings.hasCommand ?? (node.host.recentRuns != nil), workState: work.state,
            fitness: fitness, machine: work.machine, isDiskFull: diskHealth.isFull,
            recentRuns: node.host.recentRuns ?? RecentRuns(),
            isPaused: isPaused, isHeldByPause: isHeldByPause,
            isServiceOutdated: reloadState.isServiceOutdated,
            exitsAfterFailedRun: settings.exitsAfterFailedRun,
            longestCheckedStart: settings.longestCheckedStart,
            isStateMachineDetached: isStateMachineDetached)
    }

    /// Whether this peer is preferred to its leader, and willing to take over.
    var awaitsFailback: Bool {
        guard !node.isDrained, let leader = node.leader else { return false }
        return isPreferred(node.id, to: leader)
    }

    func isPreferred(_ peer: NodeID, to other: NodeID) -> Bool {
        settings.isPreempting
            && node.membership.priority(of: peer) > node.membership.priority(of: other)
    }

    /// Gives the node the fitness for its next replies to the leader.
    mutating func advertise(_ fitness: Fitness, at now: Instant) {
        var fitness = fitness
        fitness.mustNotPreempt = placement.mustNotPreempt(placementFacts(at: now))
        node.report(.fitness(fitness))
    }

    /// Adds to a state report when the next failback is due, or what blocks it.
    func addFailback(to report: inout StateReport, at now: Instant) {
        guard settings.isPreempting else { return }
        let facts = placementFacts(at: now)
        guard node.isLeader else { return placement.addOwnFailback(to: &report, facts) }
        let candidates = node.rankSuccessors(at: now).failbackCandidates
        placement.addFailbacks(among: candidates, to: &report, facts)
    }

    /// Plans a hand-over if another peer would be a better leader.
    ///
    /// The hand-over takes place once the leader's work has ended.
    mutating func planHandOver(_ step: inout ServerStep) {
        guard lifecycle == .running, node.isLeader else { return }
        guard let succession = findPreferredSuccessor(at: step.now) else {
            return planHandOverToFitterPeer(&step)
        }
        step.log(.handingOverToPreferredPeer(succession, at: node))
        let cause: Outage.Cause =
            switch succession.reason {
            case .drained: .drained
            case .deaf: .network
            case .priority where node.isLeaving: .removed
            case .priority: fitness.reason == .network ? .network : .priority
            }
        beginHandOver(.yielding(to: succession.successor, because: cause))
        guard !node.mustHandOver else { return }
        updatePlacement(.failbackPlanned(to: succession.successor), at: step.now)
    }

    /// Returns the target of a failback, or the successor of a leader that must not stay.
    func findPreferredSuccessor(at now: Instant) -> Succession? {
        guard
            let succession = node.preferredSuccession(at: now, isPreempting: settings.isPreempting),
            node.mustHandOver
                || placement.waits(beforeFailbackTo: succession.successor, placementFacts(at: now))
                    .isEmpty
        else { return nil }
        return succession
    }

    /// Plans a hand-over if this leader cannot run its work and a follower may be able to.
    private mutating func planHandOverToFitterPeer(_ step: inout ServerStep) {
        guard let occasion = placement.occasionToHandOver(placementFacts(at: step.now)),
            let successor = node.rankSuccessors(at: step.now).choose(for: occasion)
        else { return }
        step.log(logLine(forHandOverTo: successor, on: occasion))
        let cause: Outage.Cause = occasion == .failingCheck ? .check : .failed
        beginHandOver(.transferring(to: successor, because: cause))
        updatePlacement(.handOverToFitterPeerPlanned, at: step.now)
    }

    private func logLine(forHandOverTo successor: NodeID, on occasion: Successors.Occasion)
        -> LogLine?
    {
        switch occasion {
        case .failingCheck:
            return .handingOverAfterFailure(to: successor, because: "the check fails")
        case .failedRun:
            return .handingOverAfterFailure(to: successor, because: "the last run does not end")
        case .failedStart:
            let failure =
                settings.isAddressOnly ? "the address cannot be added" : "the service cannot start"
            return .handingOverAfterFailure(to: successor, because: failure)
        case .noService: return .handingOverToPeerWithService(to: successor)
        case .warmingUp:
            let service = settings.isAddressOnly ? "server" : "standby"
            let awaited = isStateMachineDetached ? "state machine" : service
            return .handingOverBecauseNotReady(to: successor, waitingFor: awaited)
        // `planHandOver` logs the occasions that the node finds by itself.
        case .cannotStay, .departure, .caretaker, .preemption: return nil
        }
    }
}
