package import Raft

/// What a client has measured of its link to the leader, and how many datagrams it may send there.
///
/// The leader's heartbeats may share a queue with the client's datagrams, so that queue has to stay
/// short. Within one request and its response, a `CongestionWindow` sees to that. The next request
/// cannot simply keep that window, because it would send all of it in one burst.
///
/// Suppose that a link takes 5 ms for each datagram, and has a round trip of 80 ms. A window of 20
/// datagrams then queues only 4 of them, but a burst of 20 delays a heartbeat by 100 ms. So a
/// request begins with as many datagrams as the link has lately passed within the tolerated delay.
package struct ClientLink: Sendable {
    /// The datagrams that were in flight when another one was sent, including that one.
    struct Backlog {
        var count = 0
        var oldestSendTime = Instant.zero
    }

    /// What is known about the copy of a datagram that a reply answers.
    enum Copy {
        /// The datagram was sent only once.
        case only
        /// A later datagram was answered first, so the first copy or its reply was lost.
        case retry
        /// The first copy was either lost or late.
        case unknown
    }

    /// The first burst on an unknown link, which the client shares with the followers.
    private static let smallestBurst = 4

    /// The maximum number of datagrams in flight, which is two thirds of what fits into a socket's
    /// default buffer.
    private static let maximumInFlight = 64

    /// For how many deliveries the client stays cautious after a loss.
    ///
    /// A link with a very short queue drops datagrams, including heartbeats, before it delays them
    /// much. A cautious client therefore tolerates less delay, and half as many datagrams in
    /// flight.
    private static let cautiousDeliveries = 512

    /// The longest queueing delay that a burst may cause with any timing, in microseconds.
    ///
    /// A datagram that waited any longer would be sent again, which wastes a narrow link.
    private static let longestQueue: Int64 = 50_000

    /// The upper limit for the round-trip time that is added to each retry interval.
    ///
    /// Without it, one slow reply could postpone the next retry until after the client has given
    /// up.
    private static let longestRoundTrip = Duration.milliseconds(200)

    private var clusterTiming: Timing
    private var window = CongestionWindow(initialSize: smallestBurst)
    private var isWindowFull = false

    /// The number of datagrams with which the current request began.
    private var burst = smallestBurst

    /// The largest burst that the replies to the current request justify, or `nil` before the
    /// first.
    private var justifiedBurst: Int?

    /// The shortest round trip of the current request, or `nil` before the first reply.
    ///
    /// Each request measures it again. Otherwise, a route that has become longer would look like a
    /// queue for the rest of an import.
    private var baseRoundTrip: Duration?

    private var latestRoundTrip = Duration.zero
    private var deliveredSinceLoss = cautiousDeliveries

    /// Whether a queue has ever delayed a reply, after which the window grows only slowly.
    ///
    /// A traffic shaper hides its queue while it has credit. A window that doubled again each time
    /// would overshoot by so much that the leader loses its lease.
    private var hasSeenQueue = false

    /// Creates an unknown link to a cluster with this timing.
    package init(_ timing: Timing = Timing()) { clusterTiming = timing }

    /// Switches to a timing that tolerates more delay, so that an earlier queue may have been jitter.
    mutating func relax(to timing: Timing) {
        clusterTiming = timing
        hasSeenQueue = false
    }

    /// The link after a pause or a change of the leader, when its speed is no longer known.
    ///
    /// The client stays cautious, because its own datagrams may have caused that change.
    var withoutMeasurements: ClientLink {
        var link = ClientLink(clusterTiming)
        link.deliveredSinceLoss = deliveredSinceLoss
        link.hasSeenQueue = hasSeenQueue
        return link
    }

    /// How long to allow for a reply, in addition to the retry interval.
    var expectedRoundTrip: Duration { min(latestRoundTrip, Self.longestRoundTrip) }

    private var isCautious: Bool { deliveredSinceLoss < Self.cautiousDeliveries }

    /// The number of datagrams in flight that even a larger window must not exceed.
    ///
    /// The window learns of a queue only one round trip later, and may have doubled by then. So the
    /// client sends no more than the link passes in a round trip plus the tolerated delay. Losses
    /// make a link look slower than it is, so after a loss, this needs the evidence of a queue.
    private var inFlightLimit: Int {
        let maximum = Self.maximumInFlight / (isCautious ? 2 : 1)
        if isCautious, !hasSeenQueue { return maximum }
        guard let justifiedBurst, let base = baseRoundTrip?.microseconds else { return maximum }
        let queued = max(justifiedBurst, burst)
        return min(maximum, queued + Int(Int64(queued) * base / toleratedDelay))
    }

    /// The queueing delay that the client may cause, in microseconds.
    private var toleratedDelay: Int64 {
        let base = baseRoundTrip?.microseconds ?? 0
        return min(CongestionWindow.toleratedQueueDelay(beyond: base, timing), Self.longestQueue)
    }

    /// The delay above which a reply has met a queue, and not just a busy processor or jitter.
    private var shortestQueue: Duration {
        .microseconds(max(20_000, CongestionWindow.toleratedJitter(timing)))
    }

    /// The timing from which the tolerated delay follows.
    ///
    /// A part of the lease is reserved for stopping the service.
    private var timing: Timing {
        var timing = clusterTiming
        timing.leaseNotice = .milliseconds(isCautious ? 100 : 50)
        return timing
    }

    /// Returns whether nothing has been sent for so long that the measurements may be out of date.
    func isStale(at now: Instant) -> Bool { window.hasStaleMeasurements(at: now) }

    /// Replaces the window of the last request with the first burst of the next one.
    ///
    /// The burst at most halves, because a stall of either machine looks like a slow link. But if
    /// the window has had to shrink further, the burst follows it.
    mutating func beginRequest() {
        if let justifiedBurst {
            let wanted = min(max(justifiedBurst, burst / 2), Self.maximumInFlight)
            burst = max(min(wanted, window.wholeSize), Self.smallestBurst)
        }
        justifiedBurst = nil
        latestRoundTrip = baseRoundTrip ?? latestRoundTrip
        baseRoundTrip = nil
        window = CongestionWindow(initialSize: min(burst, inFlightLimit))
    }

    /// Returns whether another datagram may be sent now.
    mutating func hasRoom(inFlight: Int, at now: Instant) -> Bool {
        isWindowFull = !window.hasRoom(inFlight: inFlight, at: now)
        return !isWindowFull && inFlight < inFlightLimit
    }

    /// Records that a datagram was sent for the first time.
    mutating func recordSend(inFlight: Int, at now: Instant) {
        window.recordSend(inFlight: inFlight, at: now)
    }

    /// Records the reply to a datagram that was first sent `roundTrip` ago, behind `backlog`.
    ///
    /// A loss shrinks the window like a queue, but it must not delay the next retries.
    mutating func recordReply(
        to copy: Copy, after roundTrip: Duration, behind backlog: Backlog, at now: Instant
    ) {
        let base = min(roundTrip, baseRoundTrip ?? roundTrip)
        baseRoundTrip = base
        if copy != .retry { latestRoundTrip = roundTrip }
        deliveredSinceLoss += 1
        justifyBurst(passing: backlog.count, in: now - backlog.oldestSendTime - base)
        window.recordRoundTrip(roundTrip)
        if copy == .only, roundTrip - base > shortestQueue { hasSeenQueue = true }
        // Replies are often read together. Each of them lets a full window grow, and not only the
        // first.
        window.recordDelivery(
            1, of: isWindowFull ? inFlightLimit : backlog.count,
            mayDouble: !hasSeenQueue && window.wholeSize < Self.maximumInFlight / 2, timing)
    }

    /// Records the reply to a datagram whose last retry was sent `elapsed` ago.
    ///
    /// If that is less than a round trip, the reply belongs to an earlier copy, which was only
    /// late.
    mutating func recordReplyToRetry(after elapsed: Duration) {
        if let baseRoundTrip, elapsed >= baseRoundTrip { deliveredSinceLoss = 0 }
    }

    /// Concludes how large a burst may be from the time in which the link has passed some
    /// datagrams.
    ///
    /// The burst is at most twice as large as what was tried, because a traffic shaper lets some
    /// datagrams through at once, and delays only the rest.
    private mutating func justifyBurst(passing count: Int, in time: Duration) {
        // The base round trip already includes the time for the first datagram.
        let fitting = Int(Int64(count - 1) * toleratedDelay / max(1, time.microseconds))
        justifiedBurst = max(justifiedBurst ?? 0, min(fitting, count * 2))
    }
}
