import Raft
import Testing

@testable import RaftServer

/// A state machine that records every command and responds with the number of commands so far.
private struct CommandRecorder: StateMachine {
    var commands: [[UInt8]] = []

    init() {}

    init?(snapshot: [UInt8]) { commands = snapshot.map { [$0] } }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        commands.append(command)
        return [UInt8(commands.count)]
    }

    func snapshot() -> [UInt8] { commands.compactMap(\.first) }
}

@Suite("Clients change and read the state machine of the leader")
struct StateMachineTests {
    /// A leader with a lease, restored from `log`.
    private func leader(_ log: Log = Log(), snapshotThresholdBytes: Int = 1 << 20)
        -> Rig
    {
        var settings = Rig.settings()
        settings.snapshotThresholdBytes = snapshotThresholdBytes
        var rig = Rig(settings, log: log, stateMachine: CommandRecorder())
        rig.lead()
        return rig
    }

    private func position(_ index: UInt64) -> LogPosition {
        LogPosition(term: Term(5), index: LogIndex(index))
    }

    @Test("a client gets the result of its command once a majority has stored the command")
    func command() {
        var leader = leader()
        #expect(leader.take(.command([7, 8], ticket: 3)).responses == [])
        leader.replyAsPeers([2])
        let outcome = ClientResponse.Outcome.applied(position(1), response: [1])
        #expect(leader.actions.responses == [ClientResponse(ticket: 3, outcome: outcome)])
        #expect((leader.server.peer.stateMachine?.base as? CommandRecorder)?.commands == [[7, 8]])
    }

    @Test(
        "commands that arrive together are replicated in one datagram, and each client gets its own response"
    )
    func severalCommands() {
        var leader = leader()
        leader.take((1...3).map { .command([UInt8($0)], ticket: UInt64($0)) })
        let entries = leader.sent.map { sent in
            if case .appendEntries(let request) = sent.message { request.entries.count } else { 0 }
        }
        #expect(entries == [3, 3])
        leader.replyAsPeers([2])
        let answers = (1...3).map { number in
            ClientResponse(
                ticket: UInt64(number),
                outcome: .applied(position(UInt64(number)), response: [UInt8(number)]))
        }
        #expect(leader.actions.responses == answers)
    }

    @Test(
        "a command of 10,000 bytes is replicated in several parts and applied as a single command")
    func longCommand() {
        var leader = leader()
        let command = (0..<10_000).map { UInt8(truncatingIfNeeded: $0) }
        leader.take(.command(command, ticket: 3))
        for _ in 0..<100 where leader.actions.responses.isEmpty {
            // The rig answers only the last step's requests, so the leader may have to ask again.
            if !leader.sent.contains(where: { $0.to == 2 }) { leader.pass(.milliseconds(10)) }
            leader.replyAsPeers([2])
        }
        #expect(leader.actions.responses.count == 1)
        #expect((leader.server.peer.stateMachine?.base as? CommandRecorder)?.commands == [command])
    }

    @Test(
        "an oversized command, or a request to a peer that is not the leader, is refused immediately"
    )
    func refused() {
        var leader = leader()
        let long = [UInt8](repeating: 0, count: 163_841)
        let tooLong = ClientResponse.Outcome.refused(.tooLong(limit: 163_840))
        #expect(
            leader.take(.command(long, ticket: 3)).responses
                == [ClientResponse(ticket: 3, outcome: tooLong)])
        var follower = Rig()
        let refusal = ClientResponse.Outcome.refused(.notLeader(nil))
        for input in [RigInput.command([], ticket: 4), .read(ticket: 4)] {
            #expect(follower.take(input).responses == [ClientResponse(ticket: 4, outcome: refusal)])
        }
    }

    @Test("a leader with a lease lets clients read at once")
    func read() {
        var leader = leader()
        #expect(
            leader.take(.read(ticket: 3)).responses == [
                ClientResponse(ticket: 3, outcome: .readable)
            ])
    }

    @Test("a leader whose lease has expired lets a client read only after a majority has answered")
    func readWithoutLease() throws {
        var leader = leader()
        leader.now = try leader.now + #require(leader.server.node.lease(at: leader.now))
        #expect(leader.take(.read(ticket: 3)).responses == [])
        leader.take(.tick)
        leader.replyAsPeers([2])
        #expect(leader.actions.responses == [ClientResponse(ticket: 3, outcome: .readable)])
    }

    @Test("a command's outcome is unknown if leadership ends before it commits")
    func unknown() {
        var leader = leader()
        leader.take(.command([7], ticket: 3))
        leader.heartbeat(from: 2, term: 9)
        #expect(leader.actions.responses == [ClientResponse(ticket: 3, outcome: .unknown)])
    }

    @Test("a new leader with a non-empty log appends a no-op entry, which is not applied")
    func emptyEntry() {
        let old = LogEntry(term: Term(1), index: LogIndex(1), command: [0, 9])
        let leader = leader(Log([old]))
        #expect(leader.server.node.log.entries.last?.command == [EntryKind.empty.rawValue])
        #expect((leader.server.peer.stateMachine?.base as? CommandRecorder)?.commands == [[9]])
        #expect(self.leader().server.node.log.entries.isEmpty)
    }

    @Test(
        "a long backlog of commands is applied in batches of 64 KiB, and a read waits for the last batch"
    )
    func longLog() {
        var leader = Rig(Rig.settings(peers: [Rig.peer(1)]), stateMachine: CommandRecorder())
        leader.lead()
        func applied() -> Int {
            (leader.server.peer.stateMachine?.base as? CommandRecorder)?.commands.count ?? 0
        }
        // A peer that is alone commits all 250 commands of 4 KiB with one write.
        leader.take((1...250).map { .command([UInt8](repeating: 0, count: 4_096), ticket: $0) })
        var counts = [0, applied()]
        leader.take(.read(ticket: 999))
        while applied() < 250, counts.count < 100 {
            counts.append(applied())
            #expect(!leader.actions.responses.contains { $0.ticket == 999 })
            #expect(leader.server.deadline <= leader.now + .microseconds(1))
            leader.pass(.microseconds(1))
        }
        #expect(zip(counts, counts.dropFirst() + [250]).allSatisfy { $1 - $0 <= 16 })
        #expect(leader.actions.responses.last == ClientResponse(ticket: 999, outcome: .readable))
    }

    @Test(
        "the leader answers \"busy\" while 8 MiB of commands are uncommitted, and accepts more after a commit"
    )
    func stalled() {
        var leader = leader()
        let long = [UInt8](repeating: 1, count: 1 << 17)
        leader.take((1...63).map { .command(long, ticket: $0) })
        let responses = leader.take([.command(long, ticket: 64), .command([1], ticket: 65)])
            .responses
        #expect(responses == [ClientResponse(ticket: 65, outcome: .busy)])
        #expect(leader.take(.command([1], ticket: 66)).responses.map(\.outcome) == [.busy])
        for _ in 0..<1_000 where leader.server.peer.pendingRequests.bytes == 1 << 23 {
            leader.leadOn(for: .milliseconds(100))
        }
        #expect(leader.take(.command([1], ticket: 67)).responses == [])
    }

    @Test("a snapshot replaces the log once the log exceeds the snapshot threshold")
    func snapshot() {
        var leader = leader(snapshotThresholdBytes: 0)
        leader.take(.command([7], ticket: 3))
        leader.replyAsPeers([2, 3])
        let snapshot = Snapshot(last: position(1), data: [7])
        #expect(leader.jobs == [.peer(.event(.snapshotTaken(snapshot)))])
        leader.take(.event(.snapshotTaken(snapshot)))
        #expect(leader.server.node.log == Log(after: snapshot.last))
    }

    @Test("an applier counts the bytes since the last snapshot was begun, and keeps its position")
    func bytesSinceSnapshot() throws {
        var applier = try #require(Applier(CommandRecorder()))
        let first = LogEntry(term: Term(1), index: LogIndex(1), command: [0, 1, 2, 3])
        let second = LogEntry(term: Term(1), index: LogIndex(2), command: [0, 4])
        _ = applier.apply(first)
        #expect(applier.bytes == first.bytes)
        applier.noteSnapshot()
        #expect(applier.bytes == 0 && applier.lastApplied == first.position)
        _ = applier.apply(second)
        #expect(applier.bytes == second.bytes)
    }

    @Test("a dead leader's partial command is discarded in the next term")
    func deadLeader() throws {
        var applier = try #require(Applier(CommandRecorder()))
        func entry(_ index: UInt64, _ term: UInt64, _ command: [UInt8]) -> LogEntry {
            LogEntry(term: Term(term), index: LogIndex(index), command: command)
        }
        #expect(applier.apply(entry(1, 1, [1, 50])) == nil)
        #expect(!applier.isBetweenCommands)
        #expect(applier.apply(entry(2, 2, [2])) == nil)
        #expect(applier.apply(entry(3, 2, [0, 60]))?.command == [60])
        #expect(EntryKind.entries(of: [1, 2, 3], bytes: 3) == [[1, 1, 2], [0, 3]])
    }
}
