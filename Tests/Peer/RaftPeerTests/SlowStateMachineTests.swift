import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("A slow state machine does not cause an election", .limited)
struct SlowStateMachineTests {
    /// Proposes commands while `gate` stays shut for longer than any election timeout.
    ///
    /// Expects that the leader's work continues, the term does not change, and every proposal
    /// succeeds.
    private func expectStableLeadership(of trio: Trio, at gate: Gate, bytes: Int) async throws {
        let peer = try await trio.leader().peer
        let term = try await peer.lead { term in
            async let responses = peer.propose(64, of: one(bytes: bytes))
            defer { gate.open() }
            try await gate.waitForArrivals(3)
            try await Task.sleep(
                for: Trio.slowTiming.electionTimeout.upperBound + .milliseconds(300))
            gate.open()
            #expect(try await responses.count == 64)
            return term
        }
        for peer in trio.peers.values { #expect(await peer.status.term == term) }
    }

    @Test("while apply blocks on all peers, the leader keeps its leadership and proposals wait")
    func apply() async throws {
        let gate = Gate()
        try await Trio.running(timing: Trio.slowTiming, stateMachine: Tally(applying: gate)) {
            trio in
            try await expectStableLeadership(of: trio, at: gate, bytes: 1)
        }
    }

    @Test(
        "while snapshot() blocks on all peers, the leader keeps its leadership and proposals wait")
    func snapshot() async throws {
        let gate = Gate()
        try await Trio.running(timing: Trio.slowTiming, stateMachine: Tally(saving: gate)) { trio in
            try await expectStableLeadership(of: trio, at: gate, bytes: 25_000)
        }
    }

    @Test(
        "restarted peers elect a leader and answer queries while they are still applying their logs"
    )
    func restart() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            try await trio.leader().peer.propose(100, of: [1])
            for id in trio.cluster.ids { try await trio.stop(id) }
            let gate = Gate()
            for id in trio.cluster.ids { try trio.start(id, Tally(applying: gate)) }
            try await gate.waitForArrivals(3)
            for (id, peer) in trio.peers {
                try #require((1...10).contains { _ in (try? trio.members(of: id)) != nil })
                #expect(await peer.status.leader != nil)
            }
            gate.open()
            #expect(try await trio.leader().peer.read { $0.sum } == 100)
        }
    }

    @Test(
        "proposals wait once a follower's blocked state machine is a few megabytes behind"
    )
    func follower() async throws {
        try await Trio.running(
            count: 2, timing: Trio.slowTiming, stateMachine: Tally(applying: Gate())
        ) {
            trio in
            let (leader, peer) = try await trio.leader()
            let term = await peer.status.term
            trio.stateMachines[leader]?.applying?.open()
            let proposals = Task { try await peer.propose(38, of: one(bytes: 150_000)) }
            try await waitUntil("4 MB") {
                guard await peer.status.isLeader else { throw PeerError.notLeader(nil) }
                return await peer.readLocally { $0.sum } >= 27
            }
            try await Task.sleep(for: .seconds(1))
            #expect(await peer.readLocally { $0.sum } < 38)
            trio.openGates()
            #expect(try await proposals.value.count == 38)
            #expect(await peer.status.term == term)
        }
    }
}
