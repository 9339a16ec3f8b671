import Raft
import RaftWire
import Testing

@testable import RaftServer

// The rules of a recorded cluster.
extension RepairTests {
    /// The settings of a peer whose record has these peers, and is in this phase.
    private func recorded(
        _ ids: [UInt64] = [1, 2, 3], _ phase: MembershipRecord.Phase = .settled,
        parts: [Int: MembershipRecord.Member.Part] = [:]
    ) -> ServerSettings {
        var settings = Rig.settings(peers: ids.map(Rig.peer))
        settings.record?.phase = phase
        for (id, part) in parts { settings.record?.members[id - 1].part = part }
        return settings
    }

    /// The reply of a peer whose process has led this term.
    private func formerLeader(of term: UInt64, isWhole: Bool = true) -> Probe.Reply {
        var reply = Self.reply(9, isWhole: isWhole)
        reply.ledTerm = Term(term)
        return reply
    }

    private var newDisk: [UInt64: Standing] {
        var standing = Rig.settings().introduction(of: 3).standing
        standing?.disk = 999
        return standing.map { [3: $0] } ?? [:]
    }

    /// Expects that the peer drops its log, and votes only for logs that reach entry 9.
    private func expectRepair(
        _ settings: ServerSettings, _ replies: [UInt64: Probe.Reply],
        standings: [UInt64: Standing] = [:], members: [UInt64] = [1, 2, 3],
        at line: SourceLocation = #_sourceLocation
    ) {
        var rig = damaged(settings, members: members)
        answer(replies, standings: standings, to: &rig, seconds: 1)
        #expect(rig.messages(of: "logReplaced").count == 1, sourceLocation: line)
        #expect(rig.saved.first?.state?.votingRights?.log == Self.position(9), sourceLocation: line)
    }

    @Test("with a record, the members do not have to remember the peer, nor it the members")
    func withoutMemory() {
        let stranger = Self.reply(9, remembers: false)
        expectRepair(recorded(), [2: stranger, 3: stranger])
        expectRepair(recorded([1, 2]), [2: Self.reply(9)], members: [1])
    }

    @Test("the leader of its term is enough, even after it has stepped down")
    func leaderIsEnough() {
        let leader = formerLeader(of: 4)
        expectRepair(recorded(), [2: leader])
        expectRepair(recorded(), [2: leader, 3: Self.reply(0, isWhole: false)])
        expectRepair(recorded(), [2: leader, 3: Self.reply(20)], standings: newDisk)
        expectRepair(recorded([1, 2, 3], .joint, parts: [3: .replacing]), [2: leader])
        expectRepair(recorded([1, 2], .regrouping), [2: formerLeader(of: 4, isWhole: false)])
        expectWait([2: formerLeader(of: 3)], for: [3], .silent, recorded())
    }

    @Test("a member with an entry of a later term is enough, and one with its own term is not")
    func laterEntry() {
        var rig = damaged(
            recorded(), DurableState(term: Term(3), vote: nil, votingRights: .unlimited))
        answer([2: Self.reply(9)], to: &rig, seconds: 1)
        #expect(rig.saved.first?.state?.votingRights?.log == Self.position(9))
        expectWait([2: Self.reply(9)], for: [3], .silent, recorded())
    }

    @Test(
        "without that leader, it waits if an entry may be only on its own disk and a replaced one")
    func replacedDisk() {
        let replies = [UInt64(2): Self.reply(9), 3: Self.reply(9)]
        expectWait(replies, for: [3], .replaced, recorded(), standings: newDisk)
        expectWait(
            [2: Self.reply(9), 3: formerLeader(of: 4)], for: [3], .replaced, recorded(),
            standings: newDisk)
        expectWait(
            replies, for: [3], .replaced, recorded([1, 2, 3], .joint, parts: [3: .replacing]))
        expectRepair(recorded([1, 2, 3], .joint, parts: [1: .replacing]), replies)
    }

    @Test(
        "during a change, it waits if it may have committed alone, or may be the best of the rest")
    func lastCopy() {
        let other = [UInt64(2): Self.reply(9)]
        expectWait(other, for: [2], .changing, recorded([1, 2], .joint, parts: [2: .joining]))
        expectWait(other, for: [2], .changing, recorded([1, 2], .joint, parts: [2: .leaving]))
        expectWait(other, for: [1], .changing, recorded([1, 2], parts: [2: .removed]))
        expectWait(other, for: [2], .changing, recorded([1, 2], .regrouping))
        expectRepair(recorded([1, 2], .joint, parts: [1: .joining]), other)
        expectRepair(
            recorded([1, 2, 3], .joint, parts: [3: .joining]), [2: Self.reply(9), 3: Self.reply(0)])
    }

    @Test("without that leader, a member counts only with its whole log and the same record")
    func sameRecord() throws {
        var newer = try #require(Rig.settings().introduction(of: 3).standing)
        newer.version = .init(Term(4), 2)
        let whole = Self.reply(9)
        expectWait([2: whole, 3: whole], for: [3], .changing, recorded(), standings: [3: newer])
        expectWait([2: whole, 3: Self.reply(9, isWhole: false)], for: [3], .incomplete, recorded())
    }

    @Test("a peer says which term it has led only while it runs and can save its log")
    func ledTerm() {
        var rig = Rig()
        #expect(replyToDamagedPeer(&rig)?.ledTerm == nil)
        rig.lead()
        rig.run(for: .seconds(2))
        #expect(!rig.server.node.isLeader && replyToDamagedPeer(&rig)?.ledTerm == Term(5))
        var settings = Rig.settings()
        settings.memory = rig.server.peer.memory.memory
        var restarted = Rig(settings, restoring: rig.server.node.durable)
        #expect(replyToDamagedPeer(&restarted).map(\.ledTerm) == .some(nil))
        rig.take(.disk(.unwritable("gone", isReadOnly: false)))
        #expect(replyToDamagedPeer(&rig).map(\.ledTerm) == .some(nil))
    }
}
