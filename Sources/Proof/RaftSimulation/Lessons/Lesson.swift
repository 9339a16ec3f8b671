internal import Raft
internal import RaftServer

/// One or more recorded runs, with a narration that explains them.
///
/// Lessons are run on demand, so they show the current algorithm. Every step states facts that must
/// hold in the recording at its moment; otherwise the lesson has a gap.
package struct Lesson: Sendable, CustomStringConvertible {
    /// The name of its file.
    package let name: String

    package let title, introduction: String

    private(set) var recordings: [Recording] = []

    /// The narration, in order.
    private(set) var passages: [Passage] = []

    /// The lesson that is best read after this one.
    private(set) var next: (name: String, title: String)?

    /// The statements that the recordings do not support.
    package private(set) var gaps: [String] = []

    /// The index of the event at which the search for the next step starts.
    private var place = 0

    /// A sentence about a moment.
    struct Passage: Sendable {
        /// The run, and the event in it, by their indices.
        let recording, event: Int

        /// The sentence, and further explanation that is shown on request.
        let text: String, details: String?

        /// The moments that the sentence refers to, which must be visible.
        let sights: [TrueTime]

        /// The verified facts, in their fixed wording.
        let facts: [String]
    }

    /// All lessons, in the order in which they are best read.
    package static let all: [Lesson] = {
        var lessons: [Lesson] = [
            .firstElection, .splitVote, .deadLeader, .partition, .preVote, .lease, .fencingToken,
            .figure8,
        ]
        for (place, next) in lessons.enumerated().dropFirst() {
            lessons[place - 1].next = (next.name, next.title)
        }
        return lessons
    }()

    init(_ name: String, _ title: String, _ introduction: String) {
        (self.name, self.title, self.introduction) = (name, title, introduction)
    }

    package var description: String { name }

    /// Adds the run that the following steps narrate.
    mutating func play(_ scenario: ScriptedCluster, as title: String) {
        guard var recording = scenario.cluster.recording else { return }
        recording.title = title
        recording.command = "raftsim --stories stories"
        recordings.append(recording)
        gaps += scenario.cluster.violations.map { "\(title): \($0)" }
        place = 0
    }

    /// Says a sentence, which rests on these facts, about the next moment of this kind in the run.
    ///
    /// With `showsRest`, the time since the last step is shown in full, though nothing happens.
    mutating func say(
        _ moment: Moment, _ text: String, _ facts: [Fact], _ details: String? = nil,
        showsRest: Bool = false
    ) {
        let run = recordings.count - 1
        let recording = recordings[run]
        let scenes = recording.events.indices[place...].lazy.map {
            Scene(recording: recording, place: $0)
        }
        guard let scene = scenes.first(where: moment.matches) else {
            return gaps.append("\(text) (This does not happen.)")
        }
        var sights: [TrueTime] = []
        for fact in facts {
            if let sight = fact.check(scene) {
                sights.append(sight)
            } else {
                gaps.append("\(text) (It is not so that \(fact.words).)")
            }
        }
        if showsRest {
            let last = recording.events[max(0, place - 1)].time.microseconds
            let rest = stride(from: last, to: scene.event.time.microseconds, by: 10_000)
            sights += rest.map(TrueTime.init)
        }
        place = scene.place + 1
        passages.append(
            Passage(
                recording: run, event: scene.place, text: text, details: details, sights: sights,
                facts: facts.map(\.words)))
    }
}

extension ScriptedCluster {
    /// A new cluster for a lesson, with the defaults of `raftd` and, usually, a service.
    init(lessonOf peers: Int, hasService: Bool = true, isProbing: Bool = true, seed: UInt64? = nil)
    {
        self.init(peers: peers, seed: seed) { settings in
            settings.timing = Timing(isProbing: isProbing)
            settings.hasStateMachine = hasService
            settings.hasGuards = hasService
            if hasService {
                settings.command = CommandSettings(name: "service", exitPolicy: .restart)
            }
        }
    }
}
