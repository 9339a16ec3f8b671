internal import Raft
internal import RaftGuard

/// Whether the user's server works on this machine, according to the check of `--check-on all`.
///
/// The reports, the metrics and the history read this value, and no decision does. So it includes
/// the results that must not move the address. Suppose that the operator pauses peer 1 and stops
/// nginx there. Peer 1 stays as fit as it was and keeps the address, but its condition is `failing`.
enum ServerCondition: Hashable, Sendable {
    case unknown
    case passing(since: Instant)
    case failing(since: Instant, inARow: Int, error: String)

    mutating func record(_ result: HealthCheckResult, at now: Instant) {
        switch (self, result.failure) {
        case (.passing, nil): break
        case (_, nil): self = .passing(since: now)
        case (.failing(let since, let count, _), let error?):
            self = .failing(since: since, inARow: count + 1, error: error)
        case (_, let error?): self = .failing(since: now, inARow: 1, error: error)
        }
    }

    /// Forgets a pass, because no check runs that would withdraw it.
    ///
    /// A failure lasts until a check passes.
    mutating func forgetPass() {
        if case .passing = self { self = .unknown }
    }

    var isFailing: Bool { if case .failing = self { true } else { false } }
}
