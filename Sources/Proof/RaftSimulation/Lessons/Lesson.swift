internal import Raft
internal import RaftGuard
internal import RaftService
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

    /// The scene of the last step in the current run.
    private var last: Scene?

    /// The parts of the picture that the following steps leave out, because none has explained them.
    var untaught: [Topic] = []

    /// A part of the picture; the words are those of the JSON.
    enum Topic: String, Sendable { case roles, timers, terms }

    /// How much of the time before it a step shows.
    enum View: Sendable {
        /// Everything since the last step, with the rests folded.
        case sinceLastStep
        /// The same, with the rests in full.
        case unfolded
        /// Only the last moments, so that each arrow can be read.
        case close

        /// The longest time that a close view shows, in microseconds.
        static let closeSpan: Int64 = 15_000
    }

    /// A sentence about a moment.
    struct Passage: Sendable {
        /// The run, and the event in it, by their indices.
        let recording, event: Int

        /// The moment: that of the event, or a later one before the next event.
        let time: TrueTime

        /// The sentence, and further explanation that is shown on request.
        let text: String, details: String?

        let view: View

        /// The moments that the sentence refers to, which must be visible.
        let sights: [TrueTime]

        /// Words beside the lanes of the peers with these ids.
        let notes: [(peer: Int, words: String)]

        let untaught: [Topic]

        /// The verified facts, in their fixed wording.
        let facts: [String]
    }

    /// All lessons, in the order in which they are best read.
    package static let all: [Lesson] = {
        var lessons: [Lesson] = [
            .whatIsRaft, .commit, .firstElection, .splitVote, .deadLeader, .partition, .preVote,
            .lease, .fencingToken, .figure8, .figure10,
        ]
        for (place, next) in lessons.enumerated().dropFirst() {
            lessons[place - 1].next = (next.name, next.title)
        }
        return lessons
    }()

    init(_ name: String, _ title: String, _ introduction: String) {
        self.name = name
        self.title = title
        self.introduction = introduction
    }

    package var description: String { name }

    /// Adds the run that the following steps narrate; `edit` can leave things out.
    mutating func play(
        _ scenario: ScriptedCluster, as title: String, edit: (inout Recording) -> Void = { _ in }
    ) {
        guard var recording = scenario.cluster.recording else { return }
        recording.title = title
        recording.command = "raftsim --stories stories"
        edit(&recording)
        recordings.append(recording)
        gaps += scenario.cluster.violations.map { "\(title): \($0)" }
        last = nil
    }

    /// Says a sentence, which rests on these facts, about the next moment of this kind in the run.
    ///
    /// The `notes` stand beside the lanes of the peers with these ids.
    mutating func say(
        _ moment: Moment, _ text: String, _ facts: [Fact], _ details: String? = nil,
        view: View = .sinceLastStep, notes: KeyValuePairs<Int, Note> = [:]
    ) {
        let run = recordings.count - 1
        guard let scene = moment.find(recordings[run], last) else {
            return gaps.append("\(text) (This does not happen.)")
        }
        for fact in facts where fact.check(scene) == nil {
            gaps.append("\(text) (It is not so that \(fact.words).)")
        }
        passages.append(
            Passage(
                recording: run, event: scene.place, time: scene.time, text: text, details: details,
                view: view, sights: sights(of: facts, in: scene, view),
                notes: notes.map { ($0.key, $0.value.words(about: $0.key, in: scene)) },
                untaught: untaught, facts: facts.map(\.words)))
        last = scene
    }

    /// Shows a part of the picture from the next step on.
    mutating func teach(_ topic: Topic) { untaught.removeAll { $0 == topic } }

    private func sights(of facts: [Fact], in scene: Scene, _ view: View) -> [TrueTime] {
        let sights = facts.compactMap { $0.check(scene) } + [scene.time]
        switch view {
        case .sinceLastStep: return sights
        case .close: return sights.filter { scene.time - $0 <= View.closeSpan }
        case .unfolded:
            let start = last?.time ?? scene.recording.begin
            let rest = stride(from: start.microseconds, to: scene.time.microseconds, by: 10_000)
            return sights + rest.map(TrueTime.init)
        }
    }
}

extension ScriptedCluster {
    /// A new cluster for a lesson, with the defaults of `raftd` and, usually, a service.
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

    /// How long the election timer of a peer still runs; zero for a leader.
    func timeLeft(of peer: Int) -> Duration {
        node(peer).electionDeadline.map { $0 - cluster.clock(index(peer)) } ?? .zero
    }
}
