import Raft
import Testing

@testable import RaftTestKit

/// "Updated on stable storage before responding to RPCs" (Figure 2, Persistent state).
@Suite("Durable state is saved before any reply is sent")
struct OutputTests {
    struct DiskFailed: Error {}

    private func step(_ scenario: Scenario, _ event: Event) -> Output {
        var scenario = scenario
        var node = scenario.node
        return node.handle(event, at: scenario.now, using: &scenario.generator)
    }

    private func grant() -> Output {
        step(.waiting(), .received(.vote(6, for: 1), from: 1, sequence: 3))
    }

    @Test("a peer sends neither a vote nor an acknowledgement if saving to disk fails")
    func failure() {
        let entries = Message.append(5, by: 1, LogEntry.of([5], after: 0))
        for output in [grant(), step(.waiting(), .received(entries, from: 1, sequence: 3))] {
            #expect(output.requests.isEmpty)
            var messages: [Envelope] = []
            #expect(throws: DiskFailed.self) {
                messages = try output.release { _ throws(DiskFailed) in throw DiskFailed() }
                    .replies
            }
            #expect(messages.isEmpty)
        }
    }

    @Test("a peer saves a change once, and only then sends its replies")
    func success() {
        var saves: [DurableChange] = []
        let messages = grant().release { saves.append($0) }.replies
        #expect(saves == [DurableChange(state: .remembering(6, vote: 1), log: nil)])
        #expect(messages == [Envelope(to: 1, sequence: 3, message: .voted(true, 6, lease: .zero))])
    }

    @Test(
        "a candidate sends vote requests before its own vote is saved, but holds back its replies until then"
    )
    func candidacy() {
        let timeoutNow = Message.timeoutNow(5, from: 1)
        let output = step(.following(1), .received(timeoutNow, from: 1, sequence: 3))
        #expect(output.requests.map(\.message.brief) == ["transfer6", "transfer6"])
        var saves: [DurableChange] = []
        let replies = output.release { saves.append($0) }.replies
        #expect(saves == [DurableChange(state: .remembering(6, vote: 0), log: nil)])
        #expect(replies.map(\.message.brief) == ["ack6"])
    }

    @Test("a step that changes no durable state saves nothing")
    func unchanged() {
        let output = step(.following(1), .received(.append(5, by: 1), from: 1, sequence: 3))
        let messages = output.release { _ in Issue.record("there is nothing to save") }.replies
        let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: 0)
        #expect(messages == [Envelope(to: 1, sequence: 3, message: .appendEntriesReply(reply))])
    }

    @Test("a new term and new entries from the same step are saved in a single write")
    func together() {
        let entries = LogEntry.of([6], after: 0)
        let request = Message.append(6, by: 1, entries)
        var saves: [DurableChange] = []
        _ = step(.waiting(), .received(request, from: 1, sequence: 3)).release { saves.append($0) }
        let change = LogChange(start: 1, entries: entries)
        #expect(saves == [DurableChange(state: .remembering(6), log: change)])
    }
}
