/// The timeouts and intervals of a peer (§5.2, §5.6).
public struct Timing: Hashable, Sendable {
    /// The interval between two heartbeats of a leader, at least 100 ms.
    public let heartbeatInterval: Duration

    /// How long a follower waits for a leader before it stands (§5.2), drawn for each wait.
    public let electionTimeout: ClosedRange<Duration>

    /// Whether a follower probes a leader whose heartbeat is late, and may then suspect it.
    public package(set) var isProbing: Bool

    /// How long before its end a lease must be renewed: a service needs time to stop.
    public var leaseNotice = Duration.zero

    /// The actual interval: 2 % longer, so that a peer gets at most ten heartbeats a second.
    let heartbeatPeriod: Duration

    /// The span in which a leader sends its last two rounds of heartbeats.
    let lastTwoRounds: Duration

    /// How long a leader may rely on a round that a majority answered, counted from the sending.
    ///
    /// This is the minimum election timeout less 1 %, because the leader's clock may run slow.
    let leaseDuration: Duration

    /// How long a new leader waits until every earlier lease has certainly expired: the minimum
    /// election timeout plus 1 %, because its clock may run fast.
    let leaseWait: Duration

    /// A timing with these spans; the defaults are those of `cluster.json`.
    public init(
        heartbeatInterval: Duration = .milliseconds(100),
        electionTimeout: ClosedRange<Duration> = .milliseconds(300) ... .milliseconds(600),
        isProbing: Bool = true
    ) {
        self.heartbeatInterval = heartbeatInterval
        self.electionTimeout = electionTimeout
        self.isProbing = isProbing
        // Stored, because every step needs them and the division of a duration is slow.
        heartbeatPeriod = heartbeatInterval + heartbeatInterval / 50
        lastTwoRounds = heartbeatPeriod * 3 / 2
        leaseDuration = electionTimeout.lowerBound * 99 / 100
        leaseWait = electionTimeout.lowerBound * 101 / 100
    }
}

// Silence proves nothing, so a longer timeout lets the service survive a longer pause.
extension Timing {
    /// The shortest election timeout of a new cluster on real machines.
    package static let recommendedTimeout = Duration.seconds(3)

    /// The timing of `raftctl init` for this shortest election timeout.
    ///
    /// If it can, the longest timeout leaves half a second of ``longestTimeout`` for the election.
    package init(shortestTimeout: Duration) {
        let shortest = shortestTimeout.milliseconds
        let longest = max(min(shortest * 2, 4_500), (shortest * 3 + 1) / 2)
        self.init(electionTimeout: .milliseconds(shortest) ... .milliseconds(longest))
    }

    /// The longest pause of machines or of a local network that never ends the service.
    ///
    /// A fifth of the timeout is for the service's stop and the clocks' rates. A heartbeat interval
    /// may pass before the pause, and another one after it. The last 200 ms are a margin.
    package var survivedPause: Duration {
        let span = electionTimeout.lowerBound * 4 / 5 - heartbeatInterval * 2 - .milliseconds(200)
        return .milliseconds(max(0, span.milliseconds) / 100 * 100)
    }

    /// The next shortest election timeout, in steps of 100 ms, whose ``survivedPause`` is enough.
    package func longerTimeout(surviving pause: Duration) -> Duration? {
        (1...Self.longestPromise.milliseconds / 100).map { Duration.milliseconds($0 * 100) }.first {
            let timing = Timing(heartbeatInterval: heartbeatInterval, electionTimeout: $0...$0)
            return timing.survivedPause > survivedPause && timing.survivedPause >= pause
        }
    }

    /// How long a leader must be silent before a follower suspects it.
    var toleratedSilence: Duration { electionTimeout.lowerBound - Self.electionHeadStart }

    /// How long before the end of a silent leader's lease its followers may begin an election.
    ///
    /// A successor has to wait for the lease anyway, and this is enough to elect one.
    package static let electionHeadStart = Duration.milliseconds(300)

    /// How long a service has to stop when its lease runs out, with this shortest election timeout.
    package static func stopTime(at timeout: Duration) -> Duration {
        .microseconds(max(50_000, timeout.microseconds / 6))
    }
}

extension Timing {
    /// The interval between the turns of two followers that suspect their leader at the same
    /// moment.
    ///
    /// It is a few round trips of a local network, so the first follower has won before the second
    /// begins. If the peers are farther apart, the second one yields when it hears of the first.
    static let stagger = Duration.milliseconds(10)

    /// How much a turn varies; even the first one is not immediate, because the leader may answer.
    package static let turnJitter = stagger / 8...stagger / 4

    /// The least time that a voter's disk has to save a vote after another voter refused.
    static let votePatience = Duration.milliseconds(100)

    /// How old a request may be if its reply still counts; by then, an election is over.
    var answerLimit: Duration { electionTimeout.upperBound }

    /// How long to wait for a lease that a leader or a voter reported.
    ///
    /// That is 2 % longer than the report, because the rates of both clocks may differ.
    func leaseWait(after lease: Duration?) -> Duration {
        lease.map { min($0 * 102 / 100, leaseWait) } ?? leaseWait
    }

    /// The longest election timeout that may be configured.
    public static let longestTimeout = Duration.seconds(5)

    /// The longest minimum election timeout that may be configured: two thirds of the longest.
    package static let longestPromise = Duration.milliseconds(longestTimeout.milliseconds * 2 / 3)

    /// Whether a leader with this round trip renews its lease in time, ``leaseNotice`` before its
    /// end.
    ///
    /// The leader renews it one heartbeat and one round trip after the sending of the last one.
    public func fits(roundTrip: Duration) -> Bool {
        heartbeatInterval + roundTrip + leaseNotice <= electionTimeout.lowerBound * 9 / 10
    }

    /// The election timeout to configure for this round trip, in steps of 10 ms; `nil` if no
    /// allowed one is long enough.
    ///
    /// Two lost rounds in a row cost no lease, if the longest timeout allows for that.
    public func electionTimeout(forRoundTrip roundTrip: Duration) -> ClosedRange<Duration>? {
        let wanted = ((heartbeatInterval + roundTrip) * 3 + leaseNotice).milliseconds
        let longest = Self.longestTimeout.milliseconds
        // The longest timeout of a range is at least 1.5 times the shortest.
        let shortest = min((wanted + 9) / 10, longest * 2 / 3 / 10) * 10
        let timeout = Duration.milliseconds(shortest) ... .milliseconds(min(2 * shortest, longest))
        var timing = Timing(heartbeatInterval: heartbeatInterval, electionTimeout: timeout)
        // A service gets more time to stop under a longer lease.
        let growth =
            Self.stopTime(at: timeout.lowerBound) - Self.stopTime(at: electionTimeout.lowerBound)
        timing.leaseNotice = leaseNotice > .zero ? leaseNotice + growth : .zero
        return timing.fits(roundTrip: roundTrip) ? timeout : nil
    }

    /// How long a transfer may take before the leader gives up and steps down.
    var transferLimit: Duration { electionTimeout.lowerBound }

    /// The pause between two orders to take over.
    static let transferPause = Duration.milliseconds(10)

    /// The longest pause between two requests of a peer that may not vote yet.
    static let recoveryPause = Duration.milliseconds(500)
}

/// When a peer repeats a request to those that have not answered it.
///
/// The pause doubles, so a lost datagram costs a few round trips, and a dead peer costs little.
struct RequestSchedule: Hashable, Sendable {
    /// When the first request left; replies to older requests do not count.
    var started: Instant

    var next: Instant

    /// How long to wait after the next request.
    var pause = RequestSchedule.firstPause

    init(at now: Instant) {
        started = now
        next = now
    }

    mutating func noteSent(at now: Instant, longestPause: Duration) {
        next = now + pause
        pause = max(pause, min(pause * 2, longestPause))
    }

    /// A few round trips of a local network.
    static let firstPause = Duration.milliseconds(5)

    /// The first pause in a new cluster, whose processes are starting and creating their files.
    static let startPause = Duration.milliseconds(25)
}

/// A small random number generator (Steele, Lea and Flood, 2014), on which nothing secret depends.
public struct SplitMix64: RandomNumberGenerator, Hashable, Sendable {
    private var state: UInt64

    /// A generator with this seed.
    public init(seed: UInt64) { state = seed }

    /// The next 64 bits.
    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}

extension SplitMix64 {
    /// A random span from a range, in whole microseconds; all are equally likely.
    package mutating func draw(from range: ClosedRange<Duration>) -> Duration {
        let spread = UInt64((range.upperBound - range.lowerBound).microseconds) + 1
        return range.lowerBound + .microseconds(Int64(next() % spread))
    }
}
