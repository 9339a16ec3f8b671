import Raft
import RaftClient
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftVerdict
import RaftWire
import Testing

@Suite("A peer reports whether its state machine can serve", .limited)
struct HealthTests {
    @Test(
        "if the state machine produces an unusable empty snapshot, the peer reports a fault and keeps its log"
    )
    func emptySnapshot() async throws {
        try await Trio.running(count: 1, timing: Trio.slowTiming) { trio in
            let (id, peer) = try await trio.leader()
            try await peer.propose([Tally.toggleEncodingFailure])
            try await trio.fillLog()
            #expect(try await trio.finding(.snapshotFails).severity == .fault)
            try await waitUntil("a line") { trio.hasLogged("snapshot() has returned no bytes") }
            #expect(try !trio.hasSnapshot(id))
            try await trio.stop(id)
            try trio.start(id)
            #expect(
                try await trio.leader().peer.read { $0.sum } == Int(Tally.toggleEncodingFailure))
            try await trio.proposeUntilConfirmed([Tally.toggleEncodingFailure])
            try await trio.fillLog()
            try await waitUntil("a snapshot") { try trio.hasSnapshot(id) }
            try await waitUntil("no finding") { try trio.verdict().passesCheck }
        }
    }

    @Test(
        "a restarted peer is not ready to take over leadership until it has applied its log"
    )
    func warming() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (leader, peer) = try await trio.leader()
            try await peer.propose(100, of: [1])
            let others = trio.cluster.ids.filter { $0 != leader }
            for peer in trio.peers.values {
                try await waitUntil("all commands") { await peer.readLocally { $0.sum } == 100 }
            }
            try await trio.stop(others[0])
            let gate = Gate(admitting: 10)
            try trio.start(others[0], Tally(applying: gate))
            try await gate.waitForArrivals(11)
            #expect(try await trio.warming(others[0]).holdsRollout)
            let term = await peer.status.term
            try await trio.stop(leader)
            #expect(try await trio.leader().id == others[1])
            #expect(await trio.peers[others[1]]?.status.term.number == term.number + 1)
            try trio.start(leader)
            gate.open()
            try await waitUntil("readiness") { try trio.verdict().isReady }
        }
    }

    @Test(
        "a leader that is still applying its log hands over to a caught-up peer, and fails its pending reads"
    )
    func warmingLeader() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            try await trio.leader().peer.propose(100, of: [1])
            for id in trio.cluster.ids { try await trio.stop(id) }
            for id in trio.cluster.ids { try trio.start(id, Tally(applying: Gate())) }
            let slow = try await eventually("a leader") { try trio.verdict().view.leaderReport?.id }
            let peer = try #require(trio.peers[slow])
            async let sum = try? peer.read { $0.sum }
            try await waitUntil("an outage") { try await trio.warming(slow).severity == .outage }
            for (id, machine) in trio.stateMachines where id != slow { machine.applying?.open() }
            #expect(await sum == nil)
            #expect(try await trio.leader().peer.read { $0.sum } == 100)
        }
    }

    @Test("a read that blocks for 10 s is logged and reported as an outage, but causes no election")
    func blocked() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (id, peer) = try await trio.leader()
            let gate = Gate()
            let term = await peer.status.term
            async let read: Void = peer.read { _ in gate.pass() }
            defer { gate.open() }
            try await waitUntil("a line") { trio.hasLogged("has not returned for 10 s") }
            let finding = try await trio.finding(.stateMachineBlocked)
            #expect(finding.peers == [id])
            #expect(finding.severity == .outage)
            gate.open()
            try await read
            try await waitUntil("no finding") { try trio.verdict().passesCheck }
            #expect(await peer.status.term == term)
        }
    }

    @Test("a constant stream of local reads does not starve committed commands")
    func readers() async throws {
        let gate = Gate()
        try await Trio.running(
            count: 1, timing: Trio.slowTiming, stateMachine: Tally(applying: gate)
        ) {
            trio in
            let peer = try await trio.leader().peer
            async let responses = peer.propose(200, of: [1])
            defer { gate.open() }
            try await waitUntil("200 commits") {
                try trio.verdict().view.leaderReport?.commitIndex.number ?? 0 >= 200
            }
            let reads = Locked(0)
            await withDiscardingTaskGroup { group in
                for _ in 0..<32 {
                    group.addTask {
                        while await peer.readLocally({ tally in
                            Poll.sleep(for: .milliseconds(2))
                            return tally.sum < 200
                        }) { reads.withLock { $0 += 1 } }
                    }
                }
                try? await Task.sleep(for: .milliseconds(50))
                gate.open()
            }
            #expect(try await responses.count == 200)
            // If every reader ran once before each command, there would be thousands of reads.
            #expect(reads.withLock { $0 } < 1_000)
        }
    }

    @Test(
        "a new cluster warns that its terms begin at 1, but does not repeat the warning after a restart"
    )
    func firstTerm() async throws {
        try await Trio.running { trio in
            try await trio.proposeUntilConfirmed([1])
            try await waitUntil("the warning") { trio.hasLogged("begins at 1") }
            for peer in trio.peers.values {
                try await waitUntil("the command") { await peer.readLocally { $0.sum } > 0 }
            }
            for id in trio.cluster.ids { try await trio.stop(id) }
            trio.lines.withLock { $0 = [] }
            for id in trio.cluster.ids { try trio.start(id) }
            _ = try await trio.leader()
            let hasWarned = trio.hasLogged("begins at 1")
            #expect(!hasWarned)
        }
    }
}
