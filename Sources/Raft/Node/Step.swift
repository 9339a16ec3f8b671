/// The context in which a node handles one event: the current time, a source of randomness, and the
/// output so far.
///
/// `RaftNode.handle` creates a step and passes it to every rule that the event triggers. The rules
/// use it to send messages, save log entries and report observations.
struct Step {
    /// The time on the peer's clock, which is read once for the whole step.
    let now: Instant

    /// The sequence number of the message that this step handles.
    ///
    /// Any reply that the step sends repeats this number.
    var sequence: UInt64 = 0

    /// How long the request being answered has waited, for example for the disk.
    ///
    /// It is zero if the request has just arrived.
    private(set) var holdTime = Duration.zero

    var output = Output()

    /// The change to the log that this step must save, if any.
    private(set) var logChange: LogChange?
    /// The snapshot that this step must save, if any.
    private(set) var snapshot: Snapshot?

    private let incarnation: Incarnation
    private let oldestValidSendTime: Instant
    private var generator: SplitMix64

    init(at now: Instant, in incarnation: Incarnation, _ timing: Timing, _ generator: SplitMix64) {
        self.now = now
        self.incarnation = incarnation
        self.generator = generator
        oldestValidSendTime = now - timing.maxRequestAge
    }

    /// The time at which this peer sent the request that the incoming reply answers.
    ///
    /// It is `nil` if the reply must be ignored. That is the case if the request is too old,
    /// appears to lie in the future, or was sent before this peer restarted.
    var requestSendTime: Instant? {
        let instant = incarnation.requestSendTime(of: sequence)
        return oldestValidSendTime <= instant && instant <= now ? instant : nil
    }

    /// Adds a request to the output, with a sequence number that encodes the current time.
    mutating func send(_ request: Message, to peer: NodeID) {
        let sequence = incarnation.sequenceNumber(at: now)
        output.requests.append(Envelope(to: peer, sequence: sequence, message: request))
    }

    /// Prepares this step to reply to a request that arrived in an earlier step.
    mutating func prepareReply(to request: RequestAwaitingReply) {
        sequence = request.sequence
        holdTime = now - request.arrival
    }

    /// Adds a reply to the output.
    ///
    /// The reply is sent only after the step's state has been saved. The exception is a granted
    /// pre-vote, which promises nothing, so the server sends it at once.
    mutating func sendReply(_ reply: Message, to peer: NodeID) {
        output.promises.replies.append(Envelope(to: peer, sequence: sequence, message: reply))
    }

    /// Adds an observation to the output, for the caller to log.
    mutating func observe(_ observation: Observation) { output.observations.append(observation) }

    mutating func save(_ change: LogChange) {
        precondition(logChange == nil, "a step changes the log once")
        logChange = change
    }

    mutating func save(_ snapshot: Snapshot) { self.snapshot = snapshot }

    /// Saves a snapshot that replaces the whole log, and passes the snapshot on to the state
    /// machine.
    mutating func install(_ snapshot: Snapshot) {
        save(snapshot)
        save(LogChange(start: snapshot.last.index.next, entries: []))
        output.promises.snapshot = snapshot
    }

    /// Returns a timer that starts now, with a new random election timeout (§5.2).
    mutating func makeElectionTimer(_ timing: Timing) -> ElectionTimer {
        ElectionTimer(startingAt: now, timing, using: &generator)
    }

    /// Returns a uniformly distributed random duration from `range`, in whole microseconds.
    mutating func randomDuration(from range: ClosedRange<Duration>) -> Duration {
        generator.randomDuration(from: range)
    }
}
