internal import Raft
internal import RaftJSON
internal import RaftStore

/// Decides what `raftctl get --watch` prints after each attempt to read the watched key, and when
/// it tries again.
///
/// It reports new values and the deletion of the key. It also reports when the store stops
/// responding and when it recovers. It does no I/O itself.
struct KeyWatch {
    /// Something that `get --watch` reports to the user.
    enum Event: Hashable {
        /// The key has a new value, or does not exist if the entry is `nil`.
        case value(Store.Entry?)
        /// A message that goes to standard error, so that a script does not confuse it with a
        /// value.
        case notice(String)
        /// The store has not responded for too long, so the last value may be out of date.
        case storeUnresponsive(StoreProblem)
    }

    let key: StoreKey

    /// How long the store may fail to respond before the user is warned.
    let silenceTimeout: Duration

    /// The command line of `raftctl check` that this warning advises.
    let checkCommand: String

    /// The last known revision of the key, which is zero if the key does not exist.
    ///
    /// It is `nil` until the first response arrives.
    private(set) var knownRevision: LogIndex?

    /// The least time from the start of the last request to the start of the next.
    ///
    /// A leader normally holds a request until the key changes, so this time has long passed. The
    /// shortest interval keeps a key that changes all the time from loading the cluster. Without
    /// a change, the interval doubles up to the longest, at which a leader that does not wait is
    /// polled.
    private(set) var interval = intervals.lowerBound

    private static let intervals = Duration.milliseconds(5)...Duration.milliseconds(100)

    /// The size of the longest value that surely fits into one datagram.
    ///
    /// The leader keeps a longer response for a second, and has room for 256. At the shortest
    /// interval, two watchers of a busy key would leave no room for a writer.
    private static let longestQuickValue = 512

    private var lastResponseTime = Instant.zero
    /// Whether the user has been warned that the store is not responding.
    private var hasReportedSilence = false

    init(_ key: StoreKey, silenceTimeout: Duration, checkCommand: String) {
        self.key = key
        self.checkCommand = checkCommand
        self.silenceTimeout = silenceTimeout
    }

    /// Records a response from the store, and returns the events to print.
    mutating func handleResponse(_ response: StoreResponse, at now: Instant) -> [Event] {
        var events: [Event] = hasReportedSilence ? [.notice("the store answers again")] : []
        lastResponseTime = now
        hasReportedSilence = false
        guard case .value(let entry) = response else {
            interval = min(interval * 2, Self.intervals.upperBound)
            return events
        }
        let isLong = (entry?.value.count ?? 0) > Self.longestQuickValue
        interval = isLong ? Self.intervals.upperBound : Self.intervals.lowerBound
        if entry == nil, knownRevision != nil {
            events.append(.notice("the key \("\(key)".quoted) was deleted"))
        }
        knownRevision = entry?.revision ?? .zero
        return events + [.value(entry)]
    }

    /// Records that a read got no response, and returns a single warning once the silence has
    /// lasted for `silenceTimeout`.
    mutating func handleTimeout(at now: Instant) -> [Event] {
        interval = Self.intervals.upperBound
        guard !hasReportedSilence, now - lastResponseTime >= silenceTimeout else { return [] }
        hasReportedSilence = true
        let message =
            "no answer for \((now - lastResponseTime).inWords), so the last value may be old; still "
            + "asking; see \(checkCommand)"
        return [.storeUnresponsive(StoreProblem(.busy, message, key: key))]
    }
}
