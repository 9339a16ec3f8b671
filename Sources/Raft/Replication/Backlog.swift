/// Measures how long a follower's disk takes to get the entries of its leader's log.
///
/// A busy cluster always has entries under way, so their number does not tell a healthy follower
/// from one whose disk is full. Their age does.
struct Backlog: Hashable, Sendable {
    /// The end of the leader's log at `since`; the follower has not saved that entry yet.
    private var mark: LogIndex
    private var since: Instant

    /// How long the follower took to reach the previous mark.
    private var previousLag = Duration.zero

    /// The last entry on the follower's disk, and when that last grew; `nil` if it has not.
    private var match: LogIndex
    private(set) var grown: Instant?

    /// Whether the follower has had the whole log or reached a mark, so that its lag has a meaning.
    private(set) var isMeasured: Bool

    init(from match: LogIndex, to last: LogIndex, at now: Instant) {
        self.match = match
        mark = last
        since = now
        isMeasured = match > .zero
    }

    /// Notes how far the follower's disk and the leader's log are.
    mutating func note(_ match: LogIndex, of last: LogIndex, at now: Instant) {
        if match > self.match { grown = now }
        self.match = match
        if match >= mark { (mark, since, previousLag, isMeasured) = (last, now, now - since, true) }
    }

    /// How far the follower's disk is behind, in time.
    func lag(at now: Instant) -> Duration { max(previousLag, now - since) }
}

extension Progress {
    /// Notes where the leader's log ends; a follower that lags is no longer steady.
    mutating func noteBacklog(upTo last: LogIndex, at now: Instant, _ timing: Timing) {
        if !keepsUp(at: now, timing) { steadySince = nil }
        guard match < last else { return backlog = nil }
        backlog = backlog ?? Backlog(from: match, to: last, at: now)
        backlog?.note(match, of: last, at: now)
    }

    /// Whether the follower saves entries quickly enough to get the last ones during a transfer.
    ///
    /// It may take a round trip and half of the transfer's time.
    func keepsUp(at now: Instant, _ timing: Timing) -> Bool {
        guard let lag = backlog?.lag(at: now) else { return true }
        if case .snapshot = flow { return false }
        let limit = timing.transferLimit
        return lag < limit && (lag - (roundTrip ?? .zero)).microseconds * 2 < limit.microseconds
    }
}
