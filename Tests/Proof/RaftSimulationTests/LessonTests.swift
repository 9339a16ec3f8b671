@testable import RaftSimulation
import Testing

@Suite("Lessons")
struct LessonTests {
    @Test("every statement in a lesson matches what happens in its run", arguments: Lesson.all)
    func isTrue(_ lesson: Lesson) {
        #expect(lesson.gaps == [])
        #expect(lesson.passages.count >= 5)
        #expect(lesson.recordings.count <= 2)
    }

    @Test("every peer and every term that a sentence names is checked", arguments: Lesson.all)
    func isChecked(_ lesson: Lesson) {
        for passage in lesson.passages {
            let facts = passage.facts.joined(separator: "; ")
            #expect(!facts.isEmpty, "\(passage.text)")
            for name in passage.text.matches(of: /[Pp]eer \d|term \d|token \d/).map(\.output) {
                #expect(facts.contains(name.lowercased()), "\(passage.text) – \(facts)")
            }
        }
    }

    @Test("a lesson goes forward in time within each of its runs", arguments: Lesson.all)
    func goesForward(_ lesson: Lesson) {
        for (one, next) in zip(lesson.passages, lesson.passages.dropFirst()) {
            #expect((one.recording, one.event) < (next.recording, next.event))
        }
    }

    @Test("a step is one sentence of 17 words at most", arguments: Lesson.all)
    func isShort(_ lesson: Lesson) {
        for text in lesson.passages.map(\.text) {
            #expect(text.split(separator: " ").count <= 17, "\(text)")
            #expect(text.hasSuffix(".") && !text.contains(". "), "\(text)")
        }
    }

    @Test("each lesson leads to the next one")
    func order() {
        let lessons = Lesson.all
        #expect(Set(lessons.map(\.name)).count == lessons.count)
        #expect(lessons.map(\.next?.name) == lessons.dropFirst().map(\.name) + [nil])
    }
}
