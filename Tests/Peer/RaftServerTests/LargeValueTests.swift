import Raft
import RaftWire
import Testing

@testable import RaftServer

extension Rig {
    fileprivate init(appliedBytesPerStep: Int) {
        var settings = Rig.settings()
        settings.appliedBytesPerStep = appliedBytesPerStep
        self.init(settings, stateMachine: Tape())
    }

    fileprivate var tape: [UInt8]? { (server.peer.stateMachine?.base as? Tape)?.bytes }
}

@Suite("Large commands and large snapshots")
struct LargeValueTests {
    private func position(_ index: UInt64) -> LogPosition {
        index == 0 ? .zero : LogPosition(term: Term(5), index: LogIndex(index))
    }

    /// Returns an AppendEntries request from peer 2 with the command `[index]` and the given commit
    /// index.
    private func request(_ index: UInt64, commit: UInt64 = 0) -> Message {
        let entry = LogEntry(term: Term(5), index: LogIndex(index), command: [0, UInt8(index)])
        return .appendEntries(
            AppendEntries(
                term: Term(5), leader: NodeID(2), previous: position(index - 1), entries: [entry],
                commit: LogIndex(commit)))
    }

    private func input(_ message: Message, from source: UInt64 = 2) throws -> RigInput {
        let datagram = Datagram.peer(
            from: NodeID(2), to: NodeID(1), sequence: 7, message,
            configuration: Rig.settings().advertisedConfiguration(of: 2))
        let bytes = try Rig.codec.encode(datagram)
        return .peer(.datagram(IncomingDatagram(bytes, from: Rig.endpoint(source))))
    }

    private func snapshot(_ data: [UInt8], after index: UInt64) -> Message {
        .appendEntries(
            AppendEntries(
                term: Term(5), leader: NodeID(2), previous: position(index), commit: .zero,
                snapshot: SnapshotPiece(offset: 0, total: data.count, bytes: data)))
    }

    @Test(
        "the leader sends all entries of a large command together, so that a follower needs only one flush"
    )
    func oneBurst() {
        var leader = Rig(appliedBytesPerStep: 1 << 16)
        leader.lead()
        leader.take(.command([1], ticket: 1))
        leader.replyAsPeers([2, 3])
        leader.take(.command([UInt8](repeating: 7, count: 2_000), ticket: 2))
        let sent = leader.actions.datagrams.filter { $0.destination == Rig.endpoint(2) }
            .flatMap { datagram -> [LogEntry] in
                guard
                    case .peer(_, _, _, .appendEntries(let request), _)? = try? Rig.codec.decode(
                        datagram.bytes)
                else { return [] }
                return request.entries
            }
        #expect(sent.count == 5)
        #expect(sent == Array(leader.server.node.log.entries.suffix(5)))
    }

    @Test(
        "a follower saves a burst of entries in one write, and drops an entry that comes from the wrong address"
    )
    func burst() throws {
        var follower = Rig(appliedBytesPerStep: 1 << 16)
        follower.heartbeat(from: 2)
        let saves = follower.saved.count
        follower.take(try (1...3).map { try input(request($0)) } + [input(request(4), from: 3)])
        #expect(follower.server.node.log.last == position(3))
        #expect(follower.saved.count == saves + 1)
        #expect(follower.dropped(.stranger) == "1")
    }

    /// Returns the pieces of a request from peer 2 with the first 20 entries.
    private func piecesOfLongRequest() throws -> [[UInt8]] {
        let entries = (1...20).map {
            LogEntry(term: Term(5), index: LogIndex($0), command: [UInt8](repeating: 0, count: 400))
        }
        let request = AppendEntries(
            term: Term(5), leader: NodeID(2), previous: .zero, entries: entries, commit: .zero)
        let whole = try Rig.codec.encodeRaftMessage(
            Envelope(to: NodeID(1), sequence: 7, message: .appendEntries(request)), from: NodeID(2),
            Rig.settings().advertisedConfiguration(of: 2), maximumBytes: Limits.datagramBytes)
        return Rig.codec.split(whole, id: 1)
    }

    @Test("a follower joins the pieces of its leader in any order, and ignores those of others")
    func pieces() throws {
        var follower = Rig(appliedBytesPerStep: 1 << 16)
        follower.heartbeat(from: 2)
        let pieces = try piecesOfLongRequest()
        follower.take(.datagram(IncomingDatagram(pieces[0], from: Rig.endpoint(3))))
        #expect(follower.dropped(.unasked) == "1")
        for piece in pieces.reversed() {
            #expect(follower.server.node.log.last == .zero)
            follower.take(.datagram(IncomingDatagram(piece, from: Rig.endpoint(2))))
        }
        #expect(follower.server.node.log.last == position(20))
        #expect(
            follower.sent.contains {
                if case .appendEntriesReply(let reply) = $0.message {
                    reply.joinsPieces
                } else {
                    false
                }
            })
    }

    @Test(
        "a large snapshot is decoded outside the event loop, and later entries are applied only afterwards"
    )
    func restoring() {
        var follower = Rig(appliedBytesPerStep: 3)
        follower.hear(snapshot([1, 2, 3, 4], after: 4), from: 2)
        follower.hear(request(5, commit: 5), from: 2)
        #expect(follower.server.node.commitIndex == LogIndex(5))
        #expect(follower.tape == [])
        #expect(!follower.server.peer.hasCaughtUp)
        #expect(
            follower.server.deadline > follower.now + .milliseconds(1), "the loop does not spin")
        follower.take(follower.jobs.removeFirst())
        #expect(follower.tape == [1, 2, 3, 4, 5])
    }

    @Test(
        "a snapshot that is still being decoded is discarded when a newer snapshot arrives",
        arguments: [[9], [9, 9, 9, 9]])
    func replaced(later: [UInt8]) {
        var follower = Rig(appliedBytesPerStep: 3)
        follower.hear(snapshot([1, 2, 3, 4], after: 4), from: 2)
        follower.hear(request(5, commit: 5), from: 2)
        follower.hear(snapshot(later, after: 8), from: 2)
        follower.take(follower.jobs)
        #expect(follower.tape == later)
    }

    @Test(
        "a peer that becomes leader while it decodes a snapshot delays reads until the snapshot is restored"
    )
    func leading() {
        var peer = Rig(appliedBytesPerStep: 3)
        peer.hear(snapshot([1, 2, 3, 4], after: 4), from: 2)
        let jobs = peer.jobs
        peer.lead()
        #expect(peer.take(.read(ticket: 3)).responses == [])
        #expect(peer.take(jobs).responses == [ClientResponse(ticket: 3, outcome: .readable)])
        #expect(peer.tape == [1, 2, 3, 4])
    }

    @Test("a follower logs that its state machine cannot decode a large snapshot")
    func unreadable() {
        var follower = Rig(appliedBytesPerStep: 3)
        follower.hear(snapshot([255, 2, 3, 4], after: 4), from: 2)
        follower.take(follower.jobs)
        #expect(follower.tape == nil)
        #expect(follower.messages(of: "snapshotUnreadable").count == 1)
    }
}
