import Raft
import Testing

@testable import RaftTestKit

@Suite("What other peers remember reveals a disk that was rolled back")
struct RollbackTests {
    private let peer = Scenario(under: .of())

    /// The cluster memory of a peer that has started in term 5.
    private var started: ClusterMemoryTracker {
        ClusterMemoryTracker(ClusterMemory(), restoring: peer.disk, others: [1, 2], at: peer.now)
    }

    private func probe(remembering term: Term?) -> Message {
        var probe = Probe(term: 9)
        probe.rememberedTerm = term
        return .probe(probe)
    }

    @Test(
        "a probe tells its receiver the last term in which it replied, so that it can detect a disk rollback",
        arguments: [(101, 7), (999, nil)] as [(UInt64, Term?)])
    func probeCarriesRememberedTerm(disk: UInt64, remembered: Term?) {
        var memory = started
        _ = memory.checkForRollback(
            .voted(true, 7), from: 1, disk: disk, 0, to: peer.node, at: peer.now)
        #expect(
            memory.attachRememberedTerm(to: .probe(9), for: 1, at: peer.now)
                == probe(remembering: remembered))
    }

    @Test(
        "a peer detects that its disk was rolled back if another peer has seen it in a later term",
        arguments: [(5, 0, false), (6, 0, true), (6, 6, false), (7, 6, true)]
            as [(Term, Term, Bool)])
    func proves(remembered: Term, answered: Term, isProof: Bool) {
        var memory = started
        _ = memory.attachRememberedTerm(to: .voted(false, answered), for: 1, at: peer.now)
        let rollback = memory.checkForRollback(
            probe(remembering: remembered), from: 1, disk: 101, 0, to: peer.node, at: peer.now)
        #expect(rollback == (isProof ? .ownDisk(5, 1, remembers: remembered) : nil))
        #expect(memory.isRollbackPending == isProof)
    }

    @Test(
        "a restarted peer detects a disk rollback if its previous run replied in a later term than its disk shows"
    )
    func olderAnswer() {
        var memory = started
        _ = memory.attachRememberedTerm(to: .voted(false, 6), for: 1, at: peer.now)
        var reply = Probe.Reply(term: 6, isLeader: false, isEmpty: false, lastLog: .zero)
        reply.rememberedTerm = 6
        reply.rememberedSpan = .seconds(1)
        let rollback = memory.checkForRollback(
            .probeReply(reply), from: 1, disk: 101, 0, to: peer.node, at: peer.now)
        #expect(rollback == .ownDisk(5, 1, remembers: 6))
    }

    @Test("a peer saves the ids of its cluster's members as soon as it follows a leader")
    func members() {
        var memory = started
        #expect(memory.updateMemory(from: peer.node, at: peer.now) == nil)
        #expect(
            memory.updateMemory(from: Scenario.following(1).node, at: peer.now)?.members == [
                0, 1, 2,
            ])
    }
}
