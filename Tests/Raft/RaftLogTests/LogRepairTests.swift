import Raft
import Testing

@testable import RaftTestKit

extension Probe.Reply {
    /// Returns the reply of a peer whose log ends at `index`.
    fileprivate static func upTo(
        _ index: LogIndex, isWhole: Bool = true, leads: Term? = nil, led: Term? = nil,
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

@Suite("A peer discards its damaged log only if other peers have its entries")
struct LogRepairTests {
    /// The situation of peer 0, whose log is damaged and which probes the other peers before it
    /// discards that log.
    private struct DamagedPeer {
        var record: MembershipRecord?
        var state = DurableState.remembering(4, vote: 2)
        var members: [NodeID] = [0, 1, 2]

        /// The header that peer 2 sends, or `nil` if that header agrees with the membership record.
        var membershipHeader: MembershipHeader?

        /// Delivers the replies, and expects the damaged peer to keep waiting for the peers in
        /// `waits`.
        ///
        /// If `waits` is empty, the peer must instead discard its log, and from then on vote only
        /// for logs that reach entry 9.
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
            for probe in repair.beginProbeRound(of: node, at: peer.now) {
                guard let reply = replies[probe.to] else { continue }
                let header =
                    (probe.to == 2 ? membershipHeader : nil)
                    ?? record?.membershipHeader(of: probe.to)
                repair.recordReply(reply, from: probe.to, header, probe.sequence)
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
        _ ids: [NodeID] = [0, 1, 2], _ phase: MembershipRecord.ChangePhase = .settled,
        _ statuses: [Int: MembershipRecord.Member.VotingStatus] = [:]
    ) -> DamagedPeer {
        var record = MembershipRecord.of(ids)
        record.phase = phase
        for (id, status) in statuses { record.members[id].status = status }
        return DamagedPeer(record: record)
    }

    private let newDisk = DamagedPeer(
        record: .of(),
        membershipHeader: MembershipHeader(disk: 999, clusterID: 7, version: .init(4, 1)))
    private let whole = Probe.Reply.upTo(9)
    private let unacquainted = Probe.Reply.upTo(9, remembers: false)

    @Test(
        "a peer that has never entered a term discards its damaged log without waiting for other peers"
    )
    func neverInTerm() { DamagedPeer(state: .empty).expect([:]) }

    @Test(
        "a peer that knows its members' disks can discard a damaged log even if no member remembers the peer"
    )
    func withoutMemory() {
        recorded().expect([1: unacquainted, 2: unacquainted])
        DamagedPeer(record: .of([0, 1]), members: [0]).expect([1: whole])
    }

    @Test(
        "a reply from the peer that led the current term is enough to discard a damaged log"
    )
    func leaderIsEnough() {
        let leader = Probe.Reply.upTo(9, led: 4)
        recorded().expect([1: leader])
        recorded().expect([1: leader, 2: .upTo(0, isWhole: false)])
        newDisk.expect([1: leader, 2: .upTo(20)])
        recorded([0, 1, 2], .joint, [2: .replacing]).expect([1: leader])
        recorded([0, 1], .regrouping).expect([1: .upTo(9, isWhole: false, led: 4)])
        recorded().expect([1: .upTo(9, led: 3)], waits: [2: .silent])
    }

    @Test(
        "a reply from one member with an entry of a later term is enough to discard a damaged log"
    )
    func laterEntry() {
        DamagedPeer(record: .of(term: 3), state: .remembering(3)).expect([1: whole])
        recorded().expect([1: whole], waits: [2: .silent])
    }

    @Test(
        "a peer keeps its damaged log if the only other copy of an entry may have been on a replaced disk"
    )
    func replacedDisk() {
        newDisk.expect([1: whole, 2: whole], waits: [2: .replaced])
        newDisk.expect([1: whole, 2: .upTo(9, led: 4)], waits: [2: .replaced])
        recorded([0, 1, 2], .joint, [2: .replacing])
            .expect([1: whole, 2: whole], waits: [2: .replaced])
        recorded([0, 1, 2], .joint, [0: .replacing]).expect([1: whole, 2: whole])
    }

    @Test(
        "a peer with a damaged log keeps probing a member whose disk has been replaced")
    func vacancy() {
        var peer = Scenario(under: .of())
        peer.reconfigure(.diskObserved(2, disk: 999))
        var repair = LogRepair(at: peer.now)
        #expect(repair.beginProbeRound(of: peer.node, at: peer.now).map(\.to) == [1, 2])
    }

    @Test(
        "during a membership change, a peer keeps its damaged log if it may hold the only copy of an entry"
    )
    func lastCopy() {
        recorded([0, 1], .joint, [1: .joining]).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .joint, [1: .leaving]).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .settled, [1: .removed]).expect([1: whole], waits: [0: .changing])
        recorded([0, 1], .regrouping).expect([1: whole], waits: [1: .changing])
        recorded([0, 1], .joint, [0: .joining]).expect([1: whole])
        recorded([0, 1, 2], .joint, [2: .joining]).expect([1: whole, 2: .upTo(0)])
    }

    @Test(
        "a peer keeps its damaged log while another member lacks entries or disagrees about the membership"
    )
    func sameRecord() {
        DamagedPeer(
            record: .of(), membershipHeader: MembershipRecord.of(number: 2).membershipHeader(of: 2)
        )
        .expect([1: whole, 2: whole], waits: [2: .changing])
        recorded().expect([1: whole, 2: .upTo(9, isWhole: false)], waits: [2: .incomplete])
    }

    @Test(
        "in a cluster with fixed members, a peer keeps its damaged log until all others report complete logs"
    )
    func fixed() {
        let leader = Probe.Reply.upTo(9, leads: 4)
        DamagedPeer().expect([1: leader], waits: [2: .silent])
        DamagedPeer().expect(
            [1: leader, 2: .upTo(0, isWhole: false, isEmpty: true)], waits: [2: .empty])
        DamagedPeer().expect([1: leader, 2: .upTo(9, isWhole: false)], waits: [2: .incomplete])
    }

    @Test(
        "a peer keeps its damaged log if it cannot be sure that the replies come from its original cluster"
    )
    func otherCluster() {
        DamagedPeer(members: [0, 1, 2, 3])
            .expect([1: whole, 2: whole], waits: [1: .leaderless, 2: .leaderless])
        // Only a leader of the peer's term or a later one has all that the peer helped to commit.
        DamagedPeer(members: [0, 1, 2, 3])
            .expect([1: .upTo(9, leads: 3), 2: whole], waits: [1: .leaderless, 2: .leaderless])
        DamagedPeer(members: [0, 1, 2, 3]).expect([1: .upTo(9, leads: 4), 2: whole])
        DamagedPeer().expect(
            [1: unacquainted, 2: unacquainted], waits: [1: .unacquainted, 2: .unacquainted])
    }

    @Test(
        "a peer that never had voting rights discards its damaged log even if no other peer remembers it"
    )
    func neverHeard() {
        DamagedPeer(state: DurableState(term: 4, vote: nil, votingRights: nil))
            .expect([1: unacquainted, 2: unacquainted])
    }

    @Test("a peer with a damaged log ignores a reply from a cluster with another cluster id")
    func otherClusterID() {
        DamagedPeer(
            record: .of(),
            membershipHeader: MembershipHeader(disk: 102, clusterID: 8, version: .init(4, 1))
        )
        .expect([1: whole, 2: whole], waits: [2: .silent])
    }

    @Test("a peer with a damaged log ignores a reply to a probe that was sent before its restart")
    func earlierIncarnation() {
        let peer = Scenario(peers: [0, 1])
        var repair = LogRepair(at: peer.now)
        for probe in repair.beginProbeRound(of: peer.node, at: peer.now) {
            repair.recordReply(whole, from: probe.to, nil, probe.sequence + 1)
        }
        #expect(repair.waitReasons(for: peer.node, ClusterMemory()) == [1: .silent])
    }

    private var damagedLogProbe: Message {
        var probe = Probe(term: 4)
        probe.isLogDamaged = true
        return .probe(probe)
    }

    @Test(
        "a probe from a peer with a damaged log stops another peer from bootstrapping a new cluster"
    )
    func stopsBootstrap() {
        var peer = Scenario.recovering()
        peer.receive(.probeReply(0, isEmpty: true), from: 1)
        #expect(peer.node.abstention == nil)
        peer.receive(damagedLogProbe, from: 2)
        #expect(peer.node.abstention == .forgottenPromises)
    }

    @Test(
        "a peer reports its log as complete only if it may vote, lacks no entries, and can write to its disk",
        arguments: [nil, VotingRights(floor: 0, log: .at(1, term: 4)), .unlimited],
        [RaftNode.StorageState.writable, .unwritable])
    func wholeLog(_ rights: VotingRights?, _ storage: RaftNode.StorageState) {
        var peer = Scenario(restoring: DurableState(term: 4, vote: nil, votingRights: rights))
        peer.reconfigure(.storage(storage))
        let reported = peer.receive(damagedLogProbe, from: 2).messages(to: 2).compactMap {
            if case .probeReply(let reply) = $0 { reply.hasWholeLog } else { nil }
        }
        #expect(reported == [rights == .unlimited && storage == .writable])
    }
}
