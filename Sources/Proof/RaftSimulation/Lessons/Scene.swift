internal import Raft

/// A recorded run at one of its events.
struct Scene {
    let recording: Recording

    /// The event, by its index.
    let place: Int

    /// How long after the event the scene is, in microseconds.
    var delay: Int64 = 0

    var time: TrueTime { event.time + delay }

    var event: Recording.Event { recording.events[place] }

    /// The peer that the event happens to, by its id; `nil` if it happens to the network.
    var peer: Int? { event.peer.map { $0 + 1 } }

    var peers: ClosedRange<Int> { 1...recording.peers.count }

    /// The newest event up to this scene that happens to a peer, or to the network, and matches.
    func last(of peer: Int?, where matches: (Recording.Event) -> Bool) -> Recording.Event? {
        recording.events[...place].last { $0.peer.map { $0 + 1 } == peer && matches($0) }
    }

    /// A peer's state; `nil` before its first event.
    func state(of peer: Int) -> Recording.State? { last(of: peer) { $0.state != nil }?.state }

    /// When the last lease of a peer runs out; `nil` if it never had one.
    func leaseEnd(of peer: Int) -> TrueTime? {
        last(of: peer) { $0.state?.lease != nil }?.state?.lease?.upperBound
    }

    /// The datagrams of one peer that have reached another one, in the order sent.
    func arrived(from sender: Int, to receiver: Int) -> [Recording.Datagram] {
        recording.datagrams.filter {
            $0.sender + 1 == sender && $0.receiver + 1 == receiver && ($0.arrival ?? .never) <= time
        }
    }
}

/// A kind of moment that a step may be about.
struct Moment: Sendable {
    /// Finds the scene in a run, after that of the last step.
    let find: @Sendable (Recording, _ last: Scene?) -> Scene?

    static let beginning = Moment.first { _ in true }

    /// The next event that matches.
    private static func first(_ matches: @escaping @Sendable (Scene) -> Bool) -> Moment {
        Moment { recording, last in
            recording.events.indices.dropFirst(last.map { $0.place + 1 } ?? 0).lazy
                .map { Scene(recording: recording, place: $0) }.first(where: matches)
        }
    }

    /// So long after the last step, or after the beginning, whether or not anything happens then.
    static func after(_ span: Duration) -> Moment {
        Moment { recording, last in
            let time = (last?.time ?? recording.begin) + span.microseconds
            guard time <= recording.end,
                let place = recording.events.lastIndex(where: { $0.time <= time })
            else { return nil }
            return Scene(
                recording: recording, place: place, delay: time - recording.events[place].time)
        }
    }

    /// A peer reports something of this kind.
    static func says(_ peer: Int, _ kind: Observation.Kind) -> Moment {
        first { $0.peer == peer && $0.event.says(kind) }
    }

    static func anySays(_ kind: Observation.Kind) -> Moment { first { $0.event.says(kind) } }

    /// This happens to a peer, or to the network.
    static func world(_ kind: Recording.Cause.Kind, to peer: Int? = nil) -> Moment {
        first { $0.peer == peer && $0.event.cause.kind == kind }
    }

    /// The fact holds for the first time since the last step.
    static func once(_ fact: Fact) -> Moment { first { fact.check($0) != nil } }
}

/// A few words that a step writes beside the lane of a peer.
struct Note: ExpressibleByStringInterpolation, Sendable {
    private let text: String?

    /// When the election timer of the peer runs out.
    static let timer = Note(nil)

    private init(_ text: String?) { self.text = text }

    init(stringLiteral text: String) { self.text = text }

    func words(about peer: Int, in scene: Scene) -> String {
        let state = scene.state(of: peer)
        if text == nil, state?.inspection.votes != nil { return "timer has run out" }
        // The clock of a plain run starts where its picture does.
        let origin = scene.recording.isPlain ? scene.recording.begin : .zero
        let end = state?.electionDeadline.map { ($0 - origin) / 1_000 }
        return text ?? end.map { "timer ends at \($0) ms" } ?? "no timer"
    }
}

extension Recording.Event {
    func says(_ kind: Observation.Kind) -> Bool { observations.contains { $0.kind == kind } }
}
