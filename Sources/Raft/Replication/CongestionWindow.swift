/// How many datagrams a sender may have in flight, so that heartbeats do not wait behind them.
///
/// A slow link queues datagrams long before it drops one, and some links lose datagrams although
/// they are idle. So the window follows the delay, as in LEDBAT (RFC 6817), and only dense losses
/// shrink it.
package struct CongestionWindow: Hashable, Sendable {
    /// The largest window: with Linux's default limit, a socket holds 450 datagrams in segments.
    package static let largest = 448

    /// The size for a link of unknown speed.
    private let initial: Double
    private var size: Double

    /// The round trip without a queue, in microseconds.
    private var baseRoundTrip: Int64?

    /// The round trip of the latest reply.
    var latestRoundTrip: Duration { .microseconds((baseRoundTrip ?? 0) + queue) }

    /// How much longer the last round trip was, in microseconds.
    private var queue: Int64 = 0

    /// The last round trips in a row that this stream cannot have prolonged, in microseconds.
    private var quietRoundTrips: [Int64] = []

    /// When a datagram last left, and when one last filled half of the window.
    private var lastSent = Instant.zero
    private var lastUsed = Instant.zero

    private var deliveredSinceLoss = CongestionWindow.largest

    /// An unused window halves in this span, because the link may have changed (RFC 7661).
    private static let halfLife = Duration.milliseconds(500)

    /// The window of one of this many streams that leave through the same link.
    ///
    /// Together they begin with 16 datagrams, which take 60 ms at 2 Mbit/s.
    package init(oneOf streams: Int) {
        initial = Double(max(2, 16 / max(1, streams)))
        size = initial
    }

    /// Whether another datagram may leave.
    package mutating func hasRoom(inFlight: Int, at now: Instant) -> Bool {
        while size > initial, now >= lastUsed + Self.halfLife {
            size = max(initial, size / 2)
            lastUsed = lastUsed + Self.halfLife
        }
        return inFlight < Int(size)
    }

    /// Notes a datagram that has left; `inFlight` includes it.
    package mutating func noteSent(inFlight: Int, at now: Instant) {
        lastSent = now
        if isUsed(by: inFlight) { lastUsed = now }
    }

    private func isUsed(by inFlight: Int) -> Bool { Double(inFlight * 2) >= size }

    /// Whether this stream is too thin to cause a queue.
    func isQuiet(inFlight: Int, at now: Instant) -> Bool {
        inFlight <= 1 || isStale(at: now)
    }

    /// Whether nothing has been sent for so long that the link may have changed.
    package func isStale(at now: Instant) -> Bool { now >= lastSent + Self.halfLife }

    /// The queue that this stream may be causing, in microseconds.
    func ownQueue(inFlight: Int, at now: Instant) -> Int64 {
        isQuiet(inFlight: inFlight, at: now) ? 0 : queue
    }

    /// Notes a round trip, without the time for which the receiver held its reply.
    ///
    /// A route can become longer, but the base must not follow the sender's own queue. So it grows
    /// only if this stream is quiet and knows the queue of the others, in microseconds.
    package mutating func note(roundTrip: Duration, queueOfOthers: Int64? = nil) {
        let sample = max(0, roundTrip.microseconds)
        var base = min(sample, baseRoundTrip ?? sample)
        quietRoundTrips = queueOfOthers.map { quietRoundTrips + [sample - $0] } ?? []
        if quietRoundTrips.count == 3 {
            base = max(base, quietRoundTrips.min() ?? base)
            quietRoundTrips = []
        }
        baseRoundTrip = base
        queue = sample - base
    }

    /// Notes that `count` of the datagrams in flight have arrived, with the round trip just noted.
    ///
    /// A full window doubles in each round trip without a queue, and halves in each with a long one.
    package mutating func noteDelivered(_ count: Int, of inFlight: Int, _ timing: Timing) {
        guard count > 0, let base = baseRoundTrip else { return }
        deliveredSinceLoss = min(deliveredSinceLoss + count, Self.largest)
        let tolerated = Self.toleratedQueue(beyond: base, timing)
        if queue > tolerated {
            // A stream that hardly uses its window has not caused the delay.
            size = max(size - Double(count) / 2, isUsed(by: inFlight) ? 1 : min(size, initial))
        } else if inFlight >= Int(size) {
            // A short queue may be only the time that both processors need for a burst.
            let growth = queue * 2 < tolerated ? Double(count) : Double(count) / 8
            size = min(size + growth, Double(Self.largest))
        }
    }

    /// A third of the time by which a heartbeat may be late, but 4 to 30 ms; in microseconds.
    ///
    /// A long way may add its own round trip, because its jitter grows with it, and is no queue.
    private static func toleratedQueue(beyond base: Int64, _ timing: Timing) -> Int64 {
        let slack = timing.leaseDuration - timing.leaseNotice - timing.heartbeatPeriod
        return min(max((slack.microseconds - base) / 3, 4_000), max(base, 30_000))
    }

    /// Notes a lost datagram; this shrinks the window only if few have arrived since the last loss.
    package mutating func noteLoss() {
        size = min(size, max(1, size / 2, Double(deliveredSinceLoss * 2)))
        deliveredSinceLoss = 0
    }

    /// Forgets everything that was measured.
    mutating func reset() {
        size = initial
        baseRoundTrip = nil
        deliveredSinceLoss = Self.largest
        lastSent = .zero
        lastUsed = .zero
        queue = 0
        quietRoundTrips = []
    }
}
