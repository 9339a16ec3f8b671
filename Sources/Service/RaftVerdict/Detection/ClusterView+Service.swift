package import Raft
package import RaftClient
internal import RaftCommandLine
package import RaftWire

// Whether the service runs on the leader, and whether another peer could run it.
extension ClusterView {
    var serviceFindings: [Finding] {
        let leader = leaderReport?.id
        let parts: [[Finding]] = [
            onLeader, withoutCommand, withoutSuccessor.filter { $0.code != .commandMissing },
            find(.gateLost) { $0.command?.lacksGate == true },
            find(.gateOutdated) { $0.command?.hasOutdatedGate == true },
            find(.gateExposesRoot, by: \.command?.pathThatExposesRoot),
            find(.ungatedUnit, by: \.command?.ungatedUnit), find(.paused, where: \.isPaused),
            find(.stillStopping) {
                $0.id != leader && $0.command?.state == .stopping && $0.command?.failing == .stuck
            },
            find(.cleanupFailed, by: \.command?.cleanup),
            find(.checkFails) { $0.id != leader && $0.failsCheck },
            find(.cannotStart) { peer -> String? in
                guard peer.id != leader, !peer.isUnfit, !peer.failsCheck else { return nil }
                return peer.command?.obstacleToStart
            },
            failedFollowers, stateMachineFindings,
            find(
                .interrupted,
                by: { $0.command?.interruptions.map { $0 == 1 ? "once" : "\($0) times" } }),
            // Only advice, because the service may never use its right to become another user.
            find(.mayEscape) { $0.command?.mayEscape == true },
            reports.contains { $0.command?.standby != nil }
                ? find(.mixedStandbys) { mayLead($0) && $0.command?.standby == nil } : [],
        ]
        return parts.flatMap(\.self)
    }

    var addressFindings: [Finding] {
        let unfit = find(.networkUnfit) { peer -> String? in
            guard peer.isUnfit, mayLead(peer), peer.id != leaderReport?.id else { return nil }
            return peer.command?.reason ?? "it cannot have the floating address"
        }
        let groups = find(.addressesDiffer) { peer -> String? in
            mayLead(peer) ? peer.command.map { $0.addresses ?? "none" } : nil
        }
        let all = groups.map { "\($0.detail) on \(machines.names($0.peers))" }
        let differ = Finding(
            .addressesDiffer, groups.flatMap(\.peers), detail: all.joined(separator: "; "))
        return unfit.map { $0.asFault(if: successors.isEmpty) } + (groups.count > 1 ? [differ] : [])
            + find(
                .strayAddress,
                by: { $0.command.flatMap { $0.hasStrayAddress ? $0.addresses : nil } })
    }

    /// What people call the service: its systemd unit, or else the name of the cluster.
    ///
    /// It is `nil` if no peer that answers has a service.
    package var serviceName: String? {
        let commands = ([leaderReport] + reports).compactMap { $0?.command }
        return commands.first.map { $0.unit?.printable ?? cluster }
    }

    /// The successors of which nothing suggests that they could not take over the service.
    var serviceSuccessors: [StateReport] {
        let failed = failedFollowers.flatMap(\.peers)
        return successors.filter { peer in
            guard let command = peer.command else { return !peer.lacksCommand }
            return !command.isUnable && command.obstacleToStart == nil && command.cleanup == nil
                && command.failing != .stuck && !failed.contains(peer.id)
                && command.addresses == leaderReport?.command?.addresses
        }
    }

    /// Whether a peer is a member, and no witness.
    func mayLead(_ peer: StateReport) -> Bool { peer.priority != 0 && members.contains(peer.id) }

    /// A follower cannot know whether the cause is gone, so beside another successor the warning ends.
    private var failedFollowers: [Finding] {
        let hasOther = successors.contains { $0.command?.hasFailed != true }
        return find(.failedBefore) { peer in
            guard peer.id != leaderReport?.id, let command = peer.command else { return false }
            return command.hasFailed && (!hasOther || command.since < .seconds(3_600))
        }
    }

    private var stateMachineFindings: [Finding] {
        let warming = find(.stateMachineWarming) { $0.stateMachine == .warming && $0.wouldLead }
        let slow = find(.stateMachineBlocked) { $0.stateMachine == .blocked } + warming
        return find(.snapshotFails) { $0.stateMachine == .snapshotFails }
            + slow.map {
                var finding = $0.asFault(if: successors.allSatisfy(\.isSlow))
                if leaderReport.map({ finding.peers.contains($0.id) }) == true {
                    finding.severity = .outage
                }
                return finding
            }
    }

    private var onLeader: [Finding] { leaderReport.map(findings(onLeader:)) ?? [] }

    /// Why the service does not work on a peer that leads.
    func findings(onLeader leader: StateReport) -> [Finding] {
        guard let command = leader.command else { return [] }
        if let words = command.predicate {
            return [Finding(.serviceFails, [leader.id], detail: words)]
        }
        if command.waiting == .warming { return [Finding(.leaderWarming, [leader.id])] }
        if command.state != .running {
            let words = command.state == .stopping ? "is stopping" : "does not run"
            return [Finding(.serviceNotRunning, [leader.id], detail: words)]
        }
        return command.isUnchecked ? [Finding(.unchecked, [leader.id])] : []
    }

    /// The members that may lead, and lack the command that others have.
    private var withoutCommand: [Finding] {
        guard reports.contains(where: { $0.command != nil && $0.priority != 0 }) else { return [] }
        func lacks(_ peer: StateReport) -> Bool { peer.lacksCommand && mayLead(peer) }
        let isLeading = leaderReport.map(lacks) == true
        return find(isLeading ? .leaderLacksCommand : .commandMissing, where: lacks)
    }

    /// A finding if there are successors, but none of them could take the service over at once.
    private var withoutSuccessor: [Finding] {
        let hasService = leaderReport?.command != nil
        let successors = successors
        let unable = successors.filter { $0.command?.isUnable ?? (hasService && $0.lacksCommand) }
        let standbys = successors.compactMap(\.command?.waiting)
        // A warming peer that wins the election hands over only to a ready one, never to a cold one.
        guard leaderReport?.command?.waiting != .warming, !unable.isEmpty,
            unable.count == successors.count
                || standbys.contains(.warming) && !standbys.contains(.ready)
        else { return [] }
        let ids = unable.map(\.id)
        let commands = unable.compactMap(\.command)
        guard !commands.isEmpty else { return [Finding(.commandMissing, ids)] }
        let warming = commands.filter { $0.waiting == .warming }
        guard !warming.isEmpty else {
            // In the order of the peers, and each reason once.
            var reasons: [String] = []
            for reason in commands.compactMap(\.obstacleToStart) where !reasons.contains(reason) {
                reasons.append(reason)
            }
            return [Finding(.noSuccessor, ids, detail: reasons.joined(separator: "; "))]
        }
        return [
            Finding(warming.contains { $0.reason == nil } ? .standbysWarming : .standbysFail, ids)
        ]
    }

    /// Why the others could not elect a leader, or take the service over at once, after a drain.
    package func obstacle(toDraining ids: [NodeID]) -> Finding? {
        cutPath(afterLossOf: ids) ?? obstacle(toHandingOverFrom: ids)
    }

    /// Why no other peer could take the service over at once, if one of these peers leads.
    package func obstacle(toHandingOverFrom ids: [NodeID]) -> Finding? {
        guard let leader = leaderReport, ids.contains(leader.id) else { return nil }
        let drained = changingReports { if ids.contains($0.id) { $0.isDrained = true } }
        let spares = drained.successors
        if !spares.isEmpty, spares.allSatisfy(\.failsCheck) {
            return Finding(.checkFails, spares.map(\.id))
        }
        if !spares.isEmpty, spares.allSatisfy(\.isSlow) {
            return Finding(.stateMachineWarming, spares.map(\.id))
        }
        let stuck = spares.filter { $0.command?.failing == .stuck }
        if !stuck.isEmpty, spares.allSatisfy({ stuck.contains($0) || $0.command?.isUnable == true })
        {
            return Finding(.stillStopping, stuck.map(\.id))
        }
        // A drained leader hands over to a follower that lags as soon as it has caught up.
        return drained.withoutSuccessor.first
            ?? drained.changingReports { $0.catchUp = nil }.withoutSuccessor.first
    }
}

extension StateReport {
    /// Version 0.3.0 marks no reply as shortened, but sheds its version before its command.
    var lacksCommand: Bool { !isShortened && command == nil && version != nil }

    fileprivate var failsCheck: Bool { command?.failing == .check }

    var isSlow: Bool { stateMachine == .warming || stateMachine == .blocked }

    var isUnfit: Bool { command?.isUnfit == true }
}

extension CommandReport {
    /// How long a follower whose command has failed counts as no successor.
    package static let distrust = Duration.seconds(10)

    /// `warming` or `ready`; `nil` after the answer, and without `--standby`.
    package var waiting: Standby? { standby == .answered ? nil : standby }

    /// Why a follower's command or standby does not start, such as a process that cannot be ended.
    fileprivate var obstacleToStart: String? {
        state == .cannotStart ? reason ?? "unknown reason" : state == .idle ? reason : nil
    }

    var hasFailed: Bool {
        state == .backingOff && (failedCheck || exits > 0 && lastStatus != 0)
    }

    fileprivate var isUnable: Bool {
        waiting == .warming || state == .cannotStart || failing == .check
            || hasFailed && since < Self.distrust
    }
}
