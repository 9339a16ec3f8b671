import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("What peers remember of each other")
struct MemoryTests {
    /// Returns peer 1 without a membership record.
    ///
    /// When it last followed a leader, the members were `known`.
    private func rig(_ peers: [UInt64] = [1, 2, 3], knowing known: [UInt64]) -> Rig {
        var settings = Rig.settings(peers: peers.map { Rig.peer($0) }).fixed
        settings.memory = ClusterMemory(members: known.map { NodeID($0) })
        return Rig(settings)
    }

    private func reply(remembering term: UInt64, for duration: Duration = .zero) -> Message {
        var reply = Probe.Reply(term: Term(4), isLeader: false, isEmpty: false, lastLog: .zero)
        reply.rememberedTerm = Term(term)
        reply.rememberedSpan = duration
        return .probeReply(reply)
    }

    @Test(
        "a peer may not vote if its cluster file adds or removes more than one member compared with its saved list"
    )
    func oldFile() {
        var old = rig(knowing: [1, 2, 3, 4, 5])
        old.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(old.state()?.mayVote == false)
        #expect(old.state()?.awaitedPeers == [NodeID(2), NodeID(3)])
        #expect(old.messages(of: "otherMembers").first?.contains("1, 2, 3, 4, 5") == true)
        old.heartbeat(from: 2)
        #expect(old.state()?.mayVote == true)
        for known: [UInt64] in [[], [1, 2, 3], [1, 2, 3, 4], [1, 2]] {
            var one = rig(knowing: known)
            one.take(.started(StartupInfo(at: Rig.endpoint(1))))
            #expect(one.state()?.mayVote == true)
            #expect(one.messages(of: "otherMembers").isEmpty)
        }
    }

    @Test(
        "an operator can restore a peer's right to vote by confirming its changed cluster file, unless its disk is empty"
    )
    func vouching() {
        var old = rig(knowing: [1, 2, 3, 4, 5])
        _ = old.ask(.vouch)
        #expect(old.state()?.mayVote == false)
        _ = old.ask(.vouchForFile)
        #expect(old.state()?.mayVote == true)
        var empty = Rig(restoring: .empty)
        _ = empty.ask(.vouchForFile)
        #expect(empty.state()?.mayVote == false)
    }

    @Test("a peer saves the list of members once, as soon as it hears from a leader")
    func savesMembers() {
        var rig = rig(knowing: [])
        rig.heartbeat(from: 2)
        #expect(rig.actions.memory?.members == [1, 2, 3].map { NodeID($0) })
        rig.heartbeat(from: 2)
        #expect(rig.actions.memory == nil)
    }

    @Test(
        "a peer saves the terms that it has seen from other peers after a delay, and only when they change"
    )
    func savesTerms() {
        var settings = Rig.settings()
        settings.memory = ClusterMemory(members: settings.peers.map(\.id))
        var rig = Rig(settings)
        rig.heartbeat(from: 2, term: 5)
        #expect(rig.actions.memory == nil)
        var saved: [ClusterMemory] = []
        for _ in 1...20 {
            rig.now = rig.now + .milliseconds(100)
            rig.heartbeat(from: 2, term: 5)
            if let memory = rig.actions.memory { saved.append(memory) }
        }
        #expect(saved.count == 1)
        #expect(saved.first?.latestTerm(of: NodeID(2)) == Term(5))
        #expect(saved.first?.leadership?.leader == NodeID(2))
    }

    @Test(
        "a probe reply tells the probing peer the latest term it was seen in, and how long ago"
    )
    func reportsRememberedTerm() {
        var rig = Rig()
        rig.heartbeat(from: 2, term: 5)
        rig.now = rig.now + .milliseconds(50)
        rig.hear(.probe(Probe(term: Term(3))), from: 2)
        guard case .probeReply(let reply)? = rig.sent.last?.message else {
            Issue.record("\(rig.sent)")
            return
        }
        #expect(reply.rememberedTerm == Term(5))
        #expect(reply.rememberedSpan == .milliseconds(50))
    }

    @Test(
        "a peer stops voting if another peer has seen it in a higher term than the one on its disk"
    )
    func rolledBack() {
        var rig = Rig()
        rig.hear(reply(remembering: 4), from: 2)
        #expect(rig.state()?.mayVote == true)
        rig.hear(reply(remembering: 6), from: 2)
        #expect(rig.state()?.mayVote == false)
        #expect(rig.saved.last?.state?.votingRights == nil)
        rig.hear(reply(remembering: 6), from: 3)
        #expect(rig.messages(of: "rolledBack").count == 1)
    }

    @Test(
        "peer 1 detects a disk rollback if peer 2 saw peer 1 in the newly reached term before peer 1 restarted"
    )
    func ownAnswers() {
        for (duration, isProof) in [
            (Duration.zero, false), (.seconds(2), false), (.seconds(20), true),
        ] {
            var rig = Rig()
            rig.heartbeat(from: 2, term: 6)
            rig.now = rig.now + .seconds(10)
            rig.hear(reply(remembering: 6, for: duration), from: 2)
            #expect(rig.messages(of: "rolledBack").isEmpty != isProof)
        }
    }

    @Test("an empty disk is not reported as a rollback")
    func emptyDisk() {
        var rig = Rig(restoring: .empty)
        rig.hear(reply(remembering: 6), from: 2)
        #expect(rig.messages(of: "rolledBack").isEmpty)
    }

    @Test(
        "a leader that detects a rollback of its disk hands over leadership before it stops voting"
    )
    func rolledBackLeader() {
        var rig = Rig()
        rig.lead()
        rig.hear(reply(remembering: 9), from: 2)
        guard case .timeoutNow? = rig.sent.last?.message else {
            Issue.record("\(rig.sent)")
            return
        }
        rig.heartbeat(from: 2, term: 6)
        rig.heartbeat(from: 2, term: 6)
        #expect(!rig.server.node.isLeader)
        #expect(rig.state()?.mayVote == false)
    }

    @Test("a second leader in the same term is logged as a possible disk rollback")
    func secondLeadership() {
        var settings = Rig.settings()
        settings.memory = ClusterMemory(
            leadership: .init(of: NodeID(3), in: Term(5), sequence: 7))
        var rig = Rig(settings)
        rig.heartbeat(from: 2, term: 5)
        rig.heartbeat(from: 2, term: 5)
        #expect(rig.messages(of: "termLedTwice").count == 1)
        #expect(rig.messages(of: "termLedTwice").first?.contains("rolled back") == true)
    }

    @Test(
        "a starting peer asks the others which term they last saw it in, even if probing is disabled"
    )
    func withoutProbing() {
        var rig = Rig(Rig.settings(timing: Timing(isProbing: false)))
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(rig.sent.map(\.to) == [2, 3])
        #expect(rig.sent.allSatisfy { $0.message == .probe(Probe(term: Term(4))) })
    }

    @Test("a peer keeps asking another peer which term it was last seen in until it gets a reply")
    func asksAgain() {
        var rig = Rig()
        func probes(after duration: Duration) -> Int {
            rig.now = rig.now + duration
            rig.heartbeat(from: 2)
            return rig.sent.count { if case .probe = $0.message { true } else { false } }
        }
        #expect(probes(after: .milliseconds(50)) == 0, "the algorithm asks by itself")
        #expect(probes(after: .milliseconds(50)) == 1)
        #expect(probes(after: .milliseconds(50)) == 0)
        #expect(probes(after: .milliseconds(50)) == 1)
        rig.hear(reply(remembering: 4), from: 2)
        #expect(probes(after: .seconds(1)) == 0)
    }
}
