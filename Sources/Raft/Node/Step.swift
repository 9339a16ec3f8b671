/// A step that a node is taking: its time, its randomness, and its results so far.
struct Step {
    /// The peer's clock, read once for the whole step.
    let now: Instant

    /// The sequence number of the message that the step handles, or of the request that it answers.
    var sequence: UInt64 = 0

    /// How long ago the request arrived that the step answers.
    private(set) var held = Duration.zero

    var output = Output()

    /// The changes that the step must save.
    private(set) var log: LogChange?
    private(set) var snapshot: Snapshot?

    private let incarnation: Incarnation
    private let oldestRequest: Instant
    private var chance: SplitMix64

    init(at now: Instant, in incarnation: Incarnation, _ timing: Timing, _ chance: SplitMix64) {
        self.now = now
        self.incarnation = incarnation
        self.chance = chance
        oldestRequest = now - timing.answerLimit
    }

    /// When the request was sent that this step's message answers; `nil` if the reply does not
    /// count.
    ///
    /// This rejects requests of an earlier incarnation, of the future, and those that are too old
    /// to matter.
    var asked: Instant? {
        let instant = incarnation.instant(of: sequence)
        return oldestRequest <= instant && instant <= now ? instant : nil
    }

    mutating func send(_ request: Message, to peer: NodeID) {
        let sequence = incarnation.sequence(at: now)
        output.requests.append(Envelope(to: peer, sequence: sequence, message: request))
    }

    /// Turns to a request that arrived in an earlier step.
    mutating func resume(_ request: HeldRequest) {
        sequence = request.sequence
        held = now - request.arrival
    }

    mutating func answer(_ reply: Message, to peer: NodeID) {
        output.promises.replies.append(Envelope(to: peer, sequence: sequence, message: reply))
    }

    mutating func observe(_ observation: Observation) { output.observations.append(observation) }

    mutating func save(_ change: LogChange) {
        precondition(log == nil, "a step changes the log once")
        log = change
    }

    mutating func save(_ snapshot: Snapshot) { self.snapshot = snapshot }

    /// Saves a snapshot that replaces the whole log, and hands it to the state machine.
    mutating func install(_ snapshot: Snapshot) {
        save(snapshot)
        save(LogChange(start: snapshot.last.index.next, entries: []))
        output.promises.snapshot = snapshot
    }

    /// A random span from a range, in whole microseconds; all are equally likely.
    mutating func draw(from range: ClosedRange<Duration>) -> Duration { chance.draw(from: range) }
}
