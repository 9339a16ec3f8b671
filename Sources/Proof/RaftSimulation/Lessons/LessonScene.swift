internal import Raft

/// One moment in a recorded run, at which a lesson can inspect the peers' states and the earlier
/// events.
///
/// Methods identify peers by their ids, which begin at 1.
struct LessonScene {
    let recording: Recording

    /// The index in `recording.events` of the last event that has happened by this moment.
    let eventIndex: Int

    /// The time between the event at `eventIndex` and this moment, in microseconds.
    var delay: Int64 = 0

    var time: TrueTime { event.time + delay }

    var event: Recording.Event { recording.events[eventIndex] }

    /// The id of the peer to which the scene's event happens, or `nil` if it happens to the
    /// network.
    var peer: Int? { event.peer.map { $0 + 1 } }

    var peers: ClosedRange<Int> { 1...recording.peers.count }

    /// Returns a peer's most recent matching event up to this moment.
    ///
    /// If `peer` is `nil`, the events of the network are searched instead.
    func lastEvent(of peer: Int?, where matches: (Recording.Event) -> Bool) -> Recording.Event? {
        recording.events[...eventIndex].last { $0.peer.map { $0 + 1 } == peer && matches($0) }
    }

    /// Returns a peer's state in this scene, or `nil` if no state has been recorded for the peer
    /// yet.
    func state(of peer: Int) -> Recording.RecordedPeerState? {
        lastEvent(of: peer) { $0.state != nil }?.state
    }

    /// Returns the time at which a peer's most recent lease expires, or `nil` if the peer has not
    /// had a lease.
    func leaseEnd(of peer: Int) -> TrueTime? {
        lastEvent(of: peer) { $0.state?.lease != nil }?.state?.lease?.upperBound
    }

    /// Returns the datagrams from `sender` that have reached `receiver` by this scene, in the order
    /// in which they were sent.
    func arrivedDatagrams(from sender: Int, to receiver: Int) -> [Recording.Datagram] {
        recording.datagrams.filter {
            $0.sender + 1 == sender && $0.receiver + 1 == receiver && ($0.arrival ?? .never) <= time
        }
    }
}

/// A rule for finding the moment in a recorded run at which a lesson's narration continues.
struct SceneFinder: Sendable {
    /// Returns the first matching scene after `last`, or `nil` if the run has none.
    ///
    /// `last` is the scene of the previous passage, or `nil` to search from the beginning of the
    /// run.
    let find: @Sendable (Recording, _ last: LessonScene?) -> LessonScene?

    static let beginning = SceneFinder.first { _ in true }

    /// Returns a finder for the next event whose scene satisfies a predicate.
    private static func first(_ matches: @escaping @Sendable (LessonScene) -> Bool) -> SceneFinder {
        SceneFinder { recording, last in
            recording.events.indices.dropFirst(last.map { $0.eventIndex + 1 } ?? 0).lazy
                .map { LessonScene(recording: recording, eventIndex: $0) }.first(where: matches)
        }
    }

    /// Returns a finder for the moment that lies this long after the previous passage, whether or
    /// not an event happens then.
    ///
    /// For the first passage, the time counts from the beginning of the recording.
    static func after(_ duration: Duration) -> SceneFinder {
        SceneFinder { recording, last in
            let time = (last?.time ?? recording.begin) + duration.microseconds
            guard time <= recording.end,
                let index = recording.events.lastIndex(where: { $0.time <= time })
            else { return nil }
            return LessonScene(
                recording: recording, eventIndex: index, delay: time - recording.events[index].time)
        }
    }

    /// Returns a finder for the next step in which this peer logs an event of this kind.
    static func whenPeerLogs(_ peer: Int, _ kind: Observation.Kind) -> SceneFinder {
        first { $0.peer == peer && $0.event.hasObservation(kind) }
    }

    static func whenAnyPeerLogs(_ kind: Observation.Kind) -> SceneFinder {
        first { $0.event.hasObservation(kind) }
    }

    /// Returns a finder for the next event of this kind that happens to a peer or, if `peer` is
    /// `nil`, to the network.
    static func nextEvent(_ kind: Recording.EventCause.EventKind, to peer: Int? = nil)
        -> SceneFinder
    {
        first { $0.peer == peer && $0.event.cause.kind == kind }
    }

    /// Returns a finder for the next event at which this assertion holds.
    static func firstSatisfying(_ fact: LessonAssertion) -> SceneFinder {
        first { fact.check($0) != nil }
    }
}

/// A short label that a lesson's page writes next to the timeline of a peer.
struct TimelineLabel: ExpressibleByStringInterpolation, Sendable {
    /// The fixed text of the label, or `nil` if the label describes the peer's election timer.
    private let text: String?

    /// A label that says when the peer's election timer expires.
    static let timer = TimelineLabel(nil)

    private init(_ text: String?) { self.text = text }

    init(stringLiteral text: String) { self.text = text }

    func resolvedText(for peer: Int, in scene: LessonScene) -> String {
        let state = scene.state(of: peer)
        // A simplified recording has a timeout event in place of the pre-votes.
        let isTimingOut = scene.peer == peer && scene.event.cause.kind == .timeout
        if text == nil, isTimingOut || state?.inspection.votes != nil { return "timer has run out" }
        // In a recording that is simplified for beginners, times count from the start of the
        // picture.
        let origin = scene.recording.isSimplified ? scene.recording.begin : .zero
        let end = state?.electionDeadline.map { ($0 - origin) / 1_000 }
        return text ?? end.map { "timer ends at \($0) ms" } ?? "no timer"
    }
}

extension Recording.Event {
    func hasObservation(_ kind: Observation.Kind) -> Bool {
        observations.contains { $0.kind == kind }
    }
}
