import Testing

@testable import Raft

@Suite("A write that found the disk full, and ends later, saves no later change")
struct LateWriteTests {
    private var follower = Scenario.following(1)

    /// Takes a snapshot for which the disk has no room, and returns the write that is left.
    private mutating func postponeSnapshot() throws -> DurableChange {
        follower.receive(.append(5, by: 1, LogEntry.of([5], after: 0), commit: 1), from: 1)
        let snapshot = Snapshot(last: .at(1, term: 5), data: [1])
        let change = try #require(follower.stepWithoutDisk(.snapshotTaken(snapshot)).saved)
        follower.stepWithoutDisk(.persisted(change.withoutLog))
        return change.logOnly
    }

    @Test("an entry that comes during that write is acknowledged only after its own write")
    mutating func entry() throws {
        let late = try postponeSnapshot()
        let append = Message.append(5, by: 1, after: .at(1, term: 5), LogEntry.of([5], after: 1))
        let own = follower.stepWithoutDisk(.received(append, from: 1, sequence: 4)).saved
        #expect(follower.stepWithoutDisk(.persisted(late)) == .nothing)
        #expect(follower.node.persistedIndex == 1)
        follower.stepWithoutDisk(.persisted(try #require(own)))
        #expect(follower.toldMatch == 2)
    }

    @Test("a candidate that stands during that write wins only after its own vote is written")
    mutating func vote() throws {
        let late = try postponeSnapshot()
        let order = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 4)
        let own = follower.stepWithoutDisk(order).saved
        follower.receive(.voted(true, 6), from: 2)
        follower.stepWithoutDisk(.persisted(late))
        #expect(follower.node.state == .candidate)
        follower.stepWithoutDisk(.persisted(try #require(own)))
        #expect(follower.node.state == .leader)
    }
}
