internal import Raft
internal import RaftServer

/// One or more recorded runs, with a narration that explains them.
///
/// Lessons are run on demand, so they show the current algorithm. Every step states facts that must
/// hold in the recording at its moment; otherwise the lesson has a gap.
package struct Lesson: Sendable {
    /// The name of its file.
    package let name: String

    /// The recordings and their narration.
    package private(set) var runs = RecordedRuns(of: [])

    /// The statements that the recordings do not support.
    package private(set) var gaps: [String] = []

    /// The index of the event at which the search for the next step starts.
    private var place = 0

    /// All lessons, in the order in which they are best read.
    package static let all: [Lesson] = {
        var lessons: [Lesson] = [
            .firstElection, .splitVote, .deadLeader, .partition, .preVote, .lease, .fencingToken,
            .figure8,
        ]
        for (place, next) in lessons.enumerated().dropFirst() {
            lessons[place - 1].runs.next = .init(name: next.name, title: next.runs.title ?? "")
        }
        return lessons
    }()

    init(_ name: String, _ title: String, _ introduction: String) {
        self.name = name
        runs.title = title
        runs.introduction = introduction
    }

    /// Adds the run that the following steps narrate.
    mutating func play(_ scenario: ScriptedCluster, as title: String) {
        guard var recording = scenario.cluster.recording else { return }
        recording.title = title
        recording.command = "raftsim --stories stories"
        runs.recordings.append(recording)
        gaps += scenario.cluster.violations.map { "\(title): \($0)" }
        place = 0
    }

    /// Says something about the next moment of this kind in the run.
    ///
    /// - Parameters:
    ///   - moment: When it is said.
    ///   - text: The sentence.
    ///   - facts: The facts that must hold for the sentence to be true.
    ///   - details: Further explanation, shown on request.
    ///   - showsRest: Whether the time since the last step is shown in full, though nothing happens.
    mutating func say(
        _ moment: Moment, _ text: String, _ facts: [Fact], _ details: String? = nil,
        showsRest: Bool = false
    ) {
        let run = runs.recordings.count - 1
        let recording = runs.recordings[run]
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
        runs.passages.append(
            RecordedRuns.Passage(
                recording: run, event: scene.place, text: text, details: details, sights: sights,
                facts: facts.map(\.words)))
    }
}

extension Lesson: CustomStringConvertible {
    package var description: String { name }
}

extension ScriptedCluster {
    /// A new cluster for a lesson, with the defaults of `raftd` and a service.
    ///
    /// - Parameters:
    ///   - peers: How many there are.
    ///   - hasService: Whether the leader runs a service.
    ///   - isProbing: Whether followers ask a silent leader, or only wait for their election timers.
    ///   - seed: The seed for the nodes' timeouts; `nil` makes them as short as possible.
    init(
        lessonOf peers: Int, hasService: Bool = true, isProbing: Bool = true, seed: UInt64? = nil
    ) {
        var settings = Settings(peers: peers, seed: seed ?? 0)
        settings.timing = Timing(isProbing: isProbing)
        settings.leavesNothingToChance = seed == nil
        settings.hasStateMachine = hasService
        settings.hasGuards = hasService
        settings.command =
            hasService ? CommandSettings(name: "service", exitPolicy: .restart) : nil
        self.init(settings)
    }
}
