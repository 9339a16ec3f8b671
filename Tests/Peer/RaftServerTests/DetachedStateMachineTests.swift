import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("A state machine that runs on its own thread")
struct DetachedStateMachineTests {
    private func position(_ index: UInt64, term: UInt64 = 5) -> LogPosition {
        LogPosition(term: Term(term), index: LogIndex(index))
    }

    /// Returns a log of term 4 whose entries count as 64 KiB each, so that four entries fill the
    /// state machine's queue.
    private func largeLog(_ count: UInt64) -> Log {
        Log(DetachedRig.entries(1...count, term: 4, bytes: (1 << 16) - 24))
    }

    private func settings(alone: Bool = false, snapshotThresholdBytes: Int = .max)
        -> ServerSettings
    {
        var settings = DetachedRig.settings(peers: alone ? 1 : 3)
        settings.snapshotThresholdBytes = snapshotThresholdBytes
        return settings
    }

    @Test(
        "the log size that triggers a snapshot grows with the size of the previous snapshot",
        arguments: [(1, 4), (20, 48), (50, 50)])
    func longestLog(snapshotMebibytes: Int, logMebibytes: Int) {
        let data = [UInt8](repeating: 0, count: snapshotMebibytes << 20)
        let last = Snapshot(last: position(1), data: data)
        let begins = [0, 1].map { excess in
            var schedule = SnapshotSchedule()
            var cursor = ApplyCursor(after: position(1))
            cursor.bytes = logMebibytes << 20 + excess
            return schedule.beginIfDue(&cursor, after: last, leastBytes: 1 << 20, at: .zero)
        }
        #expect(begins == [false, true])
    }

    /// Returns a leader that holds its lease, and whose state machine has not run any job yet.
    private func leader(_ settings: ServerSettings, log: Log = Log()) -> DetachedRig {
        var leader = DetachedRig(settings, log: log)
        leader.run { $0.node.lease(at: $0.now) != nil }
        return leader
    }

    @Test(
        "the state machine's queue holds at most 256 KiB, and every command is still applied exactly once"
    )
    func capacity() {
        var peer = leader(settings(alone: true), log: largeLog(10))
        peer.run(for: .milliseconds(500))
        #expect(peer.queue.commands == [1, 2, 3, 4])
        #expect(peer.server.deadline > peer.now + .milliseconds(1))
        peer.runJobs()
        #expect(peer.done.commands == Array(1...10))
    }

    @Test("a committed proposal gets no response while the state machine's queue is full")
    func proposal() {
        var peer = leader(settings(alone: true), log: largeLog(4))
        peer.take(.command([1], ticket: 1))
        #expect(peer.node.commitIndex == LogIndex(6))
        #expect(peer.responses == [])
        peer.runJobs()
        #expect(peer.responses.map(\.outcome) == [.applied(position(6), response: [])])
    }

    @Test(
        "a command is not queued for the state machine until the previous leader's lease has expired"
    )
    func earlierLease() throws {
        var peer = DetachedRig()
        peer.run { $0.node.isLeader }
        try #require(try #require(peer.node.leaseFreeFrom) > peer.now)
        peer.take(.command([1], ticket: 1))
        peer.replyAsPeers()
        #expect(peer.node.commitIndex == LogIndex(1))
        #expect(peer.queue == [])
        peer.run { !$0.queue.isEmpty }
        #expect(peer.now == peer.node.leaseFreeFrom)
        #expect(peer.queue.commands == [1])
        #expect(peer.responses.count == 1)
    }

    @Test("a read waits for earlier commands to be applied, but not for later commands")
    func read() {
        var peer = leader(settings(alone: true), log: largeLog(6))
        peer.take(.read(ticket: 1))
        for ticket in 2...9 as ClosedRange<UInt64> {
            peer.take(.command([UInt8](repeating: 1, count: 1 << 16), ticket: ticket))
        }
        #expect(peer.responses == [])
        peer.runJobs {
            $0 == .apply([UInt8](repeating: 0, count: (1 << 16) - 25), at: position(5, term: 4))
        }
        // Until the earlier terms are applied, a hand-over can still refuse the read.
        #expect(!peer.responses.contains { $0.outcome == .readable })
        peer.runJobs { if case .apply(let command, _) = $0 { command[0] == 1 } else { false } }
        #expect(peer.responses.filter { $0.outcome == .readable }.count == 1)
        #expect(peer.server.peer.applyState?.isCurrent == false)
    }

    @Test("the leader's work starts only after the commands of earlier terms have been applied")
    func work() {
        var peer = leader(settings(alone: true), log: Log(DetachedRig.entries(1...3, term: 4)))
        peer.take(.workWaiting)
        peer.runJobs { [$0].commands == [3] }
        peer.run(for: .seconds(1))
        #expect(peer.orders == [])
        #expect(!peer.server.peer.hasCaughtUp)
        peer.runJobs()
        #expect(peer.orders.count == 1)
        #expect(peer.server.peer.hasCaughtUp)
    }

    @Test("a follower stops acknowledging new entries while its state machine is 4 MiB behind")
    func behind() {
        var peer = DetachedRig(settings(), log: largeLog(69))
        #expect(peer.follow(commit: 68) == LogIndex(69))
        #expect(peer.follow(DetachedRig.entries(70...70, term: 5), commit: 68) == LogIndex(70))
        #expect(peer.follow(commit: 69) == LogIndex(70))
        #expect(peer.follow(DetachedRig.entries(71...71, term: 5), commit: 69) == LogIndex(70))
        #expect(peer.follow(commit: 71) == LogIndex(70))
        peer.runJobs { [$0].commands == [3] }
        #expect(peer.follow(commit: 71) == LogIndex(71))
    }

    @Test(
        "a starting follower counts as caught up once it has applied up to the first commit index that it received"
    )
    func catchUp() {
        var peer = DetachedRig()
        for index in 1...4 as ClosedRange<UInt64> {
            peer.follow(DetachedRig.entries(index...index, term: 5), commit: max(3, index))
        }
        peer.runJobs { [$0].commands == [3] }
        #expect(!peer.server.peer.hasCaughtUp)
        peer.runJobs { [$0].commands == [4] }
        #expect(peer.server.peer.hasCaughtUp)
    }

    @Test("a follower does not count as caught up while its new leader has not committed anything")
    func newLeader() {
        var peer = DetachedRig(log: Log(DetachedRig.entries(1...3, term: 4)))
        peer.follow(commit: 0)
        peer.runJobs()
        #expect(!peer.server.peer.hasCaughtUp)
        peer.follow(DetachedRig.entries(4...4, term: 5), commit: 4)
        peer.runJobs()
        #expect(peer.server.peer.hasCaughtUp)
    }

    @Test(
        "only one snapshot is taken at a time, and the next snapshot covers all commands applied meanwhile"
    )
    func oneSnapshot() {
        var peer = leader(settings(alone: true, snapshotThresholdBytes: 1))
        for ticket in 1...3 as ClosedRange<UInt64> { peer.take(.command([1], ticket: ticket)) }
        #expect(peer.queue.snapshots == [1])
        peer.runJobs()
        peer.take(.command([1], ticket: 4))
        peer.runJobs()
        #expect(peer.done.snapshots == [1, 4])
        #expect(peer.node.snapshot?.last == position(4))
    }

    @Test(
        "while the state machine has a backlog, a snapshot is delayed until it would cover two thirds of the log"
    )
    func backlog() {
        var peer = DetachedRig(settings(snapshotThresholdBytes: 1), log: largeLog(30))
        peer.follow(commit: 30)
        peer.runJobs { [$0].snapshots != [] }
        #expect(peer.queue.snapshots == [21])
    }

    @Test(
        "if several snapshots from the leader are waiting for the state machine, only the latest is restored"
    )
    func restore() {
        var peer = DetachedRig(settings(), log: largeLog(6))
        peer.follow(commit: 6)
        for index in [10, 20] as [UInt64] {
            let piece = SnapshotPiece(offset: 0, total: 1, bytes: [7])
            peer.follow(after: position(index), commit: index, piece: piece)
        }
        peer.follow(DetachedRig.entries(21...21, term: 5, bytes: 1), commit: 21)
        peer.runJobs()
        let jobs = peer.done.filter { if case .report = $0 { false } else { true } }
        #expect(
            jobs.dropFirst(4) == [
                .restore(Snapshot(last: position(20), data: [7])), .apply([], at: position(21)),
            ])
    }

    @Test(
        "a follower reports itself as warming up while its state machine is at least a second behind"
    )
    func lag() {
        var peer = DetachedRig()
        peer.follow(DetachedRig.entries(1...1, term: 5), commit: 1)
        peer.runJobs()
        // One command is committed every 500 ms, from index 2 on.
        let applied: [UInt64] = [1, 2, 3, 4, 4, 4, 5, 8, 9, 11]
        let warming = zip(UInt64(2)..., applied).compactMap { committed, applied in
            peer.now = peer.now + .milliseconds(500)
            peer.follow(DetachedRig.entries(committed...committed, term: 5), commit: committed)
            var activity = StateMachineActivity()
            activity.callNumber = Int(applied)
            activity.lastApplied = LogIndex(applied)
            peer.take(.stateMachineSampled(activity))
            return peer.node.host.fitness.readiness == .warming ? committed : nil
        }
        #expect(warming == [7, 8])
    }

    @Test(
        "a leader that recovers a cluster from data loss skips its log index ahead before it accepts commands"
    )
    func recovery() {
        var settings = settings(alone: true)
        let member = MembershipRecord.Member(
            NodeID(1), disk: 9, address: Rig.peer(1).address, priority: 1)
        settings.disk = 9
        settings.record = .init(clusterID: 8, version: .init(Term(4), 1), members: [member])
        settings.record?.phase = .recovering
        var peer = leader(settings, log: largeLog(6))
        peer.take(.workWaiting, .command([1], ticket: 1))
        peer.runJobs { [$0].snapshots != [] }
        peer.run(for: .seconds(1))
        #expect(peer.node.isLeader)
        #expect(peer.node.log.last == position(6, term: 4))
        #expect(peer.responses.map(\.outcome) == [.busy])
        #expect(peer.orders == [])
        #expect(peer.done.commands == Array(1...6))
        peer.runJobs()
        #expect(peer.node.snapshot == Snapshot(last: position(1_000_000_006), data: [7]))
        #expect(peer.orders.count == 1)
    }
}
