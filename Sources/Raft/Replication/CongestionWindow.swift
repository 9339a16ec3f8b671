/// Limits how many datagrams a sender has in flight, so that heartbeats are not delayed behind bulk
/// data.
///
/// The leader has one window for each follower, and the store's client uses one for long requests.
/// The sender checks ``hasRoom(inFlight:at:)`` before each datagram, and reports what it sends,
/// each round trip that it measures, and each delivery or loss.
///
/// Packet loss is a poor signal of congestion here. A slow link queues datagrams long before it
/// drops one, and some links lose datagrams even when they are idle. So the window reacts to delay,
/// as in LEDBAT (RFC 6817). It treats the shortest round trip as the base, and anything above the
/// base as time spent in a queue. The window grows while the queueing delay is short, and shrinks
/// when the delay is long. Losses shrink the window only if they follow each other closely.
package struct CongestionWindow: Hashable, Sendable {
    /// The maximum size of a window, in datagrams.
    ///
    /// With Linux's default buffer limit, the receiving socket holds 450 datagrams if they are sent
    /// with segmentation offload.
    package static let maximumSize = 448

    /// The window size for a link whose speed is not known yet.
    private let initialSize: Double
    private var size: Double

    /// The number of datagrams that may be in flight.
    package var wholeSize: Int { Int(size) }

    /// The round-trip time when nothing is queued, in microseconds, or `nil` before the first
    /// measurement.
    private var baseRoundTrip: Int64?

    /// The most recently measured round-trip time.
    var latestRoundTrip: Duration { .microseconds((baseRoundTrip ?? 0) + queueDelay) }

    /// The amount by which the latest round trip exceeded `baseRoundTrip`, in microseconds.
    private var queueDelay: Int64 = 0

    /// The latest consecutive round-trip times from a period with almost no traffic, in
    /// microseconds.
    ///
    /// The sender cannot have caused a queue in such a period, so these samples may raise
    /// `baseRoundTrip`.
    private var quietRoundTrips: [Int64] = []

    /// When the most recent datagram was sent.
    private var lastSendTime = Instant.zero

    /// When the datagrams in flight last filled at least half of the window.
    private var lastUseTime = Instant.zero

    private var deliveredSinceLoss = CongestionWindow.maximumSize

    /// For how many more deliveries a full window should grow slowly, at first and after a queue.
    private var cautiousDeliveries = CongestionWindow.firstCautiousDeliveries

    private static let firstCautiousDeliveries = 32

    /// The round trip from which a route counts as long, in microseconds.
    private static let longRoute: Int64 = 30_000

    /// The interval after which an unused window is halved, because the link's capacity may have
    /// changed (RFC 7661).
    private static let halfLife = Duration.milliseconds(500)

    /// Creates the window for one of several streams that share an outgoing link.
    ///
    /// Together the streams start with 16 datagrams, which take 60 ms to send at 2 Mbit/s.
    package init(oneOf streams: Int) { self.init(initialSize: max(2, 16 / max(1, streams))) }

    /// Creates a window that starts with this many datagrams.
    package init(initialSize: Int) {
        self.initialSize = Double(initialSize)
        size = self.initialSize
    }

    /// Returns whether another datagram may be sent, after shrinking the window if it has been
    /// unused.
    package mutating func hasRoom(inFlight: Int, at now: Instant) -> Bool {
        while size > initialSize, now >= lastUseTime + Self.halfLife {
            size = max(initialSize, size / 2)
            lastUseTime = lastUseTime + Self.halfLife
        }
        return inFlight < wholeSize
    }

    /// Records that a datagram was sent.
    ///
    /// The count `inFlight` includes that datagram.
    package mutating func recordSend(inFlight: Int, at now: Instant) {
        lastSendTime = now
        if isHalfFull(with: inFlight) { lastUseTime = now }
    }

    private func isHalfFull(with inFlight: Int) -> Bool { Double(inFlight * 2) >= size }

    /// Returns whether this stream is sending too little to cause a queue in the network.
    func isNearlyIdle(inFlight: Int, at now: Instant) -> Bool {
        inFlight <= 1 || hasStaleMeasurements(at: now)
    }

    /// Returns whether nothing has been sent for so long that the measurements of the link may be
    /// out of date.
    package func hasStaleMeasurements(at now: Instant) -> Bool {
        now >= lastSendTime + Self.halfLife
    }

    /// Returns the queueing delay that this stream may be causing, in microseconds.
    func ownQueueDelay(inFlight: Int, at now: Instant) -> Int64 {
        isNearlyIdle(inFlight: inFlight, at: now) ? 0 : queueDelay
    }

    /// Records a measured round-trip time, and updates the estimate of the queueing delay.
    ///
    /// `roundTrip` must exclude any time for which the receiver held back its reply.
    ///
    /// The base round trip has to increase when the route becomes longer. It must not increase when
    /// the sender's own datagrams build up a queue. So it increases only after three consecutive
    /// samples from a nearly idle stream.
    ///
    /// Pass `delayFromOtherStreams` only if this stream is nearly idle. It is the queueing delay
    /// that the other streams cause, in microseconds, and is subtracted from the sample.
    package mutating func recordRoundTrip(
        _ roundTrip: Duration, delayFromOtherStreams: Int64? = nil
    ) {
        let sample = max(0, roundTrip.microseconds)
        var base = min(sample, baseRoundTrip ?? sample)
        quietRoundTrips = delayFromOtherStreams.map { quietRoundTrips + [sample - $0] } ?? []
        if quietRoundTrips.count == 3 {
            base = max(base, quietRoundTrips.min() ?? base)
            quietRoundTrips = []
        }
        baseRoundTrip = base
        queueDelay = sample - base
    }

    /// Adjusts the window after `count` of the datagrams in flight were acknowledged.
    ///
    /// Call `recordRoundTrip` for the acknowledgement first. While nothing is queued, a full window
    /// doubles with every round trip. While the queueing delay is too long, the window halves with
    /// every round trip. Without `mayDouble`, a full window grows only by an eighth.
    package mutating func recordDelivery(
        _ count: Int, of inFlight: Int, mayDouble: Bool = true, _ timing: Timing
    ) {
        guard count > 0, let base = baseRoundTrip else { return }
        deliveredSinceLoss = min(deliveredSinceLoss + count, Self.maximumSize)
        let tolerated = Self.toleratedQueueDelay(beyond: base, timing)
        if queueDelay > tolerated {
            cautiousDeliveries = Self.maximumSize
            // A stream that hardly uses its window has not caused the delay.
            let smallestSize = isHalfFull(with: inFlight) ? 1 : min(size, initialSize)
            size = max(size - Double(count) / 2, smallestSize)
        } else if inFlight >= wholeSize {
            cautiousDeliveries = max(0, cautiousDeliveries - count)
            // A short delay may be just the time that the sender and the receiver need to process a
            // burst.
            let growth = mayDouble && queueDelay * 2 < tolerated ? Double(count) : Double(count) / 8
            size = min(size + growth, Double(Self.maximumSize))
        }
    }

    /// Shrinks the window if a queue, and not a loss, has made the sender repeat `count` datagrams.
    mutating func recordLateDelivery(_ count: Int, _ timing: Timing) {
        guard let base = baseRoundTrip, queueDelay > Self.toleratedQueueDelay(beyond: base, timing)
        else { return }
        recordDelivery(count, of: count, timing)
    }

    /// Whether a leader may double this window in one round trip.
    ///
    /// A traffic shaper with credit looks like a fast link. Suppose that it passes 30 datagrams at
    /// once, and then one every 4 ms. Two windows that double to 32 would queue a heartbeat for
    /// longer than the lease allows.
    ///
    /// A window below its initial size is too small for that. On a long route, slow growth would
    /// cost too many round trips.
    var isSafeToDouble: Bool {
        cautiousDeliveries == 0 || size < initialSize || (baseRoundTrip ?? 0) >= Self.longRoute
    }

    /// Returns how much queueing delay is tolerated before the window shrinks, in microseconds.
    ///
    /// A heartbeat can be somewhat late without endangering the leader's lease. The result is a
    /// third of that slack, but at least 4 ms and normally at most 30 ms. Jitter must not be
    /// mistaken for a queue, so the upper bound rises to the `base` round trip of a long route, or
    /// to ``toleratedJitter(_:)``.
    package static func toleratedQueueDelay(beyond base: Int64, _ timing: Timing) -> Int64 {
        let upperBound = max(base, longRoute, toleratedJitter(timing))
        return min(max((heartbeatSlack(timing) - base) / 3, 4_000), upperBound)
    }

    /// Returns the delay that is too short to matter to the lease, in microseconds.
    ///
    /// A mobile network may deliver one reply after 40 ms and the next after 100 ms, with nothing
    /// queued. With an election timeout of 3 s, the window can ignore most of that. With 300 ms it
    /// cannot, because even waiting for a few more samples lets a real queue grow until the lease
    /// ends. With a higher limit, the queue of a narrow link would make clients repeat requests.
    package static func toleratedJitter(_ timing: Timing) -> Int64 {
        min(heartbeatSlack(timing) / 20, 50_000)
    }

    /// Returns how late a heartbeat may be without endangering the lease, in microseconds.
    private static func heartbeatSlack(_ timing: Timing) -> Int64 {
        (timing.renewalWindow - timing.heartbeatPeriod).microseconds
    }

    /// Records that a datagram was lost.
    ///
    /// The window shrinks only if few datagrams have been delivered since the previous loss.
    package mutating func recordLoss() {
        size = min(size, max(1, size / 2, Double(deliveredSinceLoss * 2)))
        deliveredSinceLoss = 0
    }

    /// Discards all measurements and returns the window to its initial size.
    mutating func reset() {
        size = initialSize
        baseRoundTrip = nil
        deliveredSinceLoss = Self.maximumSize
        cautiousDeliveries = Self.firstCautiousDeliveries
        lastSendTime = .zero
        lastUseTime = .zero
        queueDelay = 0
        quietRoundTrips = []
    }
}
