/// The timeouts and intervals of a peer (§5.2, §5.6).
///
/// The two main settings are ``heartbeatInterval`` and ``electionTimeout``, and most other
/// durations are derived from them. With the defaults, a leader sends heartbeats every 102 ms, and
/// a follower waits between 300 and 600 ms for one. A leader's lease lasts 297 ms, and a new leader
/// waits at most 303 ms for its predecessor's lease to expire.
///
/// All peers of a cluster must use the same timing, because each peer judges the leases of the
/// other peers by its own minimum election timeout.
public struct Timing: Hashable, Sendable {
    /// The interval between a leader's heartbeats, which is at least 100 ms.
    public let heartbeatInterval: Duration

    /// The range of times that a follower waits for a leader before it starts an election (§5.2).
    ///
    /// A new random timeout is drawn for every wait.
    public let electionTimeout: ClosedRange<Duration>

    /// How the followers find out that their leader is lost.
    package var failover: FailoverMode

    /// Whether a follower probes a leader whose heartbeat is late, so that it can detect a failure
    /// before the election timeout.
    public var isProbing: Bool { failover == .fast }

    /// How long before its expiry a lease must be renewed, so that the service has time to stop if
    /// the renewal fails.
    public var leaseNotice = Duration.zero

    /// The actual time between heartbeats.
    ///
    /// It is 2 % longer than ``heartbeatInterval``, so that no peer receives more than ten
    /// heartbeats per second.
    let heartbeatPeriod: Duration

    /// The length of a time window that covers the leader's last two rounds of heartbeats.
    let twoRoundsWindow: Duration

    /// Three heartbeat intervals, within which a follower has to answer to count as a successor.
    let threeRoundsWindow: Duration

    /// How long a leader may assume that it is the only leader after sending heartbeats that a
    /// majority then acknowledges.
    ///
    /// The duration is 1 % shorter than the minimum election timeout, because the leader's clock
    /// may run slow.
    let leaseDuration: Duration

    /// How long a new leader must wait to be sure that every earlier leader's lease has expired.
    ///
    /// The wait is 1 % longer than the minimum election timeout, because the new leader's clock may
    /// run fast.
    let leaseWait: Duration

    /// Creates a timing with the given intervals.
    ///
    /// The defaults are the same as those of `cluster.json`.
    public init(
        heartbeatInterval: Duration = .milliseconds(100),
        electionTimeout: ClosedRange<Duration> = .milliseconds(300) ... .milliseconds(600),
        isProbing: Bool = true
    ) {
        self.init(
            heartbeatInterval: heartbeatInterval, electionTimeout: electionTimeout,
            failover: isProbing ? .fast : .withoutProbing)
    }

    package init(
        heartbeatInterval: Duration, electionTimeout: ClosedRange<Duration>, failover: FailoverMode
    ) {
        self.heartbeatInterval = heartbeatInterval
        self.electionTimeout = electionTimeout
        self.failover = failover
        // These values are stored because every step needs them, and dividing a duration is slow.
        heartbeatPeriod = heartbeatInterval + heartbeatInterval / 50
        twoRoundsWindow = heartbeatPeriod * 3 / 2
        threeRoundsWindow = heartbeatInterval * 3
        leaseDuration = electionTimeout.lowerBound * 99 / 100
        leaseWait = electionTimeout.lowerBound * 101 / 100
    }

    /// The default timing with `"fastFailover": false`, as in the `cluster.json` of a checkout.
    package static var timeoutOnly: Timing {
        var timing = Timing()
        timing.failover = .timeoutOnly
        return timing
    }
}

/// How the followers find out that their leader is lost.
///
/// The mode decides how soon an election starts, and who starts it. Safety does not depend on it.
package enum FailoverMode: Hashable, Sendable {
    /// The followers probe a late leader, and a dead leader's guard process names a successor.
    case fast
    /// The guard process names a successor, but only a timeout reveals a silent leader.
    ///
    /// This is `"probing": false` in the cluster file.
    case withoutProbing
    /// The followers wait for their random timeouts, as in the paper, even at the first start.
    ///
    /// This is `"fastFailover": false` in the cluster file. A living leader still hands over or
    /// gives way as with `fast`.
    case timeoutOnly
}

// A silent peer may only be slow, so a longer election timeout lets the service survive a longer
// outage.
extension Timing {
    /// The minimum election timeout that is recommended for a new cluster on real machines.
    package static let recommendedTimeout = Duration.seconds(3)

    /// Creates the timing that `raftctl init` configures for the given minimum election timeout.
    ///
    /// Where possible, the maximum election timeout stays half a second below ``longestTimeout``,
    /// which leaves time for the election itself.
    package init(shortestTimeout: Duration) {
        let shortest = shortestTimeout.milliseconds
        let longest = max(min(shortest * 2, 4_500), (shortest * 3 + 1) / 2)
        self.init(electionTimeout: .milliseconds(shortest) ... .milliseconds(longest))
    }

    /// The longest stall of the machines or the local network that the service survives without
    /// being stopped.
    ///
    /// This is four fifths of the minimum election timeout, minus two heartbeat intervals and a
    /// safety margin of 200 ms. The remaining fifth is reserved for stopping the service and for
    /// clock drift. The two heartbeat intervals may pass just before and just after the stall. For
    /// example, with the default heartbeat interval and a timeout of 3 s, the result is 2 s.
    package var survivableOutage: Duration {
        let outage = electionTimeout.lowerBound * 4 / 5 - heartbeatInterval * 2 - .milliseconds(200)
        return .milliseconds(max(0, outage.milliseconds) / 100 * 100)
    }

    /// How long a leader must be silent before a follower suspects that it has failed.
    var toleratedSilence: Duration { electionTimeout.lowerBound - Self.electionHeadStart }

    /// How long before a silent leader's lease expires the followers may start an election.
    ///
    /// This is enough time to finish the election. Starting earlier would gain nothing, because the
    /// new leader has to wait for the old lease to expire anyway.
    package static let electionHeadStart = Duration.milliseconds(300)

    /// Returns how long a service is given to stop before its lease expires, for the given minimum
    /// election timeout.
    package static func serviceStopAllowance(forTimeout timeout: Duration) -> Duration {
        .microseconds(max(50_000, timeout.microseconds / 6))
    }
}

extension Timing {
    /// The shortest run that makes starting the leader's work worthwhile.
    ///
    /// The work starts only if the current lease lets it run this long without a renewal.
    package static let minimumRunTime = Duration.milliseconds(40)

    /// The time after the start of a lease within which it must be renewed, or the work is stopped.
    var renewalWindow: Duration { leaseDuration - leaseNotice }

    /// The part of ``renewalWindow`` within which a renewal gives no cause for concern.
    ///
    /// A renewal may be late by half of the time that it could be, or by up to a second if the
    /// lease allows that. With a minimum election timeout of 3 s, the result is about 1.3 s.
    var promptRenewalWindow: Duration {
        let slack = renewalWindow - heartbeatPeriod
        return heartbeatPeriod + min(slack, max(slack.half, .seconds(1)))
    }

    /// The time after the start of a lease within which working links renew it.
    ///
    /// It allows for two lost rounds of heartbeats, or for a round trip of 300 ms.
    var undelayedRenewalWindow: Duration { heartbeatPeriod + threeRoundsWindow }

    /// Returns whether work could start under a lease that a majority took `roundTrip` to confirm.
    func leavesTimeForWork(roundTrip: Duration) -> Bool {
        roundTrip + (leaseNotice > .zero ? Self.minimumRunTime : .zero) <= renewalWindow
    }
}

extension Timing {
    /// The interval at which the followers take turns to start an election, so that they do not
    /// split the vote.
    ///
    /// The interval covers a few round trips on a local network, so the first follower has won
    /// before the second one starts. If the peers are farther apart, the second follower yields
    /// when it receives the first one's request.
    static let electionSlotInterval = Duration.milliseconds(10)

    /// The random delay that is added to a follower's scheduled time for starting an election (its
    /// election slot).
    ///
    /// Even the first slot is delayed a little, because the leader may still reply.
    package static let electionSlotJitter = electionSlotInterval / 8...electionSlotInterval / 4

    /// The minimum time that a candidate gives the remaining voters to save their votes, once one
    /// voter has refused.
    static let voteSaveAllowance = Duration.milliseconds(100)

    /// How long after sending a request this peer still accepts the reply.
    ///
    /// By then, an election timeout has certainly elapsed.
    var maxRequestAge: Duration { electionTimeout.upperBound }

    /// Returns how long to wait for an earlier lease to expire, given the remaining time that a
    /// leader or a voter reported.
    ///
    /// The wait is 2 % longer than reported, because the two peers' clocks may run at different
    /// rates. If `lease` is `nil`, the result is the full `leaseWait`, which is also the upper
    /// limit.
    func leaseWait(after lease: Duration?) -> Duration {
        lease.map { min($0 * 102 / 100, leaseWait) } ?? leaseWait
    }

    /// The longest election timeout that may be configured.
    public static let longestTimeout = Duration.seconds(5)

    /// The largest value that may be configured for the minimum election timeout.
    ///
    /// It must never grow. A peer without a saved timeout, of this release or an earlier one,
    /// assumes that it has made no longer promise (see `LeasePromise`).
    package static let longestMinimumTimeout = Duration.milliseconds(3_333)

    /// Returns the narrowest range of election timeouts that may be configured.
    ///
    /// An example is 300 to 400 ms, which many solutions of MIT's Raft lab use.
    package static func narrowestElectionTimeout(from shortest: Duration) -> ClosedRange<Duration> {
        shortest ... .milliseconds((shortest.milliseconds * 4 + 2) / 3)
    }

    /// Returns whether a leader with the given round-trip time can renew its lease in time.
    ///
    /// A lease starts when heartbeats are sent, and is renewed one heartbeat interval and one round
    /// trip later. The renewal must come at least ``leaseNotice`` before the lease expires.
    public func fits(roundTrip: Duration) -> Bool {
        heartbeatInterval + roundTrip + leaseNotice <= electionTimeout.lowerBound * 9 / 10
    }

    /// Returns the election timeout to recommend for the given round-trip time, in multiples of 10
    /// ms.
    ///
    /// The result is `nil` if no allowed timeout is long enough.
    ///
    /// If ``longestTimeout`` permits it, the recommended timeout lets the lease survive two lost
    /// rounds of heartbeats in a row.
    public func electionTimeout(forRoundTrip roundTrip: Duration) -> ClosedRange<Duration>? {
        electionTimeout(forRoundTrip: roundTrip, surviving: .zero)
    }

    /// Returns such a timeout with which the service also survives a stall of length `outage`.
    ///
    /// The stall counts one and a half times, because a part of each timeout is reserved for
    /// stopping the service.
    package func electionTimeout(forRoundTrip roundTrip: Duration, surviving outage: Duration)
        -> ClosedRange<Duration>?
    {
        let wanted = ((heartbeatInterval + roundTrip) * 3 + outage * 3 / 2 + leaseNotice)
            .milliseconds
        let longest = Self.longestTimeout.milliseconds
        let shortest = min((wanted + 9) / 10, Self.longestMinimumTimeout.milliseconds / 10) * 10
        let timeout = Duration.milliseconds(shortest) ... .milliseconds(min(2 * shortest, longest))
        var timing = Timing(heartbeatInterval: heartbeatInterval, electionTimeout: timeout)
        // A service gets more time to stop under a longer lease.
        let growth =
            Self.serviceStopAllowance(forTimeout: timeout.lowerBound)
            - Self.serviceStopAllowance(forTimeout: electionTimeout.lowerBound)
        timing.leaseNotice = leaseNotice > .zero ? leaseNotice + growth : .zero
        return timing.fits(roundTrip: roundTrip + outage) ? timeout : nil
    }

    /// How long a leadership transfer may take before the leader gives up and steps down.
    var transferTimeout: Duration { electionTimeout.lowerBound }

    /// The interval at which a leader repeats `TimeoutNow` during a leadership transfer.
    static let transferRetryInterval = Duration.milliseconds(10)

    /// The longest backoff between the probes of a peer that is waiting to obtain its voting
    /// rights.
    static let maxRecoveryBackoff = Duration.milliseconds(500)
}

/// The schedule on which a peer repeats a request to the peers that have not replied.
///
/// The backoff doubles after each attempt. A lost datagram therefore delays the reply by only a few
/// round trips, while a dead peer causes little traffic.
struct RequestSchedule: Hashable, Sendable {
    /// The time at which the first request was sent.
    ///
    /// Replies to older requests do not count.
    var firstSendTime: Instant

    var nextSendTime: Instant

    /// How long to wait for replies after the next request has been sent.
    var backoff = RequestSchedule.initialBackoff

    init(at now: Instant) {
        firstSendTime = now
        nextSendTime = now
    }

    /// Schedules the next attempt for a request that was sent at `now`, and doubles the backoff up
    /// to the given limit.
    mutating func scheduleRetry(after now: Instant, maxBackoff: Duration) {
        nextSendTime = now + backoff
        backoff = max(backoff, min(backoff * 2, maxBackoff))
    }

    /// The delay before the first retry, which covers a few round trips on a local network.
    static let initialBackoff = Duration.milliseconds(5)

    /// The delay before the first retry in a new cluster, whose processes are still starting and
    /// creating their files.
    static let startupBackoff = Duration.milliseconds(25)
}

/// A small, seedable random number generator (Steele, Lea and Flood, 2014).
///
/// It is not cryptographically secure, and must not be used for secrets.
public struct SplitMix64: RandomNumberGenerator, Hashable, Sendable {
    private var state: UInt64

    /// Creates a generator whose sequence is determined by `seed`.
    public init(seed: UInt64) { state = seed }

    /// Returns the next 64 random bits.
    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}

extension SplitMix64 {
    /// Returns a uniformly distributed random duration from `range`, in whole microseconds.
    package mutating func randomDuration(from range: ClosedRange<Duration>) -> Duration {
        let spread = UInt64((range.upperBound - range.lowerBound).microseconds) + 1
        return range.lowerBound + .microseconds(Int64(next() % spread))
    }
}
