internal import Raft
internal import RaftServer

/// Builds a ``Recording`` while a cluster runs, without affecting the run.
struct Recorder: Sendable {
    private(set) var recording: Recording

    /// The datagram that the next step reads.
    private var arriving: Int?

    /// The newest event of each peer, which is the cause of whatever the peer sends next.
    private var newest: [Int?]

    /// The newest state of each peer.
    private var states: [Recording.State?]

    init(of settings: Settings) {
        recording = Recording(of: settings)
        newest = Array(repeating: nil, count: settings.peers)
        states = Array(repeating: nil, count: settings.peers)
    }

    private mutating func add(_ event: Recording.Event) {
        if let peer = event.peer { newest[peer] = recording.events.count }
        recording.events.append(event)
        recording.end = event.time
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
        of index: Int, by input: ServerInput, _ steps: [NodeStep], to node: RaftNode,
        _ clock: SimulatedClock, at now: TrueTime
    ) {
        guard steps.contains(where: \.isShown) || arriving != nil else { return }
        let cause = cause(of: input, steps)
        arriving = nil
        var state = Recording.State(of: node, clock, at: now)
        state.runsCommand = states[index]?.runsCommand
        states[index] = state
        add(Recording.Event(time: now, peer: index, cause: cause, state: state))
    }

    private func cause(of input: ServerInput, _ steps: [NodeStep]) -> Recording.Cause {
        if let arriving { return .datagram(arriving) }
        if case .tick = input { return .clock }
        return switch steps.last?.event {
        case .clockAdvanced: .clock
        case .transferRequested: .transferRequested
        case .proposed, .proposedTogether: .proposal
        case .received, .connectionRefused, .electionCooldown, .willingness, .firstRunVouched,
            .promisesForgotten, .persisted, .snapshotTaken, nil:
            .told
        }
    }

    // MARK: Datagrams

    /// Records a sent datagram, and returns its number.
    mutating func noteSent(
        _ flight: Flight, at now: TrueTime, _ fate: Recording.Datagram.Fate
    ) -> Int? {
        guard case .datagram(let datagram) = flight.input else { return nil }
        return note(
            .message(String(decoding: datagram.bytes, as: UTF8.self)), from: flight.sender,
            to: flight.receiver, at: now, fate)
    }

    /// Records a host's refusal of a datagram, and returns the refusal's number.
    mutating func noteRefusal(
        of datagram: Int?, until arrival: TrueTime, at now: TrueTime
    ) -> Int? {
        guard let datagram else { return nil }
        let refused = recording.datagrams[datagram]
        return note(
            .refusal, from: refused.receiver, to: refused.sender, at: now, .arrives(arrival))
    }

    /// Records content sent by datagram or over a stream, and returns its number.
    mutating func note(
        _ content: Recording.Datagram.Content, from sender: Int, to receiver: Int,
        at now: TrueTime, _ fate: Recording.Datagram.Fate
    ) -> Int {
        recording.datagrams.append(
            Recording.Datagram(
                sender: sender, receiver: receiver, content: content, departure: now,
                cause: newest[sender], fate: fate))
        return recording.datagrams.count - 1
    }

    // MARK: The world

    /// The world did something to a peer, or to the network.
    mutating func note(_ event: WorldEvent, to peer: Int?, at now: TrueTime) {
        var state: Recording.State?
        if let peer, let runsCommand = event.runsCommand {
            states[peer]?.runsCommand = runsCommand
            state = states[peer]
        }
        arriving = nil
        add(Recording.Event(time: now, peer: peer, cause: .world(event), state: state))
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
        electionDeadline = inspection.electionDeadline.map { clock.time(of: $0) }
        lease = inspection.lease.map {
            let start = clock.time(of: $0.lowerBound)
            return start..<max(start, clock.time(of: $0.upperBound))
        }
    }
}

extension WorldEvent {
    /// Whether the service runs from here on; `nil` if the event is about something else.
    fileprivate var runsCommand: Bool? {
        if case .commandStarted = self { true } else { self == .commandEnded ? false : nil }
    }
}

extension NodeStep {
    /// Whether the step is worth showing; a completed write usually is not.
    fileprivate var isShown: Bool {
        if case .persisted = event { !output.observations.isEmpty } else { true }
    }
}
