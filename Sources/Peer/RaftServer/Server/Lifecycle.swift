package import Raft
internal import RaftWire

/// The state of the work that runs under a peer's lease, such as a command.
package enum Work: Hashable, Sendable {
    case ended
    /// The work runs or is ending; a hand-over waits for it.
    case running
    /// Nothing can end the work. A hand-over does not wait, and the next leader waits as after a
    /// death.
    case stuck
}

/// The plans of a peer: to run on, to hand over, or to stop.
enum Lifecycle: Hashable, Sendable {
    case running
    /// The peer hands over to this peer as soon as its work has ended.
    case transferring(to: NodeID?)
    /// The peer hands over to a better leader, which by then may be another one or none.
    case givingWay(to: NodeID)
    /// The peer hands over to a fitter one, if there is any, as soon as its work has ended.
    case resigning
    case stopping(Stage)

    /// What a stopping peer waits for.
    enum Stage: Hashable {
        /// The work ends first, while this peer still leads.
        case work
        case successor
        case nothing
    }

    /// How long a stopping peer does not stand for election: it stops long before that.
    static let longestShutdown = Duration.seconds(86_400)
}

extension RaftServer {
    /// Whether work may run under the lease; if not, the owner ends the work.
    package var wantsWork: Bool { lifecycle == .running }

    package var isStopping: Bool { if case .stopping = lifecycle { true } else { false } }

    /// Whether the peer may stop: it does not lead, or no other peer can take over.
    package var hasLeft: Bool { lifecycle == .stopping(.nothing) }

    mutating func start(_ startup: Startup, _ turn: inout Turn) {
        turn.note(startup.repairs.map { .repaired($0) })
        turn.note(.listening(startup, settings, saved: node.durable))
        turn.note(settings.logDamage.map { .logDamaged($0) })
        turn.note(startup.warnings.map { .misconfigured($0) })
        turn.note(node.membership.evenNumberAdvice.map { .evenNumber($0) })
        turn.note(trust.announcement)
        turn.note(.removal(of: node))
        if node.abstains(because: .outdatedFile),
            let doubt = settings.memory.doubt(about: node.membership)
        {
            turn.note(.otherMembers(settings.memory.members, node, doubt))
        }
        if node.abstains(because: .earlierPromise) {
            turn.note(.earlierPromise(settings.promiseSpan))
        }
        if node.hasRecord { reportStorage(&turn) }
        requestMemory(&turn)
        if members.mayBeOutgrown(node, at: turn.now) {
            for peer in node.learners { probe(peer, &turn) }
        }
        if isPaused { turn.note(.paused) }
        if settings.isDrained {
            step(.willingness(false), &turn)
            turn.note(.drained)
        }
    }

    /// Begins to stop: the work ends first, while this peer still leads.
    package mutating func leave(_ turn: inout Turn) {
        lifecycle = .stopping(.work)
        step(.electionCooldown(for: Lifecycle.longestShutdown), &turn)
    }

    /// Plans to hand over, because the work has failed; ``fitness`` must say so.
    package mutating func resign() { lifecycle = .resigning }

    /// Plans to hand over to a better leader, if there is one, as soon as the work has ended.
    mutating func planHandOver(_ turn: inout Turn) {
        guard lifecycle == .running else { return }
        guard let succession = preferredSuccession(at: turn.now) else {
            return handOverToFitter(&turn)
        }
        turn.note(.givesWay(succession, at: node))
        lifecycle = .givingWay(to: succession.successor)
    }

    private func preferredSuccession(at now: Instant) -> Succession? {
        // As an argument, this would copy the node in every turn.
        let isPreempting = settings.isPreempting && !isPaused && !reloads.isServiceOutdated
        return node.preferredSuccession(at: now, isPreempting: isPreempting)
    }

    package func canHandOver(at now: Instant) -> Bool {
        node.transferRefusal(to: nil, at: now) == nil
    }

    /// Advances the shutdown or transfer as far as it can go.
    mutating func advanceLifecycle(_ turn: inout Turn) {
        guard work != .running else { return }
        switch lifecycle {
        case .running: break
        case .transferring(let target):
            lifecycle = .running
            step(.transferRequested(to: target), &turn)
        case .givingWay:
            lifecycle = .running
            // The work's last writes may make every follower lag. If the work started again for
            // that reason, the followers would catch up, and it would be stopped over and over.
            let fallback = node.mustHandOver ? node.successors(at: turn.now).first : nil
            let successor = preferredSuccession(at: turn.now)?.successor ?? fallback
            if let successor { step(.transferRequested(to: successor), &turn) }
        case .resigning: resign(&turn)
        case .stopping(.work):
            lifecycle = .stopping(beginTransfer(&turn) ? .successor : .nothing)
            advanceLifecycle(&turn)
        case .stopping(.successor): if !node.isLeader { lifecycle = .stopping(.nothing) }
        case .stopping(.nothing):
            // While the owner finishes, a peer may appear that can take over.
            if canHandOver(at: turn.now) { step(.transferRequested(to: nil), &turn) }
        }
    }

    /// Begins to hand over before the exit; false if this peer does not lead, or if no other can.
    private mutating func beginTransfer(_ turn: inout Turn) -> Bool {
        guard node.isLeader else { return false }
        switch node.transferRefusal(to: nil, at: turn.now) {
        case .noLiveFollower, .unwilling: return false
        case nil, .notLeader, .underWay:
            step(.transferRequested(to: nil), &turn)
            return true
        }
    }

    /// Hands over to the fittest peer; this peer's failure is the newest, so failing peers take turns.
    private mutating func resign(_ turn: inout Turn) {
        let successor = node.fittestSuccessor(at: turn.now) { $1.rank < fitness.rank }
        guard successor != nil || !node.awaitsFirstReplies(at: turn.now) else { return }
        lifecycle = .running
        // If no follower could take over, the node logs why.
        guard successor != nil || !canHandOver(at: turn.now) else { return }
        step(.transferRequested(to: successor), &turn)
    }
}
