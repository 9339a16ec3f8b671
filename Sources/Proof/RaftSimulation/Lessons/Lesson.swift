internal import Raft
internal import RaftGuard
internal import RaftService

/// A tutorial about Raft that consists of one or more recorded runs and a narration that explains
/// them.
///
/// `raftsim --stories` writes each lesson as a web page. The runs are simulated whenever a lesson
/// is created, so they always show the current algorithm.
///
/// To build a lesson, script a `ScriptedCluster` and pass it to `addScriptedRun(_:as:edit:)`. Then
/// call `narrate(_:_:_:_:view:notes:)` for each step of the narration, which is called a passage. A
/// passage has a `SceneFinder` that locates its moment in the run, a sentence for the reader, and
/// the `LessonAssertion` values on which that sentence relies.
///
/// The assertions keep the narration from going stale. Suppose that a sentence says that peer 2
/// leads term 2, but after a change to the algorithm peer 3 wins that election. The passage then
/// adds a message to ``unsupportedClaims``, and `raftsim` reports that the lesson is wrong.
package struct Lesson: Sendable, CustomStringConvertible {
    /// The name of the lesson's HTML file, without the extension.
    package let name: String

    package let title, introduction: String

    private(set) var recordings: [Recording] = []

    /// The steps of the narration, in order.
    private(set) var passages: [Passage] = []

    /// The lesson that should be read after this lesson, or `nil` if this is the last.
    private(set) var next: (name: String, title: String)?

    /// The error messages for narration that does not match the recorded runs, and for any
    /// violations in those runs.
    package private(set) var unsupportedClaims: [String] = []

    /// The moment that the most recent passage describes, or `nil` if the current run has no
    /// passage yet.
    private var previousScene: LessonScene?

    /// The parts of the picture that are hidden in the following passages, because the narration
    /// has not explained them yet.
    var hiddenTopics: [HideableTopic] = []

    /// A part of a lesson's picture that can be hidden until the narration has explained it.
    ///
    /// The raw values appear in the page's JSON.
    enum HideableTopic: String, Sendable { case roles, timers, terms }

    /// How much of the run the page shows, leading up to the moment that a passage of the narration
    /// describes.
    enum TimeWindow: Sendable {
        /// The page shows everything since the previous passage, but compresses the idle periods.
        case sinceLastStep
        /// The page shows everything since the previous passage, including the idle periods at full
        /// length.
        case unfolded
        /// The page shows only the last few milliseconds, so that the arrow of each datagram is
        /// legible.
        case close

        /// The longest time that the page shows for `close`, in microseconds.
        static let closeUpDuration: Int64 = 15_000
    }

    /// One step of a lesson's narration, which is a sentence about a moment in a recorded run.
    struct Passage: Sendable {
        /// The index of the run in the lesson's `recordings`.
        let recording: Int

        /// The index of the last event that has happened by the passage's moment.
        let event: Int

        /// The moment that the passage describes.
        ///
        /// It is at or after the time of `event`, and before the next event.
        let time: TrueTime

        /// The sentence that the page displays.
        let text: String

        /// A longer explanation that the page shows on request, or `nil` if there is none.
        let details: String?

        let view: TimeWindow

        /// The times that the sentence refers to, which the page must keep visible.
        let visibleTimes: [TrueTime]

        /// The labels that the page writes next to the peers' timelines, each with the id of its
        /// peer.
        let notes: [(peer: Int, words: String)]

        let hiddenTopics: [HideableTopic]

        /// The descriptions of the assertions that were checked for this passage.
        let assertionTexts: [String]
    }

    /// All lessons, in the recommended reading order.
    package static let all: [Lesson] = {
        var lessons: [Lesson] = [
            .whatIsRaft, .commit, .firstElection, .splitVote, .deadLeader, .partition, .preVote,
            .lease, .fencingToken, .figure8, .figure10,
        ]
        for (index, next) in lessons.enumerated().dropFirst() {
            lessons[index - 1].next = (next.name, next.title)
        }
        return lessons
    }()

    init(_ name: String, _ title: String, _ introduction: String) {
        self.name = name
        self.title = title
        self.introduction = introduction
    }

    package var description: String { name }

    /// Adds the recording of a scripted run, which the following passages then describe.
    ///
    /// `edit` can modify the recording first, for example to leave out details.
    mutating func addScriptedRun(
        _ scenario: ScriptedCluster, as title: String, edit: (inout Recording) -> Void = { _ in }
    ) {
        guard var recording = scenario.cluster.recording else { return }
        recording.title = title
        recording.command = "raftsim --stories stories"
        edit(&recording)
        recordings.append(recording)
        unsupportedClaims += scenario.cluster.violations.map { "\(title): \($0)" }
        previousScene = nil
    }

    /// Adds a passage to the narration, and checks the assertions on which its text relies.
    ///
    /// The passage describes the next moment that `finder` locates in the current run. If there is
    /// no such moment, or if an assertion fails, a message is added to `unsupportedClaims`. The
    /// `notes` are labels for the timelines of the peers with the given ids.
    mutating func narrate(
        _ finder: SceneFinder, _ text: String, _ facts: [LessonAssertion], _ details: String? = nil,
        view: TimeWindow = .sinceLastStep, notes: KeyValuePairs<Int, TimelineLabel> = [:]
    ) {
        let run = recordings.count - 1
        guard let scene = finder.find(recordings[run], previousScene) else {
            return unsupportedClaims.append("\(text) (This does not happen.)")
        }
        for fact in facts where fact.check(scene) == nil {
            unsupportedClaims.append("\(text) (It is not so that \(fact.text).)")
        }
        passages.append(
            Passage(
                recording: run, event: scene.eventIndex, time: scene.time, text: text,
                details: details,
                view: view, visibleTimes: timesToKeepVisible(for: facts, in: scene, view),
                notes: notes.map { ($0.key, $0.value.resolvedText(for: $0.key, in: scene)) },
                hiddenTopics: hiddenTopics, assertionTexts: facts.map(\.text)))
        previousScene = scene
    }

    /// Stops hiding a part of the picture, beginning with the next passage.
    mutating func reveal(_ topic: HideableTopic) { hiddenTopics.removeAll { $0 == topic } }

    private func timesToKeepVisible(
        for facts: [LessonAssertion], in scene: LessonScene, _ view: TimeWindow
    ) -> [TrueTime] {
        let times = facts.compactMap { $0.check(scene) } + [scene.time]
        switch view {
        case .sinceLastStep: return times
        case .close: return times.filter { scene.time - $0 <= TimeWindow.closeUpDuration }
        case .unfolded:
            // Requiring a moment every 10 ms keeps the page from compressing idle periods.
            let start = previousScene?.time ?? scene.recording.begin
            let ticks = stride(from: start.microseconds, to: scene.time.microseconds, by: 10_000)
            return times + ticks.map(TrueTime.init)
        }
    }
}

extension ScriptedCluster {
    /// Creates a cluster for a lesson, with the default timing of `raftd`.
    ///
    /// The cluster runs a service unless `hasService` is false.
    init(
        lessonOf peers: Int, newcomers: Int = 0, hasService: Bool = true, isProbing: Bool = true,
        seed: UInt64? = nil
    ) {
        self.init(peers: peers, seed: seed) { settings in
            settings.newcomers = newcomers
            settings.recordsMembers = newcomers > 0
            settings.timing = Timing(isProbing: isProbing)
            settings.hasStateMachine = hasService
            settings.hasGuards = hasService
            if hasService {
                settings.command = CommandSettings(name: "service", exitPolicy: .restart)
            }
        }
    }

    /// Returns the time until a peer's election timer expires, or zero if the peer has no timer
    /// because it is the leader.
    func timeUntilElection(of peer: Int) -> Duration {
        node(peer).electionDeadline.map { $0 - cluster.localTime(of: machineIndex(of: peer)) }
            ?? .zero
    }
}
