import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite(
    "A restarted peer keeps its promise not to vote, even if its election timeout is now shorter")
struct EarlierPromiseTests {
    /// Returns a peer with an election timeout of 300 ms that has just started with the given
    /// promise duration on its disk.
    ///
    /// The promise duration is how long the peer promised a leader not to vote for another peer.
    private func started(
        _ milliseconds: Int?, restoring state: DurableState = Rig.voter,
        _ settings: ServerSettings = Rig.settings()
    ) -> Rig {
        var settings = settings
        settings.promiseDuration = milliseconds.map { .milliseconds($0) }
        var rig = Rig(settings, restoring: state)
        rig.take([.peer(.started(StartupInfo(at: Rig.endpoint(1)))), .peer(.tick)])
        return rig
    }

    /// Returns whether the peer would now grant a pre-vote, grant a vote, and start an election on
    /// TimeoutNow.
    private func rights(_ rig: Rig) -> [Bool] {
        let term = rig.server.node.durable.term
        let messages: [Message] = [
            .requestVote(
                RequestVote(term: term.next, candidate: NodeID(2), lastLog: .zero, isPreVote: true)),
            .requestVote(RequestVote(term: term.next, candidate: NodeID(2), lastLog: .zero)),
            .timeoutNow(TimeoutNow(term: term, leader: NodeID(2), lease: nil)),
        ]
        return messages.map { message in
            var rig = rig
            rig.hear(message, from: 2)
            return rig.server.node.durable.vote != nil
                || rig.sent.contains { $0.message.grantsPreVote }
        }
    }

    private func answer(
        _ rig: inout Rig, as peer: UInt64, isEmpty: Bool = false, asked: Instant? = nil
    ) {
        let reply = Probe.Reply(
            term: Term(isEmpty ? 0 : 4), isLeader: false, isEmpty: isEmpty, lastLog: .zero,
            isLeaderless: true)
        rig.hear(
            .probeReply(reply), from: peer,
            sequence: rig.server.node.sequenceNumber(at: asked ?? rig.now)
        )
    }

    private func savedDurations(_ rig: Rig) -> [Int64] {
        rig.saved.compactMap(\.promiseDuration?.milliseconds)
    }

    private let all = [true, true, true], none = [false, false, false]

    @Test(
        "a restarted peer neither votes nor campaigns while a leader's lease may still depend on it",
        arguments: [(3_000, 3_000), (nil, 3_333)] as [(Int?, Int)])
    func waits(saved: Int?, wait: Int) {
        var rig = started(saved)
        #expect(
            rig.messages(of: "earlierPromise").first?.hasPrefix("does not vote for \(wait) ms")
                == true)
        rig.run(for: .milliseconds(wait - 1)) { rig in
            #expect(rig.sent.allSatisfy { $0.message == .probe(Probe(term: Term(4))) })
        }
        #expect(rights(rig) == none)
        #expect(savedDurations(rig) == [], "after a crash, it must wait again")
        rig.run(for: .milliseconds(1))
        #expect(rights(rig) == all)
        #expect(savedDurations(rig) == [300])
    }

    @Test(
        "hearing from a leader does not shorten a restarted peer's waiting period before it may vote",
        arguments: [3_000, nil]
    )
    func savedDurationIsNotShortened(saved: Int?) {
        var rig = started(saved)
        for peer in UInt64(2)...3 { answer(&rig, as: peer) }
        rig.heartbeat(from: 2)
        #expect(rig.sent.contains { $0.message.isReply }, "it follows")
        rig.run(for: .seconds(1))
        #expect(rights(rig) == none)
        rig.hear(.probe(Probe(term: Term(5))), from: 3)
        #expect(!rig.sent.contains { $0.message.isReply })
    }

    @Test(
        "a peer that restarts with a longer election timeout saves the new timeout before it sends any reply"
    )
    func lengthening() {
        let rig = started(200)
        #expect(savedDurations(rig) == [300])
        var commit = GroupCommit<RigActions>()
        let output = ServerOutput<RigActions>(durableChange: rig.saved.first)
        #expect(commit.submit(output) == nil)
        _ = commit.beginWrite()
        #expect(commit.endWriteOnFullDisk().persisted.promiseDuration == .milliseconds(300))
    }

    @Test(
        "a peer that restarts with an unchanged election timeout can vote at once and writes nothing"
    )
    func ordinaryRestart() {
        var rig = started(300)
        for peer in UInt64(2)...3 { answer(&rig, as: peer) }
        #expect(rights(rig) == all)
        #expect(rig.saved == [])
    }

    @Test(
        "a peer of a new cluster can vote at once, and saves its election timeout together with its first term"
    )
    func firstStart() {
        var rig = started(nil, restoring: .empty)
        answer(&rig, as: 2, isEmpty: true)
        #expect(rights(rig) == all)
        #expect(rig.saved == [])
        rig.heartbeat(from: 2, term: 1)
        #expect(rig.saved.map { $0.state != nil } == [true])
        #expect(savedDurations(rig) == [300])
    }

    @Test(
        "a single-peer cluster does not wait at startup, even if its previous election timeout is unknown"
    )
    func single() {
        #expect(savedDurations(started(nil, Rig.settings(peers: [Rig.peer(1)]))) == [300])
    }
}
