package import Raft
package import RaftWire

/// Whether a peer intends to keep running, to hand over its leadership, or to stop.
///
/// A hand-over waits for the leader's work to end, because that work must never run on two peers at
/// once. Suppose that peer 1 leads term 7, its service takes 2 s to stop, and an operator asks it
/// to hand over to peer 2:
///
/// 1. The lifecycle becomes `.transferring`. That makes `wantsWork` false, so the caller starts to
///    stop the service.
/// 2. For 2 s, `work.state` stays `.running`. Peer 1 keeps leading and renewing its lease, and the
///    Raft node knows nothing of the hand-over.
/// 3. The service exits. `advanceLifecycle(_:)` now tells the node to transfer the leadership, and
///    peer 2 wins term 8 and starts its service.
///
/// A leader that hands over gives up the rest of its lease. If peer 1 transferred the leadership
/// right away, peer 2 would start its service within milliseconds, and both services would run
/// until the one on peer 1 exited or was killed.
enum Lifecycle: Hashable, Sendable {
    case running
    /// The peer hands over to the given peer as soon as its work has ended.
    ///
    /// `nil` lets the Raft node choose the successor.
    case transferring(to: NodeID?, because: Outage.Cause)
    /// The peer hands over to a preferred leader, such as one with a higher priority, as soon as
    /// its work has ended.
    ///
    /// The successor is chosen again at that point. It may then be a different peer, or the
    /// hand-over may be dropped.
    case yielding(to: NodeID, because: Outage.Cause)
    /// The peer's work has failed.
    ///
    /// As soon as the work has ended, the peer hands over to a fitter peer, if there is one.
    case resigning
    case stopping(ShutdownStage)

    /// What a peer that is shutting down is still waiting for.
    enum ShutdownStage: Hashable {
        /// The peer waits for its work to end, and keeps leading in the meantime.
        case waitingForWork
        case waitingForSuccessor
        case readyToExit
    }

    /// How long a peer that is shutting down refrains from starting elections.
    ///
    /// The value is far longer than any shutdown takes.
    static let shutdownElectionCooldown = Duration.seconds(86_400)
}

extension RaftServer {
    /// Whether the leader's work may run.
    ///
    /// When this becomes false, the caller must end the work.
    package var wantsWork: Bool { lifecycle == .running }

    package var isStopping: Bool { if case .stopping = lifecycle { true } else { false } }

    /// Whether the process may now exit.
    ///
    /// During a shutdown, this becomes true once the peer no longer leads, or if no other peer can
    /// take over.
    package var isReadyToExit: Bool { lifecycle == .stopping(.readyToExit) }

    mutating func handleStartup(_ startup: StartupInfo, _ step: inout ServerStep) {
        recordListenAddresses([startup.endpoint] + startup.otherEndpoints)
        step.log(startup.repairs.map { .dataDirectoryRepaired($0) })
        step.log(.startedListening(startup, settings, saved: node.durable, node.log.last))
        step.log(settings.logDamage.map { .logDamaged($0) })
        step.log(startup.warnings.map { .misconfigured($0) })
        // If the file has an odd number, the record is old or the members are already changing.
        if settings.membership.evenNumberAdvice != nil {
            step.log(node.membership.evenNumberAdvice.map { .evenMemberCount($0) })
        }
        step.log(authentication.startupLogLines)
        if node.isRemoved { pendingWarnings.recordRemoval(at: step.now) }
        if node.abstains(because: .outdatedClusterFile),
            let mismatch = settings.memory.membershipMismatch(with: node.membership)
        {
            step.log(.clusterFileMayBeOutdated(settings.memory.members, node, mismatch))
        }
        if node.abstains(because: .earlierPromise) {
            step.log(.notVotingUntilLeasePromiseExpires(settings.promiseDuration))
        }
        if node.hasRecord { updateStorageState(&step) }
        probePeersToDetectDiskRollback(&step)
        if membersPolicy.singleMemberRecordMayBeOutdated(node, at: step.now) {
            for peer in node.learners { sendProbe(to: peer, &step) }
        }
        if isPaused { step.log(.paused(settings)) }
        if settings.isDrained {
            stepNode(.willingness(false), &step)
            step.log(.drained)
        }
    }

    /// Begins a shutdown, for example at SIGTERM.
    ///
    /// A leader keeps leading until its work has ended, and then hands over.
    package mutating func beginShutdown(_ step: inout ServerStep) {
        lifecycle = .stopping(.waitingForWork)
        stepNode(.electionCooldown(for: Lifecycle.shutdownElectionCooldown), &step)
    }

    /// Plans a hand-over because the leader's work has failed.
    ///
    /// The caller must also report a fitness that includes the failure.
    package mutating func planResignation() { lifecycle = .resigning }

    /// Lets the leader give way after its work has ended for lack of a lease.
    ///
    /// The decision cannot wait for the node's next timer, because a late reply may have renewed
    /// the lease, and the work would then restart at once.
    mutating func giveWayIfWorkWasInterrupted(_ step: inout ServerStep) {
        guard let term = work.endedInterruption else { return }
        if node.isLeader { stepNode(afterInterruptionIn: term, &step) }
        work.finishInterruption()
        updatePlacement(.badLinks(in: term), at: step.now)
    }

    /// Enters the lifecycle of a hand-over, and records its cause for `raftctl history`.
    mutating func beginHandOver(_ handOver: Lifecycle) {
        lifecycle = handOver
        leaderHistory.recordHandOver(.init(rawValue: causeOfStop.rawValue))
    }

    /// Why the work has been told to stop.
    package var causeOfStop: Outage.Cause {
        switch lifecycle {
        case .running: node.isMember ? .lease : .removed
        case .transferring(_, let cause), .yielding(_, let cause): cause
        case .resigning: .failed
        case .stopping: .stopped
        }
    }

    package func canHandOver(at now: Instant) -> Bool {
        node.transferRefusal(to: nil, at: now) == nil
    }

    /// Carries a planned hand-over or shutdown forward, unless the leader's work is still running.
    mutating func advanceLifecycle(_ step: inout ServerStep) {
        guard work.state != .running else { return }
        switch lifecycle {
        case .running: break
        case .transferring(let target, _):
            lifecycle = .running
            stepNode(.transferRequested(to: target), &step)
        case .yielding:
            lifecycle = .running
            // The last writes of the work may leave every follower lagging behind. If that
            // cancelled the hand-over, the work would restart, the followers would catch up, and
            // the work would be stopped again, over and over.
            let fallback =
                node.mustHandOver ? node.rankSuccessors(at: step.now).choose(for: .cannotStay) : nil
            let successor = findPreferredSuccessor(at: step.now)?.successor ?? fallback
            if let successor { stepNode(.transferRequested(to: successor), &step) }
        case .resigning: completeResignation(&step)
        case .stopping(.waitingForWork):
            lifecycle = .stopping(
                beginTransferBeforeExit(&step) ? .waitingForSuccessor : .readyToExit)
            advanceLifecycle(&step)
        case .stopping(.waitingForSuccessor):
            if !node.isLeader { lifecycle = .stopping(.readyToExit) }
        case .stopping(.readyToExit):
            // While the caller finishes its own shutdown, a peer may appear that can take over.
            if canHandOver(at: step.now) { stepNode(.transferRequested(to: nil), &step) }
        }
    }

    /// Starts the hand-over that precedes an exit.
    ///
    /// Returns `false` if this peer does not lead, or if no other peer can take over.
    private mutating func beginTransferBeforeExit(_ step: inout ServerStep) -> Bool {
        guard node.isLeader else { return false }
        switch node.transferRefusal(to: nil, at: step.now) {
        case .noLiveFollower, .unwilling: return false
        case nil, .notLeader, .underWay:
            stepNode(.transferRequested(to: nil), &step)
            return true
        }
    }

    /// Hands over to the fittest follower after this peer's work has failed.
    private mutating func completeResignation(_ step: inout ServerStep) {
        let successor = node.rankSuccessors(at: step.now).choose(for: .failedRun)
        // A follower that has not replied yet may be fitter, so decide in a later step.
        if successor == nil, node.awaitsFirstFollowerReplies(at: step.now) { return }
        lifecycle = .running
        // Some follower could take over, but none is fitter and keeps up, so keep leading.
        if successor == nil, canHandOver(at: step.now) { return }
        // If no follower could take over at all, request the transfer anyway, so that the node logs
        // why it is impossible.
        stepNode(.transferRequested(to: successor), &step)
    }
}
