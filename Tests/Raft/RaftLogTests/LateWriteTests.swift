import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("A write that was postponed by a full disk does not mark later changes as saved")
struct LateWriteTests {
    private var follower = Scenario.following(1)

    /// Takes a snapshot for which the disk has no room, and returns the part of the write that is
    /// still pending.
    private mutating func postponeSnapshot() throws -> DurableChange {
        follower.receive(.append(5, by: 1, LogEntry.of([5], after: 0), commit: 1), from: 1)
        let snapshot = Snapshot(last: .at(1, term: 5), data: [1])
        let change = try #require(follower.stepWithoutDisk(.snapshotTaken(snapshot)).saved)
        follower.stepWithoutDisk(.persisted(change.withoutLog))
        return change.logOnly
    }

    @Test(
        "a follower does not mistake a delayed snapshot write for the write of a newer entry"
    )
    mutating func entry() throws {
        let late = try postponeSnapshot()
        let append = Message.append(5, by: 1, after: .at(1, term: 5), LogEntry.of([5], after: 1))
        let own = follower.stepWithoutDisk(.received(append, from: 1, sequence: 4)).saved
        #expect(follower.stepWithoutDisk(.persisted(late)) == .nothing)
        #expect(follower.node.persistedIndex == 1)
        follower.stepWithoutDisk(.persisted(try #require(own)))
        #expect(follower.reportedMatch == 2)
    }

    @Test(
        "a candidate does not mistake a delayed snapshot write for the write of its own vote"
    )
    mutating func vote() throws {
        let late = try postponeSnapshot()
        let timeoutNow = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 4)
        let own = follower.stepWithoutDisk(timeoutNow).saved
        follower.receive(.voted(true, 6), from: 2)
        follower.stepWithoutDisk(.persisted(late))
        #expect(follower.node.state == .candidate)
        follower.stepWithoutDisk(.persisted(try #require(own)))
        #expect(follower.node.state == .leader)
    }
}
