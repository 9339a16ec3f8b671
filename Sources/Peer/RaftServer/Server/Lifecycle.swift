internal import Raft
internal import RaftGuard

/// The plans of a server: to run on, to hand over, or to stop.
enum Lifecycle: Hashable, Sendable {
    case running
    /// The server hands over to this peer as soon as its command has ended.
    case transferring(to: NodeID?)
    /// The server hands over to a better leader, which by then may be another one or none.
    case givingWay(to: NodeID)
    /// The server hands over as soon as its command has ended, and then does not lead for a while.
    case resigning
    /// The server stops with this exit status.
    case stopping(Stage, status: Int32)

    /// What a stopping server waits for.
    enum Stage: Hashable {
        /// The command ends first, while this peer still leads.
        case command
        case successor
        /// The last change of leader is being reported, and a failed clean-up gets its last attempt.
        case hook
        /// The server has stopped, but its last actions may still wait for the disk.
        case nothing
    }
}

extension RaftServer {
    package var isLeaving: Bool { if case .stopping = lifecycle { true } else { false } }

    /// Whether the server waits only for the hook, which the next signal to stop ends, too.
    package var isFinishing: Bool {
        if case .stopping(let stage, _) = lifecycle {
            [.hook, .nothing].contains(stage)
        } else {
            false
        }
    }

    /// Whether the command cannot be ended, so that nobody waits for it any longer.
    package var hasStuckCommand: Bool { command?.isStuck == true }

    /// How long a peer does not stand for election after a resignation.
    static let resignation = Duration.seconds(10)

    /// How long a stopping peer does not stand for election: it stops long before that.
    private static let longestShutdown = Duration.seconds(86_400)

    mutating func start(_ startup: Startup, _ turn: inout Turn) {
        turn.note(startup.repairs.map { .repaired($0) })
        turn.note(.listening(startup, settings, saved: node.durable))
        turn.note(settings.logDamage.map { .logDamaged($0) })
        turn.note(startup.warnings.map { .misconfigured($0) })
        turn.note(node.membership.evenNumberAdvice.map { .evenNumber($0) })
        if let command = settings.command, let problem = startup.commandProblem {
            turn.note(.commandMissing(command.name, problem))
        }
        if let problem = startup.cleanupProblem {
            if command == nil { turn.note(.cleanupFailed(problem)) }
            command?.failCleanup(problem, &turn)
        }
        turn.note(trust.announcement)
        if node.isDoubtingMembers, let doubt = settings.memory.doubt(about: node.membership) {
            turn.note(.otherMembers(settings.memory.members, node, doubt))
        }
        if node.keepsEarlierPromise { turn.note(.earlierPromise(settings.promiseSpan)) }
        requestMemory(&turn)
        if settings.isDrained {
            step(.willingness(false), &turn)
            turn.note(.drained)
        }
        turn.output.actions.notifications += [.ready, .status("no leader is known yet")]
    }

    mutating func take(_ signal: ServerSignal, _ turn: inout Turn) {
        turn.note(.signalReceived(signal, hasKeys: trust.hasKeys))
        switch signal {
        case .terminate, .interrupt: hasten(&turn)
        case .hangUp: turn.output.actions.readsFiles = true
        case .user1, .user2: break
        }
    }

    /// Begins an orderly end; a second signal kills the command, and one more ends the hook.
    private mutating func hasten(_ turn: inout Turn) {
        switch lifecycle {
        case .running, .transferring, .givingWay, .resigning: leave(status: 0, &turn)
        case .stopping(.command, _): command?.stop(by: turn.now, &turn)
        case .stopping(.hook, _):
            notifier.giveUp(at: turn.now)
            command?.departure = .hurried
        case .stopping(.successor, _), .stopping(.nothing, _): break
        }
    }

    /// Begins to stop: the command ends first, while this peer still leads.
    mutating func leave(status: Int32, _ turn: inout Turn) {
        lifecycle = .stopping(.command, status: status)
        turn.output.actions.notifications.append(.stopping)
        step(.electionCooldown(for: Self.longestShutdown), &turn)
        command?.departure = .orderly
        command?.stop(&turn)
    }

    /// Plans to hand over to a better leader, if there is one, as soon as the command has ended.
    ///
    /// If nothing can end the command, this leader hands over to anybody who wants to lead.
    mutating func planHandOver(_ turn: inout Turn) {
        guard lifecycle == .running else { return }
        guard !hasStuckCommand else {
            if canHandOver(at: turn.now) { resign(&turn) }
            return
        }
        if command?.socketProblem != nil, canHandOver(at: turn.now),
            let resignation = command?.resignWithoutSocket(&turn)
        {
            return accept(resignation, &turn)
        }
        guard let succession = preferredSuccession(at: turn.now) else { return }
        turn.note(.givesWay(succession))
        lifecycle = .givingWay(to: succession.successor)
        command?.stop(&turn)
    }

    private func preferredSuccession(at now: Instant) -> Succession? {
        node.preferredSuccession(at: now, isPreempting: settings.isPreempting)
    }

    func canHandOver(at now: Instant) -> Bool { node.transferRefusal(to: nil, at: now) == nil }

    /// Advances the shutdown or transfer as far as it can go.
    mutating func advanceLifecycle(_ turn: inout Turn) {
        guard command?.isAwaited != true else { return }
        switch lifecycle {
        case .running: break
        case .transferring(let target):
            lifecycle = .running
            step(.transferRequested(to: target), &turn)
        case .givingWay:
            lifecycle = .running
            guard let successor = preferredSuccession(at: turn.now)?.successor else { return }
            step(.transferRequested(to: successor), &turn)
        case .resigning:
            lifecycle = .running
            resign(&turn)
        case .stopping(.command, let status):
            lifecycle = .stopping(beginTransfer(&turn) ? .successor : .hook, status: status)
            advanceLifecycle(&turn)
        case .stopping(.successor, let status):
            guard !node.isLeader else { return }
            lifecycle = .stopping(.hook, status: status)
            advanceLifecycle(&turn)
        case .stopping(.hook, let status):
            // While the hook was running, a peer may have appeared that can take over.
            if canHandOver(at: turn.now) { step(.transferRequested(to: nil), &turn) }
            if let action = notifier.advance(at: turn.now) {
                turn.output.actions.hook.append(action)
            }
            guard notifier.isDone, command?.delaysExit != true else { return }
            turn.note(.stopped)
            lifecycle = .stopping(.nothing, status: status)
            turn.output.actions.exitStatus = status
        case .stopping(.nothing, let status): turn.output.actions.exitStatus = status
        }
    }

    /// Begins to hand over before the exit; false if this peer does not lead, or if no other can.
    private mutating func beginTransfer(_ turn: inout Turn) -> Bool {
        guard node.isLeader else { return false }
        switch node.transferRefusal(to: nil, at: turn.now) {
        case .noLiveFollower, .unwilling:
            notify(of: nil, because: "stopped", at: turn.now)
            return false
        case nil, .notLeader, .underWay:
            step(.transferRequested(to: nil), &turn)
            return true
        }
    }

    /// Hands over, and does not lead for a while, unless no other peer wants to lead.
    private mutating func resign(_ turn: inout Turn) {
        if canHandOver(at: turn.now) { step(.electionCooldown(for: Self.resignation), &turn) }
        step(.transferRequested(to: nil), &turn)
    }

    mutating func accept(_ consequence: CommandHistory.Consequence?, _ turn: inout Turn) {
        guard lifecycle == .running else { return }
        switch consequence {
        case nil, .restart: break
        case .resign(let span):
            lifecycle = .resigning
            unpreferredUntil = turn.now + span
        case .exit(let status): leave(status: status, &turn)
        }
    }

    /// Notifies the command for changes of leader of the new leader; `nil` if there is none.
    mutating func notify(of leader: NodeID?, because reason: String, at now: Instant) {
        guard settings.hasHook else { return }
        notifier.add(
            ChangeNotice(
                term: node.durable.term, leader: leader,
                address: leader.flatMap { settings.address(of: $0) }, reason: reason))
    }
}
