internal import Raft

/// A recorded run at one of its events.
struct Scene {
    let recording: Recording

    /// The event, by its index.
    let place: Int

    var event: Recording.Event { recording.events[place] }

    /// The peer that the event happens to, by its id; `nil` if it happens to the network.
    var peer: Int? { event.peer.map { Int(recording.peers[$0].number) } }

    /// The scene and all earlier ones, the newest first.
    var history: some Sequence<Scene> {
        (0...place).reversed().lazy.map { Scene(recording: recording, place: $0) }
    }

    /// A peer's state; `nil` before its first event.
    func state(of peer: Int) -> Recording.State? {
        history.first { $0.peer == peer && $0.event.state != nil }?.event.state
    }
}

/// A kind of moment that a step may be about.
struct Moment: Sendable {
    let matches: @Sendable (Scene) -> Bool

    /// The first event.
    static let beginning = Moment { _ in true }

    /// A peer reports something of this kind.
    static func says(_ peer: Int, _ kind: Observation.Kind) -> Moment {
        Moment { scene in
            scene.peer == peer && scene.event.observations.contains { $0.kind == kind }
        }
    }

    /// Any peer reports something of this kind.
    static func anySays(_ kind: Observation.Kind) -> Moment {
        Moment { scene in scene.event.observations.contains { $0.kind == kind } }
    }

    /// The world does this to a peer, or to the network.
    static func world(_ kind: Recording.Cause.Kind, to peer: Int? = nil) -> Moment {
        Moment { $0.peer == peer && $0.event.cause.kind == kind }
    }

    /// The fact holds for the first time since the last step.
    static func once(_ fact: Fact) -> Moment { Moment { fact.check($0) != nil } }
}
