import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Group commit: one write saves all pending changes")
struct GroupCommitTests {
    /// A step that saves `change` and is identified by its look-up of peer `number`.
    private func step(_ number: UInt64, saving change: DurableChange? = nil) -> ServerOutput<
        RigActions
    > {
        var step = ServerStep(at: .zero, seed: 0)
        if let change { step.save(change) }
        step.output.actions.lookups = [NodeID(number)]
        return step.makeOutput(adding: RigActions())
    }

    private func vote(in term: UInt64) -> DurableChange {
        let state = DurableState(term: Term(term), vote: NodeID(1), votingRights: .unlimited)
        return DurableChange(state: state, log: nil)
    }

    private func entries(_ indexes: ClosedRange<UInt64>, term: UInt64 = 1) -> DurableChange {
        DurableChange(
            state: nil,
            log: LogChange(
                start: LogIndex(indexes.lowerBound),
                entries: indexes.map {
                    LogEntry(term: Term(term), index: LogIndex($0), command: [])
                }))
    }

    private func numbers(_ actions: [RigActions]) -> [UInt64] {
        actions.flatMap(\.lookups).map(\.number)
    }

    @Test(
        "log entries that arrive during a disk write are merged into the next write, without delaying other actions"
    )
    func entriesOnly() {
        var commit = GroupCommit<RigActions>()
        #expect(commit.submit(step(1, saving: entries(1...1)))?.lookups == [NodeID(1)])
        #expect(commit.beginWrite() == entries(1...1))
        for index in UInt64(2)...4 {
            #expect(commit.submit(step(index, saving: entries(index...index))) != nil)
        }
        #expect(commit.beginWrite() == nil, "one write at a time")
        let end = commit.endWrite()
        #expect(end.actions.isEmpty)
        #expect(end.persisted == entries(1...1))
        #expect(commit.beginWrite() == entries(2...4))
    }

    @Test("once a peer votes, its actions are held back until the vote is on disk")
    func vote() {
        var commit = GroupCommit<RigActions>()
        #expect(commit.submit(step(1, saving: vote(in: 1))) == nil)
        #expect(commit.submit(step(2)) == nil)
        #expect(commit.beginWrite() == vote(in: 1))
        #expect(commit.submit(step(3)) == nil)
        #expect(commit.submit(step(4, saving: vote(in: 2))) == nil)
        #expect(commit.submit(step(5)) == nil)
        #expect(numbers(commit.endWrite().actions) == [1, 2, 3])
        #expect(commit.beginWrite() == vote(in: 2))
        #expect(numbers(commit.endWrite().actions) == [4, 5])
        #expect(commit.submit(step(6)) != nil)
        #expect(commit.beginWrite() == nil)
    }

    @Test(
        "when a peer is drained or undrained, its actions are held back until the change is on disk",
        arguments: [true, false])
    func drain(_ isDrained: Bool) {
        var commit = GroupCommit<RigActions>()
        let change = DurableChange(state: nil, log: nil, isDrained: isDrained)
        #expect(commit.submit(step(1, saving: change)) == nil)
        #expect(commit.beginWrite() == change)
        #expect(numbers(commit.endWrite().actions) == [1])
    }

    @Test("while the disk hangs on saving a vote, the backlog of unsent replies is capped at 1,024")
    func hungDisk() {
        var commit = GroupCommit<RigActions>()
        _ = commit.submit(step(0, saving: vote(in: 1)))
        _ = commit.beginWrite()
        var reply = ServerOutput<RigActions>()
        reply.actions.datagrams = [
            OutgoingDatagram(bytes: [], destination: Rig.endpoint(2), envelope: nil)
        ]
        for _ in 0..<2_000 { #expect(commit.submit(reply) == nil) }
        _ = commit.submit(step(1))
        _ = commit.submit(
            ServerOutput<RigActions>(durableChange: vote(in: 2), actions: reply.actions))
        _ = commit.submit(step(2))
        let released = commit.endWrite().actions
        #expect(released.count == 1_025)
        #expect(numbers(released) == [0, 1], "other actions are kept")
        #expect(commit.beginWrite() == vote(in: 2))
        #expect(numbers(commit.endWrite().actions) == [2], "a later vote still holds them back")
    }

    @Test("a full disk delays log entries until there is space, but does not delay a vote")
    func fullDisk() {
        var commit = GroupCommit<RigActions>()
        _ = commit.submit(step(1, saving: entries(1...1)))
        _ = commit.beginWrite()
        #expect(commit.endWriteOnFullDisk().actions.isEmpty)
        _ = commit.submit(step(2, saving: entries(2...2)))
        #expect(commit.beginWrite(isRetrying: false) == nil, "more entries are no reason to try")
        #expect(commit.submit(step(3, saving: vote(in: 1))) == nil)
        let both = DurableChange(state: vote(in: 1).state, log: entries(1...2).log)
        #expect(commit.beginWrite(isRetrying: false) == both)
        let end = commit.endWriteOnFullDisk()
        #expect(numbers(end.actions) == [3])
        #expect(end.persisted == vote(in: 1))
        #expect(commit.beginWrite() == entries(1...2))
        #expect(commit.endWrite().persisted == entries(1...2))
        #expect(commit.beginWrite() == nil)
    }

    @Test("log entries that are overwritten while they wait for the disk are never written")
    func replacedTail() {
        var commit = GroupCommit<RigActions>()
        for change in [entries(1...5), entries(3...4, term: 2)] {
            _ = commit.submit(step(0, saving: change))
        }
        let log = commit.beginWrite()?.log
        #expect(log?.entries.map(\.term.number) == [1, 1, 2, 2])
        #expect(log?.start == LogIndex(1))
    }

    @Test(
        "a pending snapshot replaces the pending entries that it covers, and later entries are still written"
    )
    func snapshot() {
        var commit = GroupCommit<RigActions>()
        let last = LogPosition(term: Term(1), index: LogIndex(3))
        let snapshot = Snapshot(last: last, data: [7])
        let compaction = DurableChange(state: nil, snapshot: snapshot, log: nil)
        for change in [entries(1...5), compaction, entries(6...6)] {
            _ = commit.submit(step(0, saving: change))
        }
        #expect(
            commit.beginWrite()
                == DurableChange(state: nil, snapshot: snapshot, log: entries(4...6).log))
    }

    @Test(
        "a granted pre-vote is sent at once, and every other reply to a candidate waits for the disk",
        arguments: [true, false], [true, false])
    func preVote(isPreVote: Bool, isGranted: Bool) throws {
        var rig = Rig()
        let request = RequestVote(
            term: Term(isGranted ? 5 : 3), candidate: NodeID(2), lastLog: .zero,
            isPreVote: isPreVote)
        let bytes = try Rig.codec.encode(
            .peer(
                from: NodeID(2), to: NodeID(1), sequence: 7, .requestVote(request),
                configuration: rig.advertisedConfiguration(of: 2)))
        let output = rig.server.runStep(
            [.peer(.datagram(IncomingDatagram(bytes, from: Rig.endpoint(2))))],
            at: rig.now + .seconds(1),
            using: &rig.generator)
        let replies = [output.immediateDatagrams, output.actions.datagrams].map { datagrams in
            datagrams.count { $0.envelope?.message.isReply == true }
        }
        #expect(replies == (isPreVote && isGranted ? [1, 0] : [0, 1]))
    }
}
