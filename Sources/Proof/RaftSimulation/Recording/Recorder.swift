internal import Raft
internal import RaftService
internal import RaftServer

/// Builds a ``Recording`` while a cluster runs, without affecting the run.
struct Recorder: Sendable {
    private(set) var recording: Recording

    /// The datagram that the next step reads.
    private var arriving: Int?

    /// The newest event of each peer, which is the cause of whatever the peer sends next.
    private var newest: [Int: Int] = [:]

    /// The newest state of each peer.
    private var states: [Int: Recording.State] = [:]

    init(of settings: Settings) { recording = Recording(of: settings) }

    private mutating func add(_ event: Recording.Event) {
        if let peer = event.peer { newest[peer] = recording.events.count }
        recording.events.append(event)
    }

    // MARK: Steps

    /// The next step reads this datagram.
    mutating func noteReading(of datagram: Int?) {
        guard let datagram else { return }
        arriving = datagram
        recording.datagrams[datagram].reading = recording.events.count
    }

    /// Records a peer's step; its observations are added afterwards.
    mutating func noteStep(
        of index: Int, by input: ServiceInput, _ steps: [NodeStep], to node: RaftNode,
        _ clock: SimulatedClock, at now: TrueTime
    ) {
        guard steps.contains(where: \.isShown) || arriving != nil else { return }
        let cause = cause(of: input, steps)
        arriving = nil
        var state = Recording.State(of: node, clock, at: now)
        state.runsCommand = states[index]?.runsCommand
        state.store = states[index]?.store
        states[index] = state
        add(Recording.Event(time: now, peer: index, cause: cause, state: state))
    }

    private func cause(of input: ServiceInput, _ steps: [NodeStep]) -> Recording.Cause {
        if let arriving { return .datagram(arriving) }
        if case .peer(.tick) = input { return .input(.clock) }
        return switch steps.last?.event {
        case .clockAdvanced: .input(.clock)
        case .transferRequested: .input(.transfer)
        case .proposed, .proposedTogether: .input(.proposal)
        case .received, .connectionRefused, .electionCooldown, .willingness, .firstRunVouched,
            .promisesForgotten, .persisted, .snapshotTaken, nil:
            .input(.told)
        }
    }

    // MARK: Datagrams

    /// Records content sent by datagram or over a stream, and returns its number.
    mutating func noteSent(
        _ bytes: [UInt8], from sender: Int, to receiver: Int, at now: TrueTime, arrival: TrueTime?,
        isCut: Bool = false
    ) -> Int {
        recording.datagrams.append(
            Recording.Datagram(
                sender: sender, receiver: receiver, content: String(decoding: bytes, as: UTF8.self),
                departure: now, cause: newest[sender], arrival: arrival, isCut: isCut))
        return recording.datagrams.count - 1
    }

    /// Records a host's refusal of a datagram, and returns the refusal's number.
    mutating func noteRefusal(of datagram: Int?, until arrival: TrueTime, at now: TrueTime) -> Int?
    {
        guard let refused = datagram.map({ recording.datagrams[$0] }) else { return nil }
        let bytes = Array(Recording.Datagram.refusal.utf8)
        return noteSent(
            bytes, from: refused.receiver, to: refused.sender, at: now, arrival: arrival)
    }

    // MARK: The world

    /// The world did something to a peer, or to the network.
    mutating func note(_ event: WorldEvent, to peer: Int?, at now: TrueTime) {
        var state: Recording.State?
        if let peer, event.account.kind == .command {
            states[peer]?.runsCommand = event != .commandEnded
            state = states[peer]
        }
        arriving = nil
        add(Recording.Event(time: now, peer: peer, cause: .world(event), state: state))
    }

    /// Records the content of a peer's store, if it has changed.
    mutating func note(store: String, of peer: Int, at now: TrueTime) {
        guard states[peer]?.store != store else { return }
        states[peer]?.store = store
        let event = WorldEvent.told(.applied, "applies what is committed: its store has \(store)")
        add(Recording.Event(time: now, peer: peer, cause: .world(event), state: states[peer]))
    }

    /// Attaches an observation to the peer's newest step.
    mutating func note(_ observation: Observation, by peer: Int) {
        guard let event = newest[peer] else { return }
        recording.events[event].observations.append(observation)
    }
}

extension Recording.State {
    init(of node: RaftNode, _ clock: SimulatedClock, at now: TrueTime) {
        inspection = Inspection(of: node, at: clock.instant(at: now))
        votes = inspection.votes
        electionDeadline = inspection.electionDeadline.map { clock.time(of: $0) }
        lease = inspection.lease.map {
            let start = clock.time(of: $0.lowerBound)
            return start..<max(start, clock.time(of: $0.upperBound))
        }
    }
}

extension NodeStep {
    /// Whether the step is worth showing; a completed write usually is not.
    fileprivate var isShown: Bool {
        if case .persisted = event { !output.observations.isEmpty } else { true }
    }
}
