import Raft
import RaftWire
import Testing

@testable import RaftServer

/// A state machine whose size the test controls: it keeps either the last command or all commands.
private struct ByteBuffer: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) { bytes = snapshot }

    /// Appends a command that begins with 1, and replaces the whole state with any other command.
    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes = (command.first == 1 ? bytes : []) + command
        return []
    }

    func snapshot() -> [UInt8] { bytes }
}

@Suite("Snapshots when disk space is low")
struct SnapshotScheduleTests {
    /// Commits 40 kB in ten commands, reports the free bytes, and returns the snapshot, if any.
    private func snapshot(afterCommands kind: UInt8, free: Int) -> Snapshot? {
        var rig = Rig(stateMachine: ByteBuffer())
        rig.lead()
        for ticket in UInt64(1)...10 {
            rig.take(.command([UInt8](repeating: kind, count: 4_000), ticket: ticket))
            rig.replyAsPeers()
            rig.leadOn(for: .milliseconds(200))
        }
        #expect(rig.jobs == [])
        #expect(rig.server.node.commitIndex == rig.server.node.log.last.index)
        rig.take(.disk(.lowSpace(LowDiskSpace(free: free, log: 41_000))))
        for job in rig.jobs { rig.take(job) }
        rig.leadOn(for: .seconds(3))
        #expect(rig.jobs.count <= 1, "nothing has changed since the trial")
        return rig.server.node.snapshot
    }

    @Test(
        "low disk space triggers an early snapshot, which is kept only if it fits on the disk and frees space"
    )
    func early() {
        #expect(snapshot(afterCommands: 0, free: 70_000)?.data.count == 4_000)
        #expect(snapshot(afterCommands: 0, free: 150_000) == nil)
        #expect(snapshot(afterCommands: 0, free: 3_000) == nil)
        #expect(snapshot(afterCommands: 1, free: 70_000) == nil)
    }

    @Test(
        "a snapshot never ends in the middle of a command that spans several log entries"
    )
    func betweenLargeValues() {
        // These entries do not fit in a datagram, so the test passes the message in directly. Only
        // a peer without a disk id accepts such a message.
        var settings = Rig.settings().fixed
        settings.disk = nil
        settings.snapshotThresholdBytes = 0
        var rig = Rig(settings, stateMachine: ByteBuffer())
        let large = [UInt8](repeating: 7, count: Applier.longestCommand - 1)
        let commands: [[UInt8]] = [[1] + large, [0, 8], [1, 9]]
        let entries = zip(commands, UInt64(1)...).map {
            LogEntry(term: Term(5), index: LogIndex($1), command: $0)
        }
        let request = AppendEntries(
            term: Term(5), leader: NodeID(2), previous: .zero, entries: entries, commit: LogIndex(3)
        )
        rig.take(.event(.received(.appendEntries(request), from: NodeID(2), sequence: 1)))
        for job in rig.jobs { rig.take(job) }
        #expect(rig.server.node.snapshot == Snapshot(last: entries[1].position, data: large + [8]))
        #expect(rig.server.node.log.entries == [entries[2]])
    }

    @Test("the error's text does not decide whether the disk is full", arguments: [true, false])
    func outOfDescriptors(isOutOfDescriptors: Bool) {
        var rig = Rig()
        rig.take(.diskFull("/srv/open files/log", isOutOfDescriptors: isOutOfDescriptors))
        #expect(rig.messages(of: isOutOfDescriptors ? "outOfDescriptors" : "diskFull").count == 1)
    }
}

@Suite("A data directory that is unwritable or was lost")
struct DiskFaultTests {
    private static let readOnly = RigInput.peer(
        .disk(.unwritable("open state", isReadOnly: true)))

    @Test(
        "a read-only disk is reported in GetState, the metrics and the log until it becomes writable again"
    )
    func shown() {
        var rig = Rig()
        rig.take([Self.readOnly, Self.readOnly])
        #expect(rig.state()?.diskFault == .readOnly)
        #expect(rig.state()?.mayVote == false)
        #expect(rig.metric("raft_disk_fault") == "1")
        #expect(rig.metric("raft_may_vote") == "0")
        rig.take(.disk(.writable))
        #expect(rig.state()?.diskFault == nil)
        #expect(rig.state()?.mayVote == true)
        #expect(rig.log.map(\.event) == ["diskUnwritable", "diskWritable"])
    }

    @Test("a peer with a read-only disk stays in its current term and tries to save nothing")
    func staysInTerm() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        let saved = rig.saved
        rig.take(Self.readOnly)
        rig.heartbeat(from: 2)
        #expect(rig.sent.count == 1)
        rig.heartbeat(from: 3, term: 6)
        _ = rig.ask(.drain)
        rig.run(for: .seconds(3)) { $0.replyAsPeers() }
        #expect(rig.saved == saved)
    }

    @Test("a peer that cannot save its new term still answers state queries and can be stopped")
    func heldBack() throws {
        var rig = Rig()
        var loop = EventLoop(rig.server)
        func effects(of input: RigInput) -> [EventLoop<RigServer>.Effect] {
            loop.add([input])
            var effects: [EventLoop<RigServer>.Effect] = []
            while let next = loop.nextEffect(at: rig.now, using: &rig.generator) {
                effects.append(next)
            }
            return effects
        }
        let probe = Datagram.peer(
            from: NodeID(2), to: NodeID(1), sequence: 1, .probe(Probe(term: Term(9))),
            configuration: rig.advertisedConfiguration(of: 2))
        _ = effects(of: .peer(.datagram(.init(try Rig.codec.encode(probe), from: Rig.endpoint(2)))))
        _ = effects(of: Self.readOnly)
        let query = try Rig.codec.encode(.query(.state, sequence: 9))
        var receivers: [SocketAddress] = []
        for case .step(_, let output) in effects(
            of: .peer(.datagram(.init(query, from: Rig.client))))
        {
            receivers += output.immediateDatagrams.map(\.destination)
        }
        #expect(receivers == [Rig.client])
        var stops: [Bool] = []
        for case .perform(let actions) in effects(of: .stop) { stops.append(actions.hasStopped) }
        #expect(stops == [true])
    }

    @Test(
        "a peer that had to rewrite its data files reports a disk fault for ten minutes, but may still vote"
    )
    func rewritten() {
        var rig = Rig()
        rig.take(.disk(.rewritten(["state", "log"])))
        rig.pass(.seconds(599))
        #expect(rig.state()?.diskFault == .rewritten)
        #expect(rig.state()?.mayVote == true)
        rig.pass(.seconds(1))
        #expect(rig.state()?.diskFault == nil)
        #expect(rig.messages(of: "filesRewritten").count == 1)
    }

    @Test(
        "if a check of the data files takes too long, the leader reports a hung disk but keeps its lease"
    )
    func lateInspection() {
        var rig = Rig()
        rig.lead()
        for isLate in [true, false] {
            rig.take(.disk(.inspection(isLate: isLate)))
            rig.leadOn(for: .seconds(1))
            let report = rig.state()
            #expect(report?.isDiskHung == isLate)
            #expect(report?.holdsLease == true)
            #expect(rig.messages(of: isLate ? "diskHung" : "diskRecovered").count == 1)
        }
    }
}
