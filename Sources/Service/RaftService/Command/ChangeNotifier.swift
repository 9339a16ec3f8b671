internal import Raft
package import RaftServer

extension ChangeNotice {
    /// The environment of the hook.
    package var variables: [(name: String, value: String)] {
        [
            ("RAFT_TERM", "\(term)"), ("RAFT_LEADER", leader.map { "\($0)" } ?? ""),
            ("RAFT_LEADER_ADDRESS", address ?? ""), ("RAFT_REASON", reason),
        ]
    }
}

/// Runs the command for changes of leader (the hook), one at a time.
///
/// If several changes come while a hook runs, the first and the newest are reported, in that order.
/// The newest is the one that is still true, so it is never lost. A hook that takes too long is
/// killed. It never delays the peer, even if the kernel cannot end it.
struct ChangeNotifier: Hashable, Sendable {
    /// How long a hook may take, and how long to wait for its end after it was killed.
    static let limit = Duration.seconds(10)
    private static let patience = Duration.seconds(1)

    private var phase = Phase.idle
    private var waiting: [ChangeNotice] = []
    private var hasGivenUp = false

    private enum Phase: Hashable, Sendable {
        case idle
        case running(killAt: Instant)
        case killed(giveUpAt: Instant)
        /// The hook was killed, but is still there: no other starts, and nobody waits for it.
        case stuck
    }

    /// When to kill the running hook, or to stop waiting for its end.
    var deadline: Instant? {
        switch phase {
        case .running(let instant), .killed(let instant): instant
        case .idle, .stuck: nil
        }
    }

    /// Whether there is nothing left that can be reported.
    var isDone: Bool { phase == .idle && waiting.isEmpty || phase == .stuck }

    mutating func add(_ notice: ChangeNotice) {
        guard !hasGivenUp else { return }
        if waiting.count == 2 { waiting.removeLast() }
        waiting.append(notice)
    }

    /// Ends the running hook at once, and reports nothing from then on.
    mutating func giveUp(at now: Instant) {
        hasGivenUp = true
        waiting = []
        if case .running = phase { phase = .running(killAt: now) }
    }

    mutating func end() { phase = .idle }

    /// Does what is due, and returns the action that this requires, if any.
    mutating func advance(at now: Instant) -> HookAction? {
        switch phase {
        case .idle where !waiting.isEmpty:
            phase = .running(killAt: now + Self.limit)
            return .run(waiting.removeFirst())
        case .running(let killAt) where now >= killAt:
            phase = .killed(giveUpAt: now + Self.patience)
            return .kill
        case .killed(let giveUpAt) where now >= giveUpAt: phase = .stuck
        case .idle, .running, .killed, .stuck: break
        }
        return nil
    }
}

/// An action for the command for changes of leader.
package enum HookAction: Hashable, Sendable {
    /// Run the command, and report its end (``ServiceInput/hookEnded``).
    case run(ChangeNotice)

    /// Kill the running command, with its process group.
    case kill
}
