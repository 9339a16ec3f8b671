import Raft
import Testing

@testable import RaftTestKit

/// Flow control for followers that report how much of the leader's log they have on disk.
@Suite("A leader sends entries as fast as they are acknowledged")
struct FlowTests {
    /// Returns a leader whose log both followers have acknowledged.
    private func leader(log: Log = Log()) -> Scenario {
        var leader = Scenario.leading(log: log)
        for peer: NodeID in [1, 2] { acknowledge(log.last.index, by: peer, to: &leader) }
        return leader
    }

    @discardableResult
    private func acknowledge(
        _ match: LogIndex, by peer: NodeID = 1, to leader: inout Scenario, asked: Instant? = nil,
        joinsPieces: Bool = false
    ) -> Outcome {
        var reply = AppendEntries.Reply(term: 5, isSuccess: true, match: match)
        reply.joinsPieces = joinsPieces
        return leader.receive(.appendEntriesReply(reply), from: peer, asked: asked)
    }

    /// Returns the indexes of the entries in each message to follower 1.
    private func sent(_ outcome: Outcome) -> [[LogIndex]] {
        outcome.messages(to: 1).compactMap { message in
            guard case .appendEntries(let request) = message else { return nil }
            return request.entries.map(\.index)
        }
    }

    @Test(
        "a leader sends a command at once if nothing is in flight, and otherwise when the next reply arrives"
    )
    func nextReply() {
        var leader = leader()
        #expect(sent(leader.step(.proposed(command: [1]))) == [[1]])
        #expect(sent(leader.step(.proposed(command: [2]))) == [])
        #expect(sent(leader.step(.proposed(command: [3]))) == [])
        #expect(sent(acknowledge(1, to: &leader)) == [[2, 3]])
        #expect(sent(acknowledge(3, to: &leader)) == [])
    }

    @Test(
        "when a leadership transfer times out, the leader steps down on its timer and not while handling a reply"
    )
    func replyAfterTransfer() {
        var leader = leader()
        for _ in 1...2 { leader.step(.proposed(command: [1])) }
        leader.step(.transferRequested(to: 1))
        leader.now = leader.now + .milliseconds(300)
        // If the leader stepped down here, it would send these entries when it no longer leads.
        #expect(sent(acknowledge(1, to: &leader)) == [[2]])
        #expect(leader.node.isLeader)
        leader.wait(.zero)
        #expect(!leader.node.isLeader)
    }

    @Test(
        "a leader sends full datagrams at once, within a congestion window that acknowledgements free"
    )
    func window() {
        var leader = leader()
        let command = [UInt8](repeating: 7, count: 300)
        let outcomes = (1...100).map { _ in sent(leader.step(.proposed(command: command))) }
        #expect(outcomes[0] == [[1]])
        #expect(outcomes[1] == [])
        #expect(outcomes[2] == [[2], [3]], "the rest of a burst leaves with it")
        #expect(outcomes.joined().count == 8)
        #expect(sent(acknowledge(4, to: &leader)).count == 4, "at first, it grows only slowly")
        #expect(sent(leader.waitForDeadline()) == [[5]], "the window does not grow with time alone")
    }

    /// Returns a leader whose follower 1 has just received 400 entries, each in a request.
    private func busyLeader(joinsPieces: Bool = true) -> Scenario {
        var leader = leader()
        var requests = propose(400, to: &leader)
        while let last = requests.last?.last {
            requests = sent(acknowledge(last, to: &leader, joinsPieces: joinsPieces))
        }
        return leader
    }

    private func propose(_ count: Int, to leader: inout Scenario) -> [[LogIndex]] {
        let command = [UInt8](repeating: 7, count: 300)
        return sent(leader.step(.proposedTogether(Array(repeating: command, count: count))))
    }

    @Test(
        "requests are merged, except that the first one after a pause renews the lease alone",
        arguments: [(0, [32, 8]), (16, [1, 32, 7])])
    func merging(pause: Int, lengths: [Int]) {
        var leader = busyLeader()
        leader.now = leader.now + .milliseconds(pause)
        #expect(propose(40, to: &leader).map(\.count) == lengths)
    }

    @Test("requests are not merged after a timeout, or for a follower that does not join pieces")
    func notMerging() {
        var leader = busyLeader(joinsPieces: false)
        #expect(propose(40, to: &leader).count == 40)
        leader = busyLeader()
        #expect(propose(8, to: &leader).count == 1)
        #expect(sent(leader.waitForDeadline()) == [[401]])
        #expect(sent(acknowledge(401, to: &leader, joinsPieces: true)).count == 7)
    }

    @Test("a new leader's window grows by an eighth for its first 32 requests, and then doubles")
    func growth() {
        var leader = leader()
        let command = [UInt8](repeating: 7, count: 300)
        var requests = (1...100).flatMap { _ in sent(leader.step(.proposed(command: command))) }
        var sizes = [requests.count]
        while sizes.count < 6, let last = requests.last?.last {
            requests = sent(acknowledge(last, to: &leader))
            sizes.append(requests.count)
        }
        #expect(sizes == [8, 9, 10, 11, 12, 24])
    }

    @Test(
        "a leader halves its congestion window after the second lost request, but not after the first"
    )
    func loss() {
        var leader = leader()
        let command = [UInt8](repeating: 7, count: 300)
        for _ in 1...100 { leader.step(.proposed(command: command)) }
        let asked = leader.now
        leader.now = leader.now + .milliseconds(1)
        let refusal = Message.appended(false, 5, conflict: 4)
        #expect(sent(leader.receive(refusal, from: 1, asked: asked)) == [[4]])
        #expect(
            sent(leader.receive(refusal, from: 1, asked: asked)) == [], "the loss is already known")
        #expect(sent(acknowledge(4, to: &leader)).count == 8)
        #expect(sent(leader.receive(.appended(false, 5, conflict: 5), from: 1)) == [[5]])
        #expect(sent(acknowledge(5, to: &leader)).count == 4)
    }

    @Test(
        "a leader resends unacknowledged entries after 10 ms, but only once before the next heartbeat"
    )
    func lastDatagram() {
        var leader = leader()
        leader.step(.proposed(command: [1]))
        leader.now = leader.now + .milliseconds(9)
        #expect(sent(leader.step(.clockAdvanced)) == [])
        leader.now = leader.now + .milliseconds(1)
        #expect(sent(leader.step(.clockAdvanced)) == [[1]])
        leader.now = leader.now + .milliseconds(20)
        #expect(sent(leader.step(.clockAdvanced)) == [])
        acknowledge(1, to: &leader)
        #expect(sent(leader.step(.proposed(command: [2]))) == [[2]])
        #expect(leader.node.deadline <= leader.now + .milliseconds(40))
    }

    @Test("a follower whose disk was replaced receives the whole log again")
    func replacedDisk() {
        var leader = leader(log: Log(terms: [1, 2, 4]))
        leader.now = leader.now + .milliseconds(1)
        #expect(sent(leader.receive(.appended(false, 5, conflict: 1), from: 1)) == [[1, 2, 3]])
        #expect(leader.node.matchIndices == [0, 3])
    }

    @Test("a new leader needs to append a no-op entry only if some peer's log is not empty")
    func emptyEntry() {
        #expect(Scenario.leading(log: Log(terms: [1])).node.lacksOwnEntry)
        var leader = leader()
        #expect(!leader.node.lacksOwnEntry)
        let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: 0, isAhead: true)
        leader.receive(.appendEntriesReply(reply), from: 2)
        #expect(leader.node.lacksOwnEntry)
        leader.step(.proposed(command: []))
        #expect(!leader.node.lacksOwnEntry)
    }

    @Test("a follower reports that it is ahead if it has entries and the leader's log is empty")
    func ahead() {
        let follower = Scenario.waiting(log: Log(terms: [1]))
        let request = Message.append(5, by: 1)
        let output = follower.output(.received(request, from: 1, sequence: 3))
        let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: 0, isAhead: true)
        #expect(output.release { _ in }.replies.map(\.message) == [.appendEntriesReply(reply)])
    }
}

/// These tests check what a follower acknowledges while its disk is busy.
@Suite("A follower acknowledges what is on its disk")
struct AcknowledgementTests {
    private func entries(
        _ indexes: ClosedRange<UInt64>, term: Term = 5, after previous: LogPosition = .zero
    ) -> Message {
        let entries = indexes.map { LogEntry(term: term, index: LogIndex($0), command: []) }
        return .append(5, by: 1, after: previous, entries)
    }

    private func receiveWithoutSaving(_ message: Message, _ follower: inout Scenario) -> Outcome {
        follower.stepWithoutDisk(
            .received(message, from: 1, sequence: follower.node.sequenceNumber(at: follower.now)))
    }

    @Test("a follower acknowledges each batch of new entries once the batch is on its disk")
    func groups() throws {
        var follower = Scenario.following(1)
        let first = try #require(receiveWithoutSaving(entries(1...2), &follower).saved)
        let second = receiveWithoutSaving(entries(3...4, after: .at(2, term: 5)), &follower)
        #expect(second.messages.isEmpty)
        #expect(follower.stepWithoutDisk(.persisted(first)).messages.count == 1)
        #expect(follower.reportedMatch == 2)
        follower.stepWithoutDisk(.persisted(try #require(second.saved)))
        #expect(follower.reportedMatch == 4)
    }

    @Test("a follower buffers entries that arrive out of order until the preceding entries arrive")
    func early() {
        var follower = Scenario.following(1)
        _ = receiveWithoutSaving(entries(1...1), &follower)
        for index in [4, 3] as [UInt64] {
            let early = receiveWithoutSaving(
                entries(index...index, after: .at(LogIndex(index - 1), term: 5)), &follower)
            #expect(early.messages.isEmpty)
            #expect(early.saved == nil)
        }
        let saved = receiveWithoutSaving(entries(2...2, after: .at(1, term: 5)), &follower).saved
        #expect(saved?.log?.entries.map(\.index) == [2, 3, 4])
    }

    @Test(
        "a follower reports a gap in its entries after 2 ms, however many later entries have arrived"
    )
    func lost() {
        var follower = Scenario.following(1)
        _ = receiveWithoutSaving(entries(1...1), &follower)
        for index in [3, 3, 4, 5, 6] as [UInt64] {
            let early = entries(index...index, after: .at(LogIndex(index - 1), term: 5))
            #expect(receiveWithoutSaving(early, &follower).messages.isEmpty)
        }
        #expect(follower.timeUntilDeadline == .milliseconds(2))
        let refusal = AppendEntries.Reply(term: 5, isSuccess: false, conflict: 2, match: nil)
        #expect(
            follower.waitForDeadline().messages.map(\.message) == [.appendEntriesReply(refusal)])
        #expect(follower.timeUntilDeadline > .milliseconds(50))
    }

    @Test("a follower does not reject a heartbeat that overtakes earlier entries")
    func earlyHeartbeat() {
        var follower = Scenario.following(1)
        _ = receiveWithoutSaving(entries(1...1), &follower)
        #expect(
            receiveWithoutSaving(.append(5, by: 1, after: .at(2, term: 5)), &follower).messages
                .isEmpty)
        _ = receiveWithoutSaving(entries(2...2, after: .at(1, term: 5)), &follower)
        #expect(follower.timeUntilDeadline > .milliseconds(50))
    }

    @Test(
        "a follower keeps answering the leader while its disk is stalled"
    )
    func stall() {
        var follower = Scenario.following(1)
        _ = receiveWithoutSaving(entries(1...2), &follower)
        let heartbeat = receiveWithoutSaving(entries(1...2), &follower)
        #expect(heartbeat.messages.map(\.message) == [.appended(false, 5)])
        #expect(follower.reportedMatch == 0)
        follower.now = follower.now + .milliseconds(50)
        let late = receiveWithoutSaving(entries(3...3, after: .at(2, term: 5)), &follower)
        #expect(late.messages.count == 1)
    }

    @Test(
        "if an entry is written, overwritten and written again, a follower acknowledges only the last write"
    )
    func comesBack() throws {
        var follower = Scenario.following(1)
        let first = try #require(receiveWithoutSaving(entries(1...1, term: 3), &follower).saved)
        let second = try #require(receiveWithoutSaving(entries(1...1, term: 4), &follower).saved)
        // In practice only a later leader could restore the entry, but the disk writes are the
        // same.
        let third = try #require(receiveWithoutSaving(entries(1...1, term: 3), &follower).saved)
        for (change, match) in [(first, 0), (second, 0), (third, 1)] as [(DurableChange, LogIndex)]
        {
            follower.stepWithoutDisk(.persisted(change))
            #expect(follower.reportedMatch == match)
        }
    }
}
