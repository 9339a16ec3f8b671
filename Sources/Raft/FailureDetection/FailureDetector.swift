/// How a follower judges its leader's health, from a late heartbeat to a suspicion.
///
/// A leader that hears nobody goes through the same states, and may conclude that it is deaf. A
/// suspicion is a hint, not a proof: nothing changes until a majority shares it (see
/// <doc:Algorithm>).
enum FailureDetector: Hashable, Sendable {
    /// There is no leader to watch, or probing is turned off.
    case off
    /// The leader is trusted until its next heartbeat is late.
    case trusting(until: Instant)
    /// This many probes were sent without a reply; the next one is due at `next`.
    case probing(sent: Int, next: Instant)
    /// The leader's host refused a datagram, and the leader has time to contradict that.
    ///
    /// This peer votes from `votesFrom` on, and stands for election from `standsFrom` on.
    case refused(votesFrom: Instant, standsFrom: Instant)
    case suspecting(ElectionCause)

    var deadline: Instant? {
        switch self {
        case .off, .suspecting: nil
        case .trusting(let until): until
        case .probing(_, let next): next
        case .refused(_, let standsFrom): standsFrom
        }
    }

    var suspicion: ElectionCause? {
        switch self {
        case .off, .trusting, .probing: nil
        case .refused: .refused
        case .suspecting(let cause): cause
        }
    }

    /// Whether the leader is suspected and had time to contradict that, so this peer may vote.
    func isCertain(at now: Instant) -> Bool {
        switch self {
        case .off, .trusting, .probing: false
        case .refused(let votesFrom, _): now >= votesFrom
        case .suspecting: true
        }
    }

    /// Whether the leader may still contradict a refusal, so this peer does not stand for election.
    func awaitsContradiction(at now: Instant) -> Bool {
        if case .refused(_, let standsFrom) = self { now < standsFrom } else { false }
    }

    /// This many probes in a row without a reply make a suspicion.
    static let probes = 4

    /// The shortest pause between two probes of a leader.
    static let pause = Duration.milliseconds(20)

    /// The delay that a follower tolerates without jitter: longer than the leader's own drift.
    static let patience = Duration.milliseconds(8)

    /// The tolerance on top of the longest delay that was seen recently.
    static let margin = Duration.milliseconds(4)

    /// The most jitter that a follower allows for: a probe costs little.
    static let greatestJitter = Duration.milliseconds(50)

    /// How long a leader may contradict a refusal if its round trip is not known yet.
    static let unmeasured = Duration.milliseconds(100)
}

extension Follower {
    /// How late a heartbeat may be before the follower probes the leader.
    var allowance: Duration { max(FailureDetector.patience, jitter + FailureDetector.margin) }

    /// How long to wait for the reply to a probe: both ways may be as slow as any recent heartbeat.
    var probePause: Duration { max(FailureDetector.pause, FailureDetector.patience + jitter * 2) }

    /// How long to wait after the last probe, so that the probe before it had a full round trip.
    var lastProbePause: Duration { max(probePause, patientRoundTrip - probePause) }

    /// The state after the leader's host refused a datagram, which is easy to forge.
    ///
    /// If a majority believed it at once, it would replace a good leader that is farther away than
    /// the followers are from each other. So the leader has time to contradict it.
    ///
    /// One answer may be slower than the measured round trips, by as much as heartbeats were late.
    /// A candidate also waits for that delay, but no longer than one round trip: on a local network,
    /// a busy machine makes heartbeats late, not the distance.
    func refusal(at now: Instant) -> FailureDetector {
        guard let roundTrip else {
            let end = now + FailureDetector.unmeasured
            return .refused(votesFrom: end, standsFrom: end)
        }
        let end = now + patientRoundTrip + .milliseconds(1)
        return .refused(votesFrom: end, standsFrom: end + min(jitter, roundTrip))
    }

    private var patientRoundTrip: Duration { (roundTrip ?? .zero) * 9 / 8 }

    /// The peer that is not expected to vote: the suspected leader, or one of an earlier term.
    var suspect: NodeID? { failureDetector.suspicion == nil ? lost.suspected : leader }

    /// Notes a sign of life of the leader.
    mutating func hear(at now: Instant, _ timing: Timing) {
        if let lastContact { learnJitter(from: now - lastContact, timing.heartbeatPeriod) }
        lastContact = now
        inquiry = nil
        isNeeded = false
        failureDetector = timing.isProbing ? .trusting(until: dueAt(timing, after: now)) : .off
    }

    func dueAt(_ timing: Timing, after lastContact: Instant) -> Instant {
        lastContact + timing.heartbeatPeriod + allowance
    }

    /// Keeps the longest delay, which fades by a sixteenth with every heartbeat.
    private mutating func learnJitter(from gap: Duration, _ period: Duration) {
        // This runs for each request, and to divide a duration is slow.
        let faded = jitter - Duration(attoseconds: jitter.attoseconds >> 4)
        let lateness = gap - period
        // A heartbeat that is later than that was lost.
        let isLate = lateness + lateness < period
        jitter = isLate ? max(faded, min(lateness, FailureDetector.greatestJitter)) : faded
    }
}
