internal import Raft
internal import RaftService
internal import RaftServer

/// An observer that builds a ``Recording`` while a simulated cluster runs, without affecting the
/// run.
struct Recorder: Sendable {
    private(set) var recording: Recording

    /// The index of the datagram that a peer is about to process.
    ///
    /// It is recorded as the cause of the next step. This is `nil` if that step has another cause.
    private var datagramBeingRead: Int?

    /// The index of each peer's most recent event.
    ///
    /// That event is recorded as the cause of whatever the peer sends next.
    private var latestEventIndices: [Int: Int] = [:]

    /// The most recently recorded state of each peer, by machine index.
    private var states: [Int: Recording.RecordedPeerState] = [:]

    init(of settings: Settings) { recording = Recording(of: settings) }

    private mutating func add(_ event: Recording.Event) {
        if let peer = event.peer { latestEventIndices[peer] = recording.events.count }
        recording.events.append(event)
    }

    // MARK: Steps

    /// Records that the next step is caused by reading the datagram with this index.
    ///
    /// A `nil` index is ignored.
    mutating func recordDatagramRead(of datagram: Int?) {
        guard let datagram else { return }
        datagramBeingRead = datagram
        recording.datagrams[datagram].receivingEvent = recording.events.count
    }

    /// Records a step of a peer, together with its cause and the peer's resulting state.
    ///
    /// The step's observations are added afterwards by `addObservation(_:by:)`.
    mutating func recordStep(
        of index: Int, by input: ServiceInput, _ steps: [NodeStep], to node: RaftNode,
        _ clock: SimulatedClock, at now: TrueTime
    ) {
        guard steps.contains(where: \.isWorthRecording) || datagramBeingRead != nil else { return }
        let cause = cause(of: input, steps)
        datagramBeingRead = nil
        var state = Recording.RecordedPeerState(of: node, clock, at: now)
        state.runsCommand = states[index]?.runsCommand
        state.store = states[index]?.store
        states[index] = state
        add(Recording.Event(time: now, peer: index, cause: cause, state: state))
    }

    private func cause(of input: ServiceInput, _ steps: [NodeStep]) -> Recording.EventCause {
        if let datagramBeingRead { return .datagram(datagramBeingRead) }
        if case .peer(.tick) = input { return .input(.clock) }
        // The work is interrupted because the time of its lease is up.
        if steps.last?.cause == .workInterruption { return .input(.clock) }
        return switch steps.last?.cause.event {
        case .clockAdvanced: .input(.clock)
        case .transferRequested: .input(.transfer)
        case .proposed, .proposedTogether: .input(.proposal)
        case .received, .connectionRefused, .electionCooldown, .willingness, .firstRunVouched,
            .promisesForgotten, .persisted, .snapshotTaken, nil:
            .input(.told)
        }
    }

    // MARK: Datagrams

    /// Records a message that was sent as a datagram or over a stream, and returns its index in the
    /// recording.
    ///
    /// `arrival` is `nil` if the message is lost.
    mutating func recordDatagram(
        _ bytes: [UInt8], from sender: Int, to receiver: Int, at now: TrueTime, arrival: TrueTime?,
        isCut: Bool = false
    ) -> Int {
        recording.datagrams.append(
            Recording.Datagram(
                sender: sender, receiver: receiver, content: String(decoding: bytes, as: UTF8.self),
                departure: now, sendingEvent: latestEventIndices[sender], arrival: arrival,
                isCut: isCut))
        return recording.datagrams.count - 1
    }

    /// Records the "connection refused" error that a host sends back for a datagram.
    ///
    /// The result is the index of that error among the recorded datagrams, or `nil` if `datagram`
    /// is `nil`.
    mutating func recordConnectionRefused(of datagram: Int?, arrival: TrueTime, at now: TrueTime)
        -> Int?
    {
        guard let refused = datagram.map({ recording.datagrams[$0] }) else { return nil }
        let bytes = Array(Recording.Datagram.refusal.utf8)
        return recordDatagram(
            bytes, from: refused.receiver, to: refused.sender, at: now, arrival: arrival)
    }

    // MARK: External events

    /// Records an external event that affects a peer or, if `peer` is `nil`, the network.
    mutating func recordEvent(_ event: ExternalEvent, affecting peer: Int?, at now: TrueTime) {
        var state: Recording.RecordedPeerState?
        if let peer, event.kindAndText.kind == .command {
            states[peer]?.runsCommand = event != .commandEnded
            state = states[peer]
        }
        datagramBeingRead = nil
        add(Recording.Event(time: now, peer: peer, cause: .world(event), state: state))
    }

    /// Records the content of a peer's store, if it has changed.
    mutating func recordStore(content: String, of peer: Int, at now: TrueTime) {
        guard states[peer]?.store != content else { return }
        states[peer]?.store = content
        let event = ExternalEvent.custom(
            .applied, "applies what is committed: its store has \(content)")
        add(Recording.Event(time: now, peer: peer, cause: .world(event), state: states[peer]))
    }

    /// Attaches an observation to the peer's most recent event.
    mutating func addObservation(_ observation: Observation, by peer: Int) {
        guard let event = latestEventIndices[peer] else { return }
        recording.events[event].observations.append(observation)
    }
}

extension Recording.RecordedPeerState {
    init(of node: RaftNode, _ clock: SimulatedClock, at now: TrueTime) {
        inspection = NodeStateSummary(of: node, at: clock.instant(at: now))
        votes = inspection.votes
        electionDeadline = inspection.electionDeadline.map { clock.time(of: $0) }
        lease = inspection.lease.map {
            let start = clock.time(of: $0.lowerBound)
            return start..<max(start, clock.time(of: $0.upperBound))
        }
    }
}

extension NodeStep {
    /// Whether this step belongs in a recording.
    ///
    /// A completed disk write is left out unless it made the node log something.
    fileprivate var isWorthRecording: Bool {
        if case .event(.persisted) = cause { !output.observations.isEmpty } else { true }
    }
}
