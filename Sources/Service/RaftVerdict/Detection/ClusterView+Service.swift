package import Raft
package import RaftClient
internal import RaftCommandLine
package import RaftWire

// Checks whether the user's service runs on the leader, and whether another peer could take it
// over.
extension ClusterView {
    /// The findings about whether the service runs on the leader.
    var runningServiceFindings: [Finding] {
        let unproven = makeFindings(.unproven) { peer in
            guard let command = peer.command, command.health.mayHaveFailed else { return false }
            // A pause suspends the health check, so it can keep a working run from being proven.
            return command.state == .running && command.problem == nil && !peer.isPaused
        }
        return leaderServiceFindings + unproven + missingCommandFindings
    }

    /// The findings about whether another peer could take over the service.
    var takeoverFindings: [Finding] {
        let leader = leaderReport?.id
        let parts: [[Finding]] = [
            noSuccessorFindings.filter { $0.code != .commandMissing },
            makeFindings(.stillStopping) {
                $0.id != leader && $0.command?.state == .stopping && $0.command?.failing == .stuck
            },
            makeFindings(.checkFails) { $0.id != leader && $0.failsHealthCheck },
            makeFindings(.failedAsLeader) {
                $0.command?.health.hasFailedAsLeader == true && !$0.failsHealthCheck
            },
            makeFindings(.cannotStart) { peer -> String? in
                guard peer.id != leader, !peer.isUnfit, !peer.failsHealthCheck else { return nil }
                guard peer.priority != 0 else { return nil }
                return peer.command?.startError
            },
            makeFindings(.mayNotStart, groupedBy: { mayLead($0) ? $0.command?.startDoubt : nil }),
            earlierFailureFindings, passedOverFindings, stateMachineFindings,
            reports.contains { $0.command?.standby != nil }
                ? makeFindings(.mixedStandbys) { mayLead($0) && $0.command?.standby == nil } : [],
        ]
        return parts.flatMap(\.self)
    }

    /// The findings about the floating IP addresses, which move to whichever machine runs the
    /// service.
    var addressFindings: [Finding] {
        let unfit = makeFindings(.networkUnfit) { peer -> String? in
            guard peer.isUnfit, mayLead(peer), peer.id != leaderReport?.id else { return nil }
            return peer.command?.reason ?? "it cannot have the floating address"
        }
        let groups = makeFindings(.addressesDiffer) { peer -> String? in
            mayLead(peer) ? peer.command.map { $0.addresses ?? "none" } : nil
        }
        let all = groups.map { "\($0.detail) on \(machines.namesJoinedByAnd($0.peers))" }
        let differ = Finding(
            .addressesDiffer, groups.flatMap(\.peers), detail: all.joined(separator: "; "))
        return unfit.map { $0.escalatedToFault(if: successors.isEmpty) }
            + (groups.count > 1 ? [differ] : [])
            + makeFindings(
                .strayAddress,
                groupedBy: { $0.command.flatMap { $0.hasStrayAddress ? $0.addresses : nil } })
    }

    /// The name by which messages refer to the service: its systemd unit, or else the cluster's
    /// name.
    ///
    /// It is `nil` if none of the peers that replied has a service.
    package var serviceName: String? {
        let peers = ([leaderReport] + reports).compactMap(\.self).filter { $0.command != nil }
        // A shortened report may lack the unit.
        guard let peer = peers.first(where: { !$0.isShortened }) ?? peers.first else { return nil }
        return peer.command?.unit?.printable ?? cluster
    }

    var isLeaderPaused: Bool { leaderReport?.isPaused == true }

    /// The leader, if a pause keeps it from handing over.
    ///
    /// A leader without a network for the floating addresses hands over even during a pause.
    var leaderHeldByPause: StateReport? {
        leaderReport.flatMap { $0.isPaused && !$0.isUnfit ? $0 : nil }
    }

    /// Why the service cannot start on the leader, if only a pause keeps it there.
    var startErrorHeldByPause: String? { leaderHeldByPause?.command?.startError }

    /// The electable followers that appear able to take over the service.
    package var serviceSuccessors: [StateReport] {
        // After `--on-exit exit`, the leader knows of a failure before the restarted peer does.
        let failedPeers = leaderReport?.command?.health.recentlyFailedPeers ?? []
        return successors.filter { peer in
            guard let command = peer.command else { return !peer.lacksCommand }
            let hasForgottenFailure =
                failedPeers.contains(peer.id) && command.health.failedRuns == 0
            return command.health.takeover == .ready && !hasForgottenFailure
                && command.addresses == leaderReport?.command?.addresses
        }
    }

    /// Returns whether a peer is a member that is allowed to lead.
    ///
    /// A witness, which is a member with priority 0, only votes.
    func mayLead(_ peer: StateReport) -> Bool { peer.priority != 0 && members.contains(peer.id) }

    /// The finding about the followers on which the service failed when it last ran.
    ///
    /// A follower does not run the service, so it cannot know whether the cause has been fixed. The
    /// finding therefore stays until a run is proven there. Even as a fault, it holds up no rollout,
    /// or nobody could roll out the fix.
    private var earlierFailureFindings: [Finding] {
        earlierFailureFindings(forLostGuard: false) + earlierFailureFindings(forLostGuard: true)
    }

    /// Returns the finding for one kind of failure, because a lost guard needs other advice.
    private func earlierFailureFindings(forLostGuard hasLostGuard: Bool) -> [Finding] {
        makeFindings(.failedBefore) { peer in
            guard peer.command?.hasLostGuard == hasLostGuard else { return false }
            guard peer.id != leaderReport?.id, let health = peer.command?.health else {
                return false
            }
            // A blocker has a finding of its own.
            return health.failure != nil && health.blocker == nil
        }.map {
            var finding = $0
            if isEverySpareBroken { finding.severity = .fault }
            return finding
        }
    }

    /// Whether each follower that may lead has failed its trial, or is unable to start the service.
    ///
    /// A cluster of two cannot survive the loss of its leader anyway.
    private var isEverySpareBroken: Bool {
        guard let leader = leaderReport, members.count >= 3 else { return false }
        let spares = reports.filter { $0.id != leader.id && mayLead($0) && $0.isWillingToLead }
        let others = spares.filter { $0.command?.health.hasFailedTrial != true }
        return others.count < spares.count && others.allSatisfy(\.isUnableToStart)
    }

    /// The findings that say why a failing service does not move to a follower that might work.
    private var passedOverFindings: [Finding] {
        guard leaderServiceFindings.contains(where: { $0.code == .serviceFails }) else { return [] }
        // After a lost guard, the service stays on the leader whatever the links and options are.
        guard leaderReport?.command?.isProblemLostGuard != true else { return [] }
        guard startErrorHeldByPause == nil else { return [] }
        func isPassedOver(for reason: CommandReport.PassOverReason) -> (StateReport) -> Bool {
            { $0.isWillingToLead && $0.command?.passOverReason == reason }
        }
        return makeFindings(.passedOverForLinks, where: isPassedOver(for: .poorLinks))
            + makeFindings(.passedOverForRestart, where: isPassedOver(for: .restartPolicy))
    }

    /// The findings about state machines that are blocked or behind.
    ///
    /// If the leader's state machine is blocked or behind, the severity is `outage`. If that is
    /// true of every possible successor instead, the severity is `fault`.
    private var stateMachineFindings: [Finding] {
        let warming = makeFindings(.stateMachineWarming) {
            $0.stateMachineFault == .warming && $0.isWillingToLead
        }
        let slow = makeFindings(.stateMachineBlocked) { $0.stateMachineFault == .blocked } + warming
        return slow.map {
            var finding = $0.escalatedToFault(if: successors.allSatisfy(\.hasSlowStateMachine))
            if leaderReport.map({ finding.peers.contains($0.id) }) == true {
                finding.severity = .outage
            }
            return finding
        }
    }

    private var leaderServiceFindings: [Finding] {
        leaderReport.map(serviceProblems(onLeader:)) ?? []
    }

    /// Returns a finding that explains why the service does not work on the given leader.
    ///
    /// The list is empty if the service works there, or if the peer has no service.
    func serviceProblems(onLeader leader: StateReport) -> [Finding] {
        guard let command = leader.command else { return [] }
        if command.problem != nil {
            return [Finding(.serviceFails, [leader.id], detail: command.problemPredicate ?? "")]
        }
        if command.waitingStandby == .warming { return [Finding(.leaderWarming, [leader.id])] }
        if command.state != .running {
            let detail = command.state == .stopping ? "is stopping" : "does not run"
            return [Finding(.serviceNotRunning, [leader.id], detail: detail)]
        }
        if command.mayBeDown {
            return [Finding(.serviceNotRunning, [leader.id], detail: "may be down")]
        }
        guard command.isUnchecked else { return [] }
        return [Finding(.unchecked, [leader.id]).escalatedToFault(if: command.isCheckOverdue)]
    }

    /// The finding about members that could become the leader but have no service configured.
    ///
    /// The list is empty unless other members do have a service.
    private var missingCommandFindings: [Finding] {
        guard reports.contains(where: { $0.command != nil && $0.priority != 0 }) else { return [] }
        func isMissingCommand(_ peer: StateReport) -> Bool { peer.lacksCommand && mayLead(peer) }
        let isMissingOnLeader = leaderReport.map(isMissingCommand) == true
        return makeFindings(
            isMissingOnLeader ? .leaderLacksCommand : .commandMissing, where: isMissingCommand)
    }

    /// The finding that no electable follower could take over the service immediately, or an empty
    /// list.
    private var noSuccessorFindings: [Finding] {
        let hasService = leaderReport?.command != nil
        let successors = successors
        let unable = successors.filter {
            $0.command?.cannotTakeOver ?? (hasService && $0.lacksCommand)
        }
        let standbys = successors.compactMap(\.command?.waitingStandby)
        let areAllUnable = unable.count == successors.count
        // A peer that wins the election while its standby is still warming hands over only to a
        // peer whose standby is ready, and never to a peer that has no standby.
        let couldWaitForWarmUp = standbys.contains(.warming) && !standbys.contains(.ready)
        guard leaderReport?.command?.waitingStandby != .warming, !unable.isEmpty,
            areAllUnable || couldWaitForWarmUp
        else { return [] }
        let ids = unable.map(\.id)
        let commands = unable.compactMap(\.command)
        guard !commands.isEmpty else { return [Finding(.commandMissing, ids)] }
        let warming = commands.filter { $0.waitingStandby == .warming }
        guard !warming.isEmpty else {
            let groups = makeFindings(.cannotStart) { peer -> String? in
                ids.contains(peer.id) ? peer.command?.startError : nil
            }
            let reasons = groups.map { "on \(machines.namesJoinedByAnd($0.peers)): \($0.detail)" }
            return [Finding(.noSuccessor, ids, detail: reasons.joined(separator: "; "))]
        }
        return [
            Finding(warming.allSatisfy(\.isWarmUpFailing) ? .standbysFail : .standbysWarming, ids)
        ]
    }

    /// Returns the finding that makes it unsafe to drain the given peers, or `nil` if there is
    /// none.
    ///
    /// Draining is unsafe if the remaining peers could not elect a leader, or could not take over
    /// the service immediately.
    package func drainBlocker(for ids: [NodeID]) -> Finding? {
        partitionFinding(afterLossOf: ids) ?? handOverBlocker(from: ids)
    }

    /// Returns the finding that keeps the other peers from taking over the service immediately.
    ///
    /// The result is `nil` if a peer could take over, or if the leader is not among the given
    /// peers.
    package func handOverBlocker(from ids: [NodeID]) -> Finding? {
        guard let leader = leaderReport, ids.contains(leader.id) else { return nil }
        let drained = withModifiedReports { if ids.contains($0.id) { $0.isDrained = true } }
        let spares = drained.successors
        if !spares.isEmpty, spares.allSatisfy(\.failsHealthCheck) {
            return Finding(.checkFails, spares.map(\.id))
        }
        if !spares.isEmpty, spares.allSatisfy(\.hasSlowStateMachine) {
            return Finding(.stateMachineWarming, spares.map(\.id))
        }
        let stuck = spares.filter { $0.command?.health.blocker == .stuck }
        if !stuck.isEmpty,
            spares.allSatisfy({ stuck.contains($0) || $0.command?.cannotTakeOver == true })
        {
            return Finding(.stillStopping, stuck.map(\.id))
        }
        // A follower that lags behind counts as a successor too, because a drained leader hands
        // over to it as soon as it has caught up.
        return drained.noSuccessorFindings.first
            ?? drained.withModifiedReports { $0.catchUp = nil }.noSuccessorFindings.first
    }
}

extension StateReport {
    fileprivate var failsHealthCheck: Bool { command?.health.blocker == .check }

    /// Whether the peer's state machine is blocked, or still has a backlog of commands to apply.
    var hasSlowStateMachine: Bool { stateMachineFault == .warming || stateMachineFault == .blocked }

    /// Whether the peer declines to lead because its machine cannot use the floating IP addresses.
    var isUnfit: Bool { command?.isUnfit == true }
}

extension CommandReport {
    /// How long a follower is assumed unable to take over after the service has failed on it.
    package static let cooldownAfterFailure = Duration.seconds(10)

    /// The reason why a follower cannot start its service or standby, such as an old process that
    /// cannot be killed.
    ///
    /// It is `nil` if the follower reports no such problem.
    fileprivate var startError: String? {
        let isUnable = problem == .cannotStart || problem == .obstructed && state == .idle
        return isUnable ? reason ?? "unknown reason" : nil
    }

    /// Whether this peer would be unable to run the service if it became the leader now.
    fileprivate var cannotTakeOver: Bool {
        switch health.takeover {
        case .ready: false
        case .unable: true
        // A state machine that is warming up has a finding of its own, and the first health check
        // takes only a moment.
        case .warming: standby != nil || hasJustCrashed
        case .doubtful: hasJustCrashed
        }
    }

    /// Whether the service failed its check or exited with an error within `cooldownAfterFailure`.
    ///
    /// Any other failure is only a warning, so that it does not hold up the rollout of its fix.
    private var hasJustCrashed: Bool {
        guard state == .backingOff, timeInState < Self.cooldownAfterFailure else { return false }
        let exitedWithError = exits > 0 && lastStatus != 0
        return failedCheck || exitedWithError
    }
}
