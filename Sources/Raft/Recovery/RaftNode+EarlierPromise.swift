/// A promise that a peer may have made before its start, under a longer election timeout.
///
/// A leader's lease may rest on it. Leaders of the present timing would not wait long enough for
/// that lease, so the peer neither votes nor stands until the promise ends (see <doc:Safety>).
struct EarlierPromise: Hashable, Sendable {
    /// When the promise has certainly run out.
    let end: Instant

    /// The question to the others if the span is only assumed; `nil` if it was saved.
    var inquiry: RestartInquiry?

    var deadline: Instant { end.orEarlier(inquiry?.requests.next) }
}

extension RaftNode {
    /// Keeps the promises of earlier incarnations, whose span is on the disk; `nil` if none is.
    ///
    /// Call this at the start. Afterwards, hand in no message of a peer with another timing.
    ///
    /// A peer without voting rights assumes nothing: it gets them only in a new cluster, or when all
    /// others have answered.
    package mutating func keepEarlierPromises(of saved: Duration?, at now: Instant) {
        let span = saved ?? Timing.longestPromise
        guard span > timing.electionTimeout.lowerBound else { return }
        guard saved == nil else { return earlierPromise = EarlierPromise(end: now + span) }
        guard durable.votingRights != nil, !others.isEmpty else { return }
        // Every start begins with a round of probes, and their replies count here too.
        var requests = RequestSchedule(at: now)
        requests.pause = RequestSchedule.startPause
        requests.noteSent(at: now, longestPause: timing.heartbeatInterval)
        earlierPromise = EarlierPromise(
            end: now + span, inquiry: RestartInquiry(requests: requests, missing: others))
    }

    /// Whether this peer neither votes nor stands, because it may have had a longer timeout.
    package var keepsEarlierPromise: Bool { abstains(because: .earlierPromise) }

    /// Whether this peer knows that it had a longer timeout, and that a lease may rest on that.
    ///
    /// It then answers no probe, because a peer without a saved span would take the answer for a
    /// sign that no such lease is left.
    var knowsEarlierPromise: Bool { earlierPromise != nil && earlierPromise?.inquiry == nil }

    /// Ends the promise when it has run out, and until then repeats the question to the others.
    mutating func watchEarlierPromise(_ step: inout Step) {
        guard let promise = earlierPromise else { return }
        guard step.now < promise.end else { return endEarlierPromise(&step) }
        guard let inquiry = promise.inquiry, step.now >= inquiry.requests.next else { return }
        earlierPromise?.inquiry?.requests.noteSent(
            at: step.now, longestPause: timing.heartbeatInterval)
        for peer in inquiry.missing { probe(peer, &step) }
    }

    /// Ends an assumed promise when all others have answered a probe of this incarnation.
    ///
    /// They all run with this peer's timing, so no leader with a longer lease is left.
    mutating func noteSameTiming(of peer: NodeID, _ step: inout Step) {
        guard let inquiry = earlierPromise?.inquiry, let asked = step.asked,
            asked >= inquiry.requests.started
        else { return }
        earlierPromise?.inquiry?.missing.removeAll { $0 == peer }
        if inquiry.missing == [peer] { endEarlierPromise(&step) }
    }

    /// Ends an assumed promise, because a leader has this peer's timing.
    ///
    /// A majority elected that leader, and each of its voters kept its own earlier promises.
    mutating func noteLeaderOfSameTiming() { if !knowsEarlierPromise { earlierPromise = nil } }

    /// Votes again, and stands in its turn if there is no leader.
    private mutating func endEarlierPromise(_ step: inout Step) {
        earlierPromise = nil
        guard !isLeaderAlive(at: step.now), role.follower?.timer.turn == nil else { return }
        let turn = turn(after: nil, &step)
        role.follower?.timer.turn = turn
    }
}
