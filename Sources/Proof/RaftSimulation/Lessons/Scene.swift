internal import Raft

/// A recorded run at one of its events.
struct Scene {
    let recording: Recording

    /// The event, by its index.
    let place: Int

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
}

/// A kind of moment that a step may be about.
struct Moment: Sendable {
    let matches: @Sendable (Scene) -> Bool

    static let beginning = Moment { _ in true }

    /// A peer reports something of this kind.
    static func says(_ peer: Int, _ kind: Observation.Kind) -> Moment {
        Moment { $0.peer == peer && $0.event.says(kind) }
    }

    static func anySays(_ kind: Observation.Kind) -> Moment { Moment { $0.event.says(kind) } }

    /// The world does this to a peer, or to the network.
    static func world(_ kind: Recording.Cause.Kind, to peer: Int? = nil) -> Moment {
        Moment { $0.peer == peer && $0.event.cause.kind == kind }
    }

    /// The fact holds for the first time since the last step.
    static func once(_ fact: Fact) -> Moment { Moment { fact.check($0) != nil } }
}

extension Recording.Event {
    func says(_ kind: Observation.Kind) -> Bool { observations.contains { $0.kind == kind } }
}
