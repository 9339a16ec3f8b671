import Raft
@testable import RaftSimulation
import Testing

@Suite("The lessons that raftsim writes as web pages")
struct LessonTests {
    @Test(
        "every statement in a tutorial lesson matches what happens in its simulated run",
        arguments: Lesson.all)
    func isTrue(_ lesson: Lesson) {
        #expect(lesson.unsupportedClaims == [])
        #expect(lesson.passages.count >= 5)
        #expect(lesson.recordings.count <= 2)
    }

    @Test(
        "every peer and term mentioned in a tutorial lesson is verified against the simulation",
        arguments: Lesson.all)
    func isChecked(_ lesson: Lesson) {
        for passage in lesson.passages {
            let facts = passage.assertionTexts.joined(separator: "; ")
            #expect(!facts.isEmpty, "\(passage.text)")
            for name in passage.text.matches(of: /[Pp]eer \d|term \d|token \d/).map(\.output) {
                #expect(facts.contains(name.lowercased()), "\(passage.text) – \(facts)")
            }
        }
    }

    @Test(
        "every duration mentioned in a tutorial lesson is verified against the simulation",
        arguments: Lesson.all)
    func hasCheckedFigures(_ lesson: Lesson) {
        for passage in lesson.passages {
            let words = "\(passage.text) \(passage.details ?? "")"
            for figure in words.matches(of: /(?:\d+ and )?\d+ ms/).map(\.output) {
                #expect(
                    passage.assertionTexts.contains { $0.contains(" \(figure)") },
                    "\(figure): \(words)")
            }
        }
    }

    @Test(
        "the first two tutorial lessons show only the RPCs of the Raft paper",
        arguments: Lesson.all.prefix(2))
    func isPlain(_ lesson: Lesson) throws {
        let recording = try #require(lesson.recordings.first)
        #expect(
            recording.events.allSatisfy {
                $0.state?.lease == nil && !$0.hasObservation(.preVoteStarted)
            })
        for (number, datagram) in recording.datagrams.enumerated() {
            #expect(!datagram.content.contains(/Probe|preVote":true/))
            #expect(datagram.sendingEvent.map { recording.events[$0].time } == datagram.departure)
            guard let receivingEvent = datagram.receivingEvent else { continue }
            #expect(recording.events[receivingEvent].cause == .datagram(number))
        }
    }

    @Test("the run with the split vote shows no pre-vote, and the lesson says that it is left out")
    func splitVoteLeavesOutPreVotes() throws {
        let lesson = try #require(Lesson.all.first { $0.name == "split-vote" })
        let recording = try #require(lesson.recordings.first)
        #expect(!recording.datagrams.contains { $0.content.contains(#""preVote":true"#) })
        #expect(!recording.events.contains { $0.hasObservation(.preVoteStarted) })
        #expect(lesson.passages.first?.details?.contains("leaves out the pre-votes") == true)
    }

    @Test(
        "the first two lessons introduce their technical terms in order, at most one per step",
        arguments: zip(
            Lesson.all,
            [
                ["follower", "timeout", "candidate", "term", "vote", "majority", "heartbeat"],
                ["append", "majority", "apply", "catches up"],
            ]))
    func introduces(_ lesson: Lesson, _ words: [String]) {
        let steps = words.compactMap { word in lesson.passages.firstIndex { $0.text.contains(word) }
        }
        #expect(steps == Set(steps).sorted(), "\(steps)")
        #expect(steps.count == words.count, "\(steps)")
    }

    @Test(
        "the first lesson hides roles, timers and terms until the step that explains them",
        arguments: [(Lesson.HideableTopic.roles, "follower"), (.timers, "timer"), (.terms, "term")])
    func drawsWhatIsTaught(_ topic: Lesson.HideableTopic, _ word: String) throws {
        let passages = Lesson.all[0].passages
        let first = try #require(passages.firstIndex { $0.text.contains(word) })
        #expect(
            passages.map { $0.hiddenTopics.contains(topic) } == passages.indices.map { $0 < first })
    }

    @Test(
        "the steps of a lesson are in chronological order within each simulated run",
        arguments: Lesson.all)
    func goesForward(_ lesson: Lesson) {
        for (one, next) in zip(lesson.passages, lesson.passages.dropFirst()) {
            #expect((one.recording, one.time) < (next.recording, next.time), "\(next.text)")
        }
    }

    @Test("each step of a lesson is a single sentence of at most 17 words", arguments: Lesson.all)
    func isShort(_ lesson: Lesson) {
        for text in lesson.passages.map(\.text) {
            #expect(text.split(separator: " ").count <= 17, "\(text)")
            #expect(text.hasSuffix("."), "\(text)")
            #expect(!text.contains(". "), "\(text)")
        }
    }

    @Test("each lesson has a unique name and links to the next lesson")
    func order() {
        let lessons = Lesson.all
        #expect(Set(lessons.map(\.name)).count == lessons.count)
        #expect(lessons.map(\.next?.name) == lessons.dropFirst().map(\.name) + [nil])
    }
}
