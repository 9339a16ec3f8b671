internal import Raft

/// Measures how long systemd has left a request unanswered, and schedules the searches for work
/// during that time.
///
/// systemd answers nothing while it reloads, and never again after it has logged "Freezing
/// execution". Then only the units' control groups can show whether the service is still running.
struct SystemdSilence: Hashable, Sendable {
    /// When the oldest unanswered request was sent.
    ///
    /// A request that is repeated on a new connection keeps this time.
    private var start: Instant?

    /// When to search next, or `nil` if systemd owes no reply.
    private(set) var nextSearch: Instant?

    /// Whether a reply has been missing for at least `searchInterval`.
    private(set) var hasBegun = false

    /// Whether a reply has been missing for at least `timeout`.
    private(set) var hasTimedOut = false

    /// How long systemd may be silent before another machine gets the service.
    static let timeout = Duration.seconds(10)

    /// The time between two searches.
    ///
    /// They begin long before the timeout, because a container's client might come and go
    /// meanwhile, and nothing else would show that its container is still running.
    static let searchInterval = Duration.milliseconds(500)

    /// Returns a silence that another process has already seen time out.
    static func timedOut(at now: Instant) -> SystemdSilence {
        SystemdSilence(start: now, nextSearch: now, hasBegun: true, hasTimedOut: true)
    }

    mutating func recordRequest(at now: Instant) {
        guard start == nil else { return }
        start = now
        nextSearch = now + Self.searchInterval
    }

    mutating func recordReply() { self = SystemdSilence() }

    /// Returns whether a search is due, and schedules the next one if so.
    mutating func beginSearchIfDue(at now: Instant) -> Bool {
        guard let start, let due = nextSearch, now >= due else { return false }
        nextSearch = now + Self.searchInterval
        hasBegun = true
        if now - start >= Self.timeout { hasTimedOut = true }
        return true
    }
}
