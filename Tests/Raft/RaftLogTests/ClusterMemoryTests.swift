import Testing

@testable import Raft
@testable import RaftTestKit

@Suite("What a peer remembers about the other peers")
struct ClusterMemoryTests {
    @Test(
        "a peer detects that its configured member list differs from its saved list by more than one member",
        arguments: [
            ([], [1, 2, 3], nil), ([1, 2, 3], [1, 2, 3], nil), ([1, 2, 3], [1, 2, 3, 4], nil),
            ([1, 2, 3, 4], [1, 2, 3], nil), ([1, 2], [1], nil),
            ([1, 2, 3], [1, 2, 3, 4, 5], .resolvedByAllReplies),
            ([1, 2, 3], [1, 2, 4], .resolvedByAllReplies),
            ([1, 2, 3, 4, 5], [1, 2, 3], .resolvedByAllReplies),
            ([1, 2, 3, 4], [1, 2], .resolvedByAllReplies),
            ([1, 2, 3, 4, 5], [1, 2], .resolvedByLeader), ([1, 2, 3], [1], .resolvedByLeader),
            ([1], [2], .resolvedByLeader),
        ] as [([UInt64], [UInt64], MembershipMismatch?)])
    func members(_ known: [UInt64], _ configured: [UInt64], _ mismatch: MembershipMismatch?) {
        let memory = ClusterMemory(members: known.map { NodeID($0) })
        #expect(
            memory.membershipMismatch(with: Membership(configured.map { NodeID($0) })) == mismatch)
    }

    @Test(
        "a peer remembers the latest term in which each member replied, and forgets members that have left"
    )
    func terms() {
        var memory = ClusterMemory()
        let areLater = [(NodeID(2), Term(4)), (2, 3), (2, 4), (3, 4)].map { peer, term in
            memory.recordReply(from: peer, in: term)
        }
        #expect(areLater == [true, false, false, true])
        #expect(memory.latestTerm(of: 2) == 4)
        #expect(memory.latestTerm(of: 1) == nil)
        memory.updateMembers(Membership([1, 2]))
        #expect(memory.latestTerm(of: 3) == nil)
        #expect(memory.members == [1, 2])
    }

    @Test(
        "a second leader in the same term is reported once, even if it has the same id as the first"
    )
    func leaderships() {
        let second: UInt64 = 1_000_000
        var memory = ClusterMemory()
        let first = ClusterMemory.ObservedLeadership(of: 2, in: 7, sequence: second)
        #expect(memory.recordLeadership(first) == nil)
        #expect(memory.recordLeadership(.init(of: 2, in: 7, sequence: 86_400 * second)) == nil)
        #expect(
            memory.recordLeadership(.init(of: 2, in: 7, sequence: 0)) == nil, "it was overtaken")
        #expect(
            memory.recordLeadership(.init(of: 3, in: 6, sequence: 5)) == nil, "its term is over")
        #expect(memory.recordLeadership(.init(of: 2, in: 7, sequence: 1 << 52)) == first)
        #expect(memory.recordLeadership(.init(of: 2, in: 7, sequence: 1 << 52)) == nil)
        #expect(memory.recordLeadership(.init(of: 3, in: 7, sequence: 1 << 52))?.leader == 2)
        #expect(memory.recordLeadership(.init(of: 3, in: 8, sequence: 0)) == nil)
    }

    @Test("a leader whose sequence numbers wrap around is not mistaken for a second leader")
    func wrapsAround() {
        var memory = ClusterMemory()
        #expect(memory.recordLeadership(.init(of: 2, in: 7, sequence: 1 << 53 - 10)) == nil)
        #expect(memory.recordLeadership(.init(of: 2, in: 7, sequence: 10)) == nil)
    }
}
