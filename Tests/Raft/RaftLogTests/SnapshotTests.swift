import Testing

@testable import Raft
@testable import RaftTestKit

/// "Although servers normally take snapshots independently, the leader must occasionally send
/// snapshots to followers that lag behind" (§7).
@Suite("§7: a snapshot takes the place of the entries before it")
struct SnapshotTests {
    private let log = Log(terms: [1, 2, 4, 4])
    private let snapshot = Snapshot(
        last: .at(3, term: 4), data: (0..<1_000).map { UInt8(truncatingIfNeeded: $0) })

    private func piece(_ range: Range<Int>) -> Message {
        .appendEntries(
            AppendEntries(
                term: 5, leader: 1, previous: snapshot.last, commit: 3,
                snapshot: SnapshotPiece(
                    offset: range.lowerBound, total: 1_000, bytes: Array(snapshot.data[range]))))
    }

    /// Delivers the given pieces of the snapshot, and returns how many bytes the follower reports
    /// after each piece.
    private func received(_ ranges: [Range<Int>], by follower: inout Scenario) -> [Int?] {
        ranges.map { range in
            let event = Event.received(piece(range), from: 1, sequence: 3)
            let reply = follower.output(event).release { _ in }.replies.first?.message
            follower.step(event)
            guard case .appendEntriesReply(let reply)? = reply else { return nil }
            return reply.received
        }
    }

    @Test("a snapshot covers only committed entries and removes them from the log")
    func taken() {
        var follower = Scenario.following(1, log: log)
        follower.receive(.append(5, by: 1, after: .at(4, term: 4), commit: 3), from: 1)
        let early = Snapshot(last: .at(4, term: 4), data: [])
        #expect(follower.step(.snapshotTaken(early)) == .nothing)
        #expect(
            follower.step(.snapshotTaken(snapshot)).saved
                == DurableChange(state: nil, snapshot: snapshot, log: nil))
        #expect(follower.node.log == Log([log.entries[3]], after: snapshot.last))
        #expect(follower.step(.snapshotTaken(snapshot)) == .nothing, "an old one changes nothing")
    }

    @Test(
        "a follower buffers snapshot pieces that arrive out of order, and reports how many contiguous bytes it has"
    )
    func pieces() {
        var follower = Scenario.following(1, log: Log(terms: [1, 1]))
        let reported = received([0..<400, 600..<800, 0..<400, 400..<600], by: &follower)
        #expect(reported == [400, nil, nil, 800])
        #expect(follower.node.log.terms == [1, 1])
        #expect(received([800..<1_000], by: &follower) == [1_000])
        #expect(follower.node.log == Log(after: snapshot.last))
        #expect(follower.node.snapshot == snapshot)
        #expect(follower.node.commitIndex == 3)
        #expect(follower.reportedMatch == 3)
    }

    @Test("a follower discards its whole log if the log conflicts with a snapshot from the leader")
    func conflicting() {
        var follower = Scenario.following(1, log: Log(terms: [1, 2, 2, 4, 4]))
        #expect(received([0..<1_000], by: &follower) == [1_000])
        #expect(follower.node.log == Log(after: snapshot.last))
    }

    @Test("a follower discards a partly received snapshot when the term changes")
    func abandoned() {
        var follower = Scenario.following(1)
        #expect(received([0..<400], by: &follower) == [400])
        follower.receive(.append(6, by: 2), from: 2)
        #expect(follower.node.incomingSnapshot == nil)
    }

    @Test("a stray piece of another snapshot does not restart the current snapshot transfer")
    func latePiece() {
        var follower = Scenario.following(1)
        #expect(received([0..<400], by: &follower) == [400])
        let late = AppendEntries(
            term: 5, leader: 1, previous: .at(2, term: 2), commit: 2,
            snapshot: SnapshotPiece(offset: 400, total: 401, bytes: [1]))
        follower.receive(.appendEntries(late), from: 1)
        #expect(received([400..<800], by: &follower) == [800])
    }

    @Test("a follower that has the snapshot's last entry skips the snapshot and keeps its log")
    func matching() {
        var follower = Scenario.following(1, log: log)
        #expect(follower.receive(piece(0..<400), from: 1).saved == nil)
        #expect(follower.node.log == log)
        #expect(follower.reportedMatch == 3)
    }

    @Test("the state machine is restored from the snapshot before later entries are applied")
    func promised() {
        var follower = Scenario.following(1)
        _ = received([0..<400, 400..<800], by: &follower)
        let event = Event.received(piece(800..<1_000), from: 1, sequence: 3)
        #expect(follower.output(event).release { _ in }.snapshot == snapshot)
        follower.step(event)
        let entry = LogEntry(term: 5, index: 4, command: [9])
        let next = Message.append(5, by: 1, after: snapshot.last, [entry], commit: 4)
        #expect(follower.receive(next, from: 1).committed == [entry])
    }

    @Test("a leader sends the snapshot to a follower that lacks compacted entries")
    func sent() {
        var leader = Scenario.leading(log: log)
        for peer: NodeID in [1, 2] {
            deliver(.init(term: 5, isSuccess: true, match: 4), peer, &leader)
        }
        leader.step(.proposed(command: [9]))
        deliver(.init(term: 5, isSuccess: true, match: 5), 2, &leader)
        leader.now = leader.now + .seconds(1)
        deliver(.init(term: 5, isSuccess: true, match: 5), 2, &leader)
        leader.step(.snapshotTaken(snapshot))
        #expect(leader.node.log.base == snapshot.last)
        #expect(
            deliver(.init(term: 5, isSuccess: false, conflict: 1, match: nil), 1, &leader) == [
                0..<462
            ])
        #expect(
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 462), 1, &leader)
                == [462..<924, 924..<1_000])
        #expect(
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 462), 1, &leader)
                == [462..<924], "the second piece was lost")
        #expect(
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 924), 1, &leader) == [
                924..<1_000
            ])
        #expect(
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 1_000), 1, &leader) == []
        )
        #expect(deliver(.init(term: 5, isSuccess: true, match: 3), 1, &leader) == [])
        #expect(leader.node.matchIndices.first == 3)
    }

    /// Returns a leader that has begun to send ``snapshot`` to peer 1, and has committed entry 5.
    private func sending() -> Scenario {
        var leader = Scenario.leading(log: log)
        leader.step(.proposed(command: [9]))
        leader.now = leader.now + .seconds(1)
        deliver(.init(term: 5, isSuccess: true, match: 5), 2, &leader)
        leader.step(.snapshotTaken(snapshot))
        #expect(
            deliver(.init(term: 5, isSuccess: false, conflict: 1, match: nil), 1, &leader) == [
                0..<462
            ])
        return leader
    }

    /// Returns the last index of the snapshot in the next heartbeat to peer 1, while only peer 2
    /// answers.
    private func nextSnapshot(of leader: inout Scenario) -> LogIndex? {
        for _ in 0..<10 {
            deliver(.init(term: 5, isSuccess: true, match: 5), 2, &leader)
            for case .appendEntries(let request) in leader.waitForDeadline().messages(to: 1) {
                return request.snapshot.map { _ in request.previous.index }
            }
        }
        return nil
    }

    @Test(
        "a stalled snapshot transfer switches to the newest snapshot unless it can still be resumed",
        arguments: [
            (hasPart: false, isContinued: false, 5), (true, false, 5), (false, true, 5),
            (true, true, 3),
        ] as [(hasPart: Bool, isContinued: Bool, LogIndex)])
    func outdated(hasPart: Bool, isContinued: Bool, expected: LogIndex) {
        var leader = sending()
        let present = Event.snapshotTaken(Snapshot(last: .at(5, term: 5), data: snapshot.data))
        if hasPart {
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 462), 1, &leader)
        }
        if isContinued { leader.stepWithoutDisk(present) }
        for _ in 0..<5 { _ = nextSnapshot(of: &leader) }
        leader.stepWithoutDisk(present)
        #expect(leader.node.log.base.index == (isContinued ? 3 : 5))
        #expect(nextSnapshot(of: &leader) == expected)
    }

    @Test(
        "a snapshot transfer that is making progress continues even if the leader takes a newer snapshot"
    )
    func progressing() {
        var leader = sending()
        for _ in 0..<5 { _ = nextSnapshot(of: &leader) }
        leader.step(.snapshotTaken(Snapshot(last: .at(5, term: 5), data: [1])))
        #expect(leader.node.log.base.index == 5)
        #expect(
            deliver(.init(term: 5, isSuccess: false, match: nil, received: 462), 1, &leader)
                == [462..<924, 924..<1_000])
    }

    /// Delivers a reply to the latest request and returns the pieces that the leader then sends.
    @discardableResult
    private func deliver(
        _ reply: AppendEntries.Reply, _ peer: NodeID, _ leader: inout Scenario
    ) -> [Range<Int>] {
        let asked = leader.now
        leader.now = leader.now + .microseconds(1)
        let outcome = leader.receive(.appendEntriesReply(reply), from: peer, asked: asked)
        return outcome.messages(to: peer).compactMap { message in
            guard case .appendEntries(let request) = message, let piece = request.snapshot else {
                return nil
            }
            return piece.offset..<(piece.offset + piece.bytes.count)
        }
    }
}
