import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("A peer whose log is damaged")
struct RepairTests {
    static let voted = DurableState(
        term: Term(4), vote: NodeID(3), votingRights: .unlimited)

    static func position(_ index: UInt64) -> LogPosition {
        LogPosition(term: Term(4), index: LogIndex(index))
    }

    /// Returns the probe reply of a follower whose log is complete and ends at the given index.
    static func reply(_ index: UInt64) -> Probe.Reply {
        var reply = Probe.Reply(
            term: Term(4), isLeader: false, isEmpty: false, lastLog: position(index))
        reply.hasWholeLog = true
        reply.rememberedTerm = Term(4)
        return reply
    }

    func damaged(
        _ settings: ServerSettings = Rig.settings(), _ state: DurableState = voted,
        members: [UInt64] = [1, 2, 3]
    ) -> Rig {
        var settings = settings
        settings.logDamage = "log, byte 132: the snapshot is damaged"
        settings.memory = ClusterMemory(
            members: members.map(NodeID.init), lastReplies: [.init(NodeID(2), in: Term(4))])
        var rig = Rig(settings, restoring: state)
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        return rig
    }

    /// Runs the rig while the other peers answer every probe about the damaged log.
    ///
    /// A peer without an entry in `replies` stays silent.
    func answer(
        _ replies: [UInt64: Probe.Reply], headers: [UInt64: MembershipHeader] = [:],
        to rig: inout Rig,
        seconds: Int = 2
    ) {
        rig.run(for: .seconds(seconds)) { rig in
            for sent in rig.sent {
                guard case .probe(let probe) = sent.message, probe.isLogDamaged,
                    let reply = replies[sent.to]
                else { continue }
                var file = rig.server.peer.digest
                file.membershipHeader = headers[sent.to]
                rig.hear(
                    .probeReply(reply), from: sent.to, sequence: sent.sequence, configuration: file)
            }
        }
    }

    func expectWait(
        _ replies: [UInt64: Probe.Reply], for peers: [UInt64], _ reason: LogRepair.WaitReason,
        _ settings: ServerSettings = Rig.settings().fixed,
        headers: [UInt64: MembershipHeader] = [:],
        members: [UInt64] = [1, 2, 3]
    ) {
        var rig = damaged(settings, members: members)
        answer(replies, headers: headers, to: &rig)
        #expect(rig.saved == [])
        let step =
            ". If that does not end, stop this peer, move its data files elsewhere and start it. If "
            + "there is no leader then, run raftctl recover; the last changes may be lost"
        let state = rig.state()
        let ids = peers.map(NodeID.init)
        #expect(state?.awaitedPeers == ids)
        #expect(state?.mayVote == false)
        #expect(state?.diskFault == .damaged)
        #expect(rig.metric("raft_disk_fault") == "1")
        #expect(
            rig.messages(of: "repairWaits") == [
                "cannot replace its damaged Raft log yet: waits for \(ids.asPeers) (\(reason.rawValue))"
                    + (settings.record == nil ? "" : step)
            ])
    }

    @Test(
        "after replacing its damaged log, a peer does not vote for a candidate that lacks the lost entries",
        arguments: [Rig.settings(), Rig.settings().fixed])
    func repaired(_ settings: ServerSettings) {
        var rig = damaged(settings)
        answer([2: Self.reply(9), 3: Self.reply(5)], to: &rig, seconds: 1)
        let rights = VotingRights(floor: .zero, log: Self.position(9))
        let state = DurableState(term: Term(4), vote: NodeID(3), votingRights: rights)
        let emptied = LogChange(start: LogIndex(1), entries: [])
        #expect(rig.saved == [DurableChange(state: state, log: emptied)])
        #expect(rig.messages(of: "logReplaced").count == 1)
        #expect(rig.state()?.diskFault == nil)
        // Peer 2 has the only other copy of entry 9, and dies.
        let request = RequestVote(term: Term(5), candidate: NodeID(3), lastLog: Self.position(5))
        rig.hear(.requestVote(request), from: 3)
        #expect(rig.server.node.durable.term == Term(5))
        #expect(rig.server.node.durable.vote == nil)
    }

    @Test("a peer with a damaged log reports which peers it is waiting for, and why")
    func waits() throws {
        let replies = [UInt64(2): Self.reply(9), 3: Self.reply(9)]
        expectWait([2: Self.reply(9)], for: [3], .silent)
        expectWait(replies, for: [2, 3], .leaderless, members: [1, 2, 3, 4])
        var newDisk = try #require(Rig.settings().advertisedConfiguration(of: 3).membershipHeader)
        newDisk.disk = 999
        expectWait(replies, for: [3], .replaced, Rig.settings(), headers: [3: newDisk])
    }

    @Test(
        "a peer may replace its damaged log after a single reply if that reply comes from the former leader"
    )
    func formerLeader() {
        var rig = damaged()
        var reply = Self.reply(9)
        reply.ledTerm = Term(4)
        answer([2: reply], to: &rig, seconds: 1)
        #expect(rig.saved.first?.state?.votingRights?.log == Self.position(9))
    }

    @Test(
        "a peer that has never entered a term replaces its damaged log without waiting for other peers"
    )
    func neverInTerm() {
        let rig = damaged(Rig.settings(), .empty)
        #expect(rig.messages(of: "logReplaced").count == 1)
        #expect(rig.saved.first?.state == .empty)
    }

    @Test(
        "a peer does not replace its damaged log on the basis of outdated probe replies"
    )
    func staleReplies() {
        var rig = damaged()
        answer([2: Self.reply(9)], to: &rig)
        answer([:], to: &rig)
        answer([3: Self.reply(9)], to: &rig)
        rig.hear(.probeReply(Self.reply(9)), from: 2, sequence: 7)
        #expect(rig.saved == [])
        #expect(rig.state()?.awaitedPeers == [NodeID(2)])
    }

    @Test(
        "while a peer waits to replace its damaged log, it answers no other peer and writes nothing to disk"
    )
    func untouched() {
        var rig = damaged()
        let request = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: Self.position(5))
        for message in [Message.probe(Probe(term: Term(9))), .requestVote(request)] {
            rig.hear(message, from: 3)
            #expect(rig.sent == [])
        }
        rig.heartbeat(from: 2, term: 9)
        _ = (rig.ask(.drain), rig.ask(.vouch))
        #expect(rig.take(.stop).hasStopped)
        #expect(rig.saved == [])
    }

    private static var damagedLogProbe: Message {
        var probe = Probe(term: Term(4))
        probe.isLogDamaged = true
        return .probe(probe)
    }

    func replyToDamagedPeer(_ rig: inout Rig) -> Probe.Reply? {
        rig.hear(Self.damagedLogProbe, from: 2)
        for case .probeReply(let reply) in rig.sent.map(\.message) { return reply }
        return nil
    }

    @Test(
        "a peer does not report its log as complete while it lacks lost entries, voting rights or a writable disk"
    )
    func wholeLog() {
        let behind = VotingRights(floor: .zero, log: Self.position(1))
        for (rights, isWhole) in [(VotingRights?.none, false), (behind, false), (.unlimited, true)]
        {
            var rig = Rig(restoring: DurableState(term: Term(4), vote: nil, votingRights: rights))
            #expect(replyToDamagedPeer(&rig)?.hasWholeLog == isWhole)
            rig.take(.disk(.unwritable("gone", isReadOnly: false)))
            #expect(replyToDamagedPeer(&rig)?.hasWholeLog == false)
        }
    }

    @Test(
        "a former leader's probe reply names the term that it led, unless it has restarted or its disk is unwritable"
    )
    func ledTerm() {
        var rig = Rig()
        #expect(replyToDamagedPeer(&rig)?.ledTerm == nil)
        rig.lead()
        rig.run(for: .seconds(2))
        #expect(!rig.server.node.isLeader)
        #expect(replyToDamagedPeer(&rig)?.ledTerm == Term(5))
        var settings = Rig.settings()
        settings.memory = rig.server.peer.memoryTracker.memory
        var restarted = Rig(settings, restoring: rig.server.node.durable)
        #expect(replyToDamagedPeer(&restarted).map(\.ledTerm) == .some(nil))
        rig.take(.disk(.unwritable("gone", isReadOnly: false)))
        #expect(replyToDamagedPeer(&rig).map(\.ledTerm) == .some(nil))
    }

    @Test(
        "two peers with empty disks do not bootstrap a new cluster while a third with a damaged log is probing them"
    )
    func noBootstrap() throws {
        var rig = Rig(restoring: .empty)
        rig.take(.tick)
        let sequence = try #require(rig.sent.first).sequence
        let empty = Probe.Reply(term: .zero, isLeader: false, isEmpty: true, lastLog: .zero)
        rig.hear(.probeReply(empty), from: 3, sequence: sequence)
        #expect(rig.server.node.mayVote)
        rig.hear(Self.damagedLogProbe, from: 2)
        #expect(!rig.server.node.mayVote)
        #expect(rig.server.node.awaitedPeers == [NodeID(2)])
    }
}
