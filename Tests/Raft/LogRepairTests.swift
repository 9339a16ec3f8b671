import Raft
import Testing

extension Probe.Reply {
    /// The reply of a peer whose log ends at this index; an earlier version has `isWhole: nil`.
    fileprivate static func upTo(
        _ index: LogIndex, isWhole: Bool? = true, leads: Term? = nil, led: Term? = nil,
        isEmpty: Bool = false, remembers: Bool = true
    ) -> Self {
        var reply = Self(
            term: leads ?? 4, isLeader: leads != nil, isEmpty: isEmpty, lastLog: .at(index, term: 4)
        )
        reply.hasWholeLog = isWhole
        reply.ledTerm = led
        reply.rememberedTerm = remembers ? 4 : nil
        return reply
    }
}

@Suite("A damaged log is given up only if the others have its entries")
struct LogRepairTests {
    /// Peer 0 with a damaged log, and the replies to its questions.
    private struct Damage {
        var record: MembershipRecord?
        var state = DurableState.remembering(4, vote: 2)
        var members: [NodeID] = [0, 1, 2]

        /// What peer 2 says about itself, if that differs from the record.
        var membershipHeader: MembershipHeader?

        /// Expects these waits, or else that the peer votes only for logs that reach entry 9.
        func expect(
            _ replies: [NodeID: Probe.Reply], waits: [NodeID: LogRepair.WaitReason] = [:],
            at line: SourceLocation = #_sourceLocation
        ) {
            var peer = Scenario(under: record, restoring: state)
            peer.reconfigure(.storage(.damaged))
            if let membershipHeader {
                peer.reconfigure(.diskObserved(2, disk: membershipHeader.disk))
            }
            var node = peer.node
            var repair = LogRepair(at: peer.now)
            for question in repair.beginRound(of: node, at: peer.now) {
                guard let reply = replies[question.to] else { continue }
                let told =
                    (question.to == 2 ? membershipHeader : nil) ?? record?.standing(of: question.to)
                repair.recordReply(reply, from: question.to, told, question.sequence)
            }
            let memory = ClusterMemory(members: members, lastReplies: [.init(1, in: 4)])
            #expect(repair.waitReasons(for: node, memory) == waits, sourceLocation: line)
            let rights = state.votingRights.map { _ in VotingRights(floor: 0, log: .at(9, term: 4))
            }
            let next = DurableState(term: state.term, vote: state.vote, votingRights: rights)
            let saved = node.replaceDamagedLog(after: repair, memory)?.change
            let emptied = DurableChange(state: next, log: LogChange(start: 1, entries: []))
            #expect(saved == (waits.isEmpty ? emptied : nil), sourceLocation: line)
        }
    }

    private func recorded(
        _ ids: [NodeID] = [0, 1, 2], _ phase: MembershipRecord.Phase = .settled,
        _ parts: [Int: MembershipRecord.Member.Status] = [:]
    ) -> Damage {
        var record = MembershipRecord.of(ids)
        record.phase = phase
        for (id, status) in parts { record.members[id].status = status }
        return Damage(record: record)
    }

    private let newDisk = Damage(
        record: .of(),
        membershipHeader: MembershipHeader(disk: 999, clusterID: 7, version: .init(4, 1)))
    private let whole = Probe.Reply.upTo(9)
    private let stranger = Probe.Reply.upTo(9, remembers: false)

    @Test("a peer that has never been in a term has no entries, and waits for no other peer")
    func neverInTerm() { Damage(state: .empty).expect([:]) }

    @Test("with a record, the members do not have to remember the peer, nor it the members")
    func withoutMemory() {
        recorded().expect([1: stranger, 2: stranger])
        Damage(record: .of([0, 1]), members: [0]).expect([1: whole])
    }

    @Test("the leader of its term is enough, even after it has stepped down")
    func leaderIsEnough() {
        let leader = Probe.Reply.upTo(9, led: 4)
        recorded().expect([1: leader])
        recorded().expect([1: leader, 2: .upTo(0, isWhole: false)])
        newDisk.expect([1: leader, 2: .upTo(20)])
        recorded([0, 1, 2], .joint, [2: .replacing]).expect([1: leader])
        recorded([0, 1], .regrouping).expect([1: .upTo(9, isWhole: false, led: 4)])
        recorded().expect([1: .upTo(9, led: 3)], waits: [2: .silent])
    }

    @Test("a member with an entry of a later term is enough, and one with its own term is not")
    func laterEntry() {
        Damage(record: .of(term: 3), state: .remembering(3)).expect([1: whole])
        recorded().expect([1: whole], waits: [2: .silent])
    }

    @Test("without that leader, it waits if an entry may be only on its disk and a replaced one")
    func replacedDisk() {
        newDisk.expect([1: whole, 2: whole], waits: [2: .replaced])
        newDisk.expect([1: whole, 2: .upTo(9, led: 4)], waits: [2: .replaced])
        recorded([0, 1, 2], .joint, [2: .replacing])
            .expect([1: whole, 2: whole], waits: [2: .replaced])
        recorded([0, 1, 2], .joint, [0: .replacing]).expect([1: whole, 2: whole])
    }

    @Test("it keeps asking a member for which another disk has answered")
    func vacancy() {
        var peer = Scenario(under: .of())
        peer.reconfigure(.diskObserved(2, disk: 999))
        var repair = LogRepair(at: peer.now)
        #expect(repair.beginRound(of: peer.node, at: peer.now).map(\.to) == [1, 2])
    }

    @Test("during a change, it waits if it may have committed alone, or may have the best log")
    func lastCopy() {
        recorded([0, 1], .joint, [1: .joining]).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .joint, [1: .leaving]).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .settled, [1: .removed]).expect([1: whole], waits: [0: .changing])
        recorded([0, 1], .regrouping).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .joint, [0: .joining]).expect([1: whole])
        recorded([0, 1, 2], .joint, [2: .joining]).expect([1: whole, 2: .upTo(0)])
    }

    @Test("without that leader, a member counts only with its whole log and the same record")
    func sameRecord() {
        Damage(record: .of(), membershipHeader: MembershipRecord.of(number: 2).standing(of: 2))
            .expect([1: whole, 2: whole], waits: [2: .changing])
        recorded().expect([1: whole, 2: .upTo(9, isWhole: false)], waits: [2: .incomplete])
    }

    @Test(
        "in a fixed cluster, it waits for a silent, empty or incomplete peer, even under a leader")
    func fixed() {
        let leader = Probe.Reply.upTo(9, leads: 4)
        Damage().expect([1: leader], waits: [2: .silent])
        Damage().expect(
            [1: leader, 2: .upTo(0, isWhole: false, isEmpty: true)], waits: [2: .empty])
        Damage().expect([1: leader, 2: .upTo(9, isWhole: false)], waits: [2: .incomplete])
    }

    @Test("a peer of an earlier version counts only with the log of a leader that is recent enough")
    func earlierVersion() {
        let old = Probe.Reply.upTo(9, isWhole: nil)
        let leader = Probe.Reply.upTo(9, leads: 4)
        Damage().expect([1: whole, 2: old], waits: [2: .leaderless])
        Damage().expect([1: .upTo(9, leads: 3), 2: old], waits: [2: .leaderless])
        Damage().expect([1: leader, 2: .upTo(8, isWhole: nil)], waits: [2: .incomplete])
        Damage().expect([1: leader, 2: old])
    }

    @Test("it waits if the fixed peers have changed and have no leader, or if they all began anew")
    func otherCluster() {
        Damage(members: [0, 1, 2, 3])
            .expect([1: whole, 2: whole], waits: [1: .leaderless, 2: .leaderless])
        Damage().expect([1: stranger, 2: stranger], waits: [1: .unacquainted, 2: .unacquainted])
    }

    @Test("a peer that has never had the right to vote does not wait to be remembered")
    func neverHeard() {
        Damage(state: DurableState(term: 4, vote: nil, votingRights: nil))
            .expect([1: stranger, 2: stranger])
    }

    @Test("a reply from another history does not count")
    func otherHistory() {
        Damage(
            record: .of(),
            membershipHeader: MembershipHeader(disk: 102, clusterID: 8, version: .init(4, 1))
        )
        .expect([1: whole, 2: whole], waits: [2: .silent])
    }

    @Test("a reply to an earlier incarnation does not count")
    func earlierIncarnation() {
        let peer = Scenario(peers: [0, 1])
        var repair = LogRepair(at: peer.now)
        for question in repair.beginRound(of: peer.node, at: peer.now) {
            repair.recordReply(whole, from: question.to, nil, question.sequence + 1)
        }
        #expect(repair.waitReasons(for: peer.node, ClusterMemory()) == [1: .silent])
    }

    private var question: Message {
        var probe = Probe(term: 4)
        probe.isLogDamaged = true
        return .probe(probe)
    }

    @Test("the probe of a damaged peer stops a founding")
    func noFounding() {
        var peer = Scenario.recovering()
        peer.receive(.told(0, isEmpty: true), from: 1)
        #expect(peer.node.abstention == nil)
        peer.receive(question, from: 2)
        #expect(peer.node.abstention == .forgottenPromises)
    }

    @Test(
        "another peer calls its log whole only if it has the log of its rights, and can write",
        arguments: [nil, VotingRights(floor: 0, log: .at(1, term: 4)), .unlimited],
        [RaftNode.StorageState.writable, .unwritable])
    func wholeLog(_ rights: VotingRights?, _ storage: RaftNode.StorageState) {
        var peer = Scenario(restoring: DurableState(term: 4, vote: nil, votingRights: rights))
        peer.reconfigure(.storage(storage))
        let told = peer.receive(question, from: 2).messages(to: 2).compactMap {
            if case .probeReply(let reply) = $0 { reply.hasWholeLog } else { nil }
        }
        #expect(told == [rights == .unlimited && storage == .writable])
    }
}
