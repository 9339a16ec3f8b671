import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("A peer whose disk hangs uses a bounded amount of memory")
struct HungDiskTests {
    private var leader = Scenario.leading()

    /// Proposes `count` commands, and returns their changes, which the disk has not saved yet.
    private mutating func propose(_ count: Int) throws -> [DurableChange] {
        try (0..<count).map { _ in
            try #require(leader.stepWithoutDisk(.proposed(command: [7])).saved)
        }
    }

    @Test("a leader whose disk hangs keeps track of at most 256 unsaved changes")
    mutating func limit() throws {
        _ = try propose(600)
        #expect(leader.node.unsavedChanges.count == 256)
        #expect(leader.node.unsavedChanges.flatMap { $0.log?.entries ?? [] }.count == 255)
    }

    @Test(
        "if more than 256 changes await the disk, the excess changes count as saved only once all are saved"
    )
    mutating func recovery() throws {
        let changes = try propose(300)
        for (saved, persisted) in [(1, 1), (255, 255), (256, 255), (299, 255), (300, 300)] {
            leader.stepWithoutDisk(.persisted(changes[saved - 1]))
            #expect(leader.node.persistedIndex.number == persisted, "after change \(saved)")
        }
        #expect(leader.node.unsavedChanges == [])
    }

    @Test(
        "a vote that is queued behind 256 unsaved changes counts as saved when its own write completes"
    )
    mutating func vote() throws {
        let changes = try propose(256)
        let request = RequestVote(
            term: 6, candidate: 1, lastLog: leader.node.log.last, isLeadershipTransfer: true)
        let vote = leader.stepWithoutDisk(.received(.requestVote(request), from: 1, sequence: 3))
        let append = Message.append(6, by: 1, LogEntry.of([6], after: 0))
        leader.stepWithoutDisk(.received(append, from: 1, sequence: 4))
        leader.stepWithoutDisk(.persisted(changes[255]))
        #expect(leader.node.isSavingVote)
        leader.stepWithoutDisk(.persisted(try #require(vote.saved)))
        #expect(!leader.node.isSavingVote)
        #expect(leader.node.persistedIndex == 0)
    }
}
