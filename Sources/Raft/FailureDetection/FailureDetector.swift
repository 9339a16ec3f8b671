/// The states through which a follower passes as it decides that its leader has failed.
///
/// The paper's followers notice a failure only when their election timeout elapses. To be faster, a
/// follower probes its leader as soon as a heartbeat is late, and suspects the leader after four
/// unanswered probes. If the leader's machine refuses the connection, the follower suspects the
/// leader at once. Any sign of life from the leader restores the follower's trust.
///
/// A suspicion is only a hint, and the leader is replaced only if a majority shares it (see
/// <doc:Algorithm>).
///
/// A leader uses the same states to notice that no majority answers it in time.
enum FailureDetector: Hashable, Sendable {
    /// There is no leader to monitor, or probing is turned off.
    case off
    /// The leader is trusted until the given time, at which its next heartbeat counts as late.
    case trusting(until: Instant)
    /// The follower has sent `sent` probes without getting a reply, and the next probe is due at
    /// `next`.
    case probing(sent: Int, next: Instant)
    /// The leader's machine has refused a datagram, and the leader has a grace period in which to
    /// prove that it is alive.
    ///
    /// This peer may vote for another candidate from `votesFrom` onward, and may start an election
    /// itself from `campaignsFrom` onward.
    case connectionRefused(votesFrom: Instant, campaignsFrom: Instant)
    /// The leader is assumed to have failed, for the given reason.
    case suspecting(ElectionCause)

    /// The time at which the detector next has to act, or `nil` if it is not waiting for anything.
    var deadline: Instant? {
        switch self {
        case .off, .suspecting: nil
        case .trusting(let until): until
        case .probing(_, let next): next
        case .connectionRefused(_, let campaignsFrom): campaignsFrom
        }
    }

    /// The reason why the leader is suspected, or `nil` if it is not suspected.
    var suspicion: ElectionCause? {
        switch self {
        case .off, .trusting, .probing: nil
        case .connectionRefused: .refused
        case .suspecting(let cause): cause
        }
    }

    /// Returns whether the leader is suspected and its grace period, if it had one, is over.
    ///
    /// From then on, this peer may vote for another candidate.
    func isSuspicionConfirmed(at now: Instant) -> Bool {
        switch self {
        case .off, .trusting, .probing: false
        case .connectionRefused(let votesFrom, _): now >= votesFrom
        case .suspecting: true
        }
    }

    /// Returns whether the leader still has time to prove that it is alive after a refused
    /// connection.
    ///
    /// This peer does not start an election during that time.
    func isInGracePeriod(at now: Instant) -> Bool {
        if case .connectionRefused(_, let campaignsFrom) = self {
            now < campaignsFrom
        } else {
            false
        }
    }

    /// The number of consecutive unanswered probes after which the leader is suspected.
    static let maxProbes = 4

    /// The shortest interval between two probes of a leader.
    static let minProbeInterval = Duration.milliseconds(20)

    /// How late a heartbeat may be on a network without jitter.
    ///
    /// The tolerance is large enough to cover the drift of the leader's own heartbeat schedule.
    static let minHeartbeatTolerance = Duration.milliseconds(8)

    /// The margin that is added to the measured jitter when a follower decides whether a heartbeat
    /// is late.
    static let jitterMargin = Duration.milliseconds(4)

    /// The most jitter that a follower allows for.
    ///
    /// The limit can be low, because an unnecessary probe costs little.
    static let maxJitter = Duration.milliseconds(50)

    /// How long a leader has to prove that it is alive after a refused connection, if the
    /// round-trip time is not known yet.
    static let defaultGracePeriod = Duration.milliseconds(100)
}

extension Follower {
    /// How late a heartbeat may be before the follower probes the leader.
    var heartbeatTolerance: Duration {
        max(FailureDetector.minHeartbeatTolerance, jitter + FailureDetector.jitterMargin)
    }

    /// How long to wait for the reply to a probe.
    ///
    /// Both the probe and its reply may be delayed as much as any recent heartbeat was.
    var probeInterval: Duration {
        max(FailureDetector.minProbeInterval, FailureDetector.minHeartbeatTolerance + jitter * 2)
    }

    /// How long to wait for a reply after the final probe, before suspecting the leader.
    ///
    /// The wait is long enough for the second-to-last probe to complete a full round trip.
    var lastProbeTimeout: Duration { max(probeInterval, paddedRoundTrip - probeInterval) }

    /// Whether a refused datagram makes this follower suspect its leader.
    ///
    /// After a false alarm, it does so only if the leader is silent too. Suppose that the election
    /// timeout is 3 s, and that peer 2 has once received a forged refusal for leader 1. Peer 2 then
    /// ignores refusals until it has sent four probes without an answer, about 170 ms after the
    /// last heartbeat. So a real crash is noticed long before the timeout, and further forgeries
    /// can depose peer 1 only if it stalls for that long.
    var believesConnectionRefusal: Bool {
        following?.hasSeenFalseRefusal == false
            || failureDetector.probesSent == FailureDetector.maxProbes
    }

    /// Returns the state of the failure detector after the leader's machine has refused a datagram.
    ///
    /// A refusal is easy to forge, so the leader gets a grace period of about one round trip to
    /// prove that it is alive. Without the grace period, followers that are close to each other
    /// could replace a healthy but distant leader before its reply arrives.
    ///
    /// After the grace period, this peer may vote for another candidate. It waits a little longer
    /// before it starts its own election, because jitter may delay the leader's reply. That extra
    /// wait equals the recent heartbeat jitter, but is at most one round trip. The limit matters on
    /// a local network, where jitter comes from busy machines and not from distance.
    func detectorAfterConnectionRefused(at now: Instant) -> FailureDetector {
        guard let roundTrip else {
            let end = now + FailureDetector.defaultGracePeriod
            return .connectionRefused(votesFrom: end, campaignsFrom: end)
        }
        let end = now + paddedRoundTrip + .milliseconds(1)
        return .connectionRefused(votesFrom: end, campaignsFrom: end + min(jitter, roundTrip))
    }

    /// The round-trip time to the leader, plus a margin of one eighth.
    private var paddedRoundTrip: Duration { (roundTrip ?? .zero) * 9 / 8 }

    /// The current or former leader that this follower believes to have failed, or `nil` if there
    /// is none.
    ///
    /// The follower expects no vote from that peer.
    var suspectedLeader: NodeID? {
        failureDetector.suspicion == nil ? formerLeaders.suspected : leader
    }

    /// Records that the leader is alive, and trusts the leader until its next heartbeat is late.
    mutating func recordLeaderContact(at now: Instant, _ timing: Timing) {
        if let lastContact { updateJitter(from: now - lastContact, timing.heartbeatPeriod) }
        lastContact = now
        postRestartProbing = nil
        isNeededAsCandidate = false
        failureDetector =
            timing.isProbing ? .trusting(until: heartbeatDeadline(timing, after: now)) : .off
    }

    /// Decides, at the first probe, how long the leader may stay silent.
    ///
    /// The followers' last heartbeats are up to half a period apart. If each counted from its own,
    /// that difference would decide the election, and not the order of the slots. But they all send
    /// their first probe together, because the first to miss a heartbeat tells the others. So each
    /// counts from the last heartbeat of that follower.
    ///
    /// Suppose that peer 2 last hears the leader at 0 ms, and peer 3 at 51 ms. Both probe at 110 ms,
    /// and count from 0 ms. If a stall delays the probe of peer 3, it counts from 101 ms at the latest.
    mutating func beginSilence(at now: Instant, after lastContact: Instant, _ timing: Timing) {
        let elapsed = timing.heartbeatPeriod + FailureDetector.minHeartbeatTolerance
        endOfToleratedSilence = min(
            now + max(.zero, timing.toleratedSilence - elapsed),
            lastContact + FailureDetector.maxJitter + timing.toleratedSilence)
    }

    /// Returns the time at which the heartbeat that follows `lastContact` counts as late.
    func heartbeatDeadline(_ timing: Timing, after lastContact: Instant) -> Instant {
        lastContact + timing.heartbeatPeriod + heartbeatTolerance
    }

    /// Updates `jitter` from the time between two heartbeats.
    ///
    /// The estimate is the longest recent delay, and decays by one sixteenth with every heartbeat.
    private mutating func updateJitter(from gap: Duration, _ period: Duration) {
        // This runs for every request, so it uses a shift instead of a slow division.
        let faded = jitter - Duration(attoseconds: jitter.attoseconds >> 4)
        let lateness = gap - period
        // A delay of half a period or more means that a heartbeat was lost, which is not jitter.
        let isLate = lateness + lateness < period
        jitter = isLate ? max(faded, min(lateness, FailureDetector.maxJitter)) : faded
    }
}
