import Raft
import Testing

@testable import RaftTestKit

/// "The leader can write to its disk in parallel with replicating to the followers and them writing
/// to their disks" (dissertation §10.2.1).
@Suite("A slow flush does not block a peer, and nothing counts until it is flushed")
struct PersistenceTests {
    private let entry = LogEntry(term: 5, index: 1, command: [7])

    @Test("a candidate has not won before its own vote is on its disk")
    func ownVote() throws {
        var node = Scenario.following(1)
        let timeoutNow = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 3)
        let change = try #require(node.stepWithoutDisk(timeoutNow).saved)
        #expect(node.stepWithoutDisk(vote(of: 2, for: node)) == .nothing)
        #expect(node.node.state == .candidate)
        let outcome = node.stepWithoutDisk(.persisted(change))
        #expect(outcome.observations == [.leadershipWon(6, votes: 2, of: 3, .leadershipTransfer)])
        #expect(outcome.messages.map(\.message.brief) == ["append6", "append6"])
    }

    @Test(
        "a candidate with a majority does not time out while its own vote is being flushed")
    func slowOwnVote() throws {
        var node = Scenario.following(1)
        let timeoutNow = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 3)
        let change = try #require(node.stepWithoutDisk(timeoutNow).saved)
        node.stepWithoutDisk(vote(of: 2, for: node))
        for _ in 0..<20 {
            node.now = max(node.now, node.node.deadline)
            #expect(node.stepWithoutDisk(.clockAdvanced).observations == [])
        }
        #expect(node.now > Scenario.start + .seconds(1))
        #expect(node.stepWithoutDisk(.persisted(change)).observations.count == 1)
        #expect(node.node.isLeader)
    }

    @Test("a voter's election timer does not expire while its vote is being saved")
    func slowVote() throws {
        var voter = Scenario.waiting()
        let change = try #require(voter.stepWithoutDisk(request(.vote(6, for: 1), of: voter)).saved)
        for _ in 0..<3 {
            voter.now = max(voter.now, voter.node.deadline)
            #expect(voter.stepWithoutDisk(.clockAdvanced) == .nothing)
        }
        voter.stepWithoutDisk(.persisted(change))
        #expect(voter.timeUntilDeadline >= .milliseconds(300))
    }

    @Test(
        "a peer with a slow disk does not campaign while it is still saving a new term",
        arguments: [false, true])
    func slowTerm(isSlow: Bool) throws {
        var peer = Scenario.waiting()
        let change = try #require(
            peer.stepWithoutDisk(request(.appended(false, 6), of: peer)).saved)
        let campaign = [Observation.preVoteStarted(7, .timeout)]
        peer.report(.flush(isSlow: isSlow))
        #expect(peer.wait(.seconds(1)).observations == (isSlow ? [] : campaign))
        peer.stepWithoutDisk(.persisted(change))
        #expect(peer.wait(.seconds(1)).observations == campaign)
    }

    @Test(
        "a candidate does not mistake the write of an earlier term's vote for the write of its current vote"
    )
    func earlierTerm() throws {
        var node = Scenario.campaigning()
        let earlier = try #require(startNextElection(&node).saved)
        let saved = try #require(startNextElection(&node).saved)
        node.stepWithoutDisk(vote(of: 1, for: node))
        #expect(node.stepWithoutDisk(.persisted(earlier)) == .nothing)
        #expect(node.stepWithoutDisk(.persisted(saved)).observations.count == 1)
        #expect(node.node.state == .leader)
    }

    @Test("a leader sends an entry, and its heartbeats, before the entry is on its own disk")
    func heartbeats() {
        var leader = busyLeader()
        for round in 0..<3 {
            leader.now = max(leader.now, leader.node.deadline)
            let messages = leader.stepWithoutDisk(.clockAdvanced).messages(to: 1)
            #expect(messages.map(\.entries) == [[entry]], "round \(round)")
        }
    }

    @Test(
        "a peer with a full disk can win an election, but its entries count only once they are saved"
    )
    func fullDisk() throws {
        var node = Scenario.following(1)
        let append = Event.received(.append(5, by: 1, [entry]), from: 1, sequence: 2)
        let entries = try #require(node.stepWithoutDisk(append).saved)
        let timeoutNow = Event.received(.timeoutNow(5, from: 1), from: 1, sequence: 3)
        let both = entries.followed(by: try #require(node.stepWithoutDisk(timeoutNow).saved))
        node.stepWithoutDisk(vote(of: 2, for: node))
        node.stepWithoutDisk(.persisted(both.withoutLog))
        #expect(node.node.isLeader)
        #expect(node.node.persistedIndex == 0)
        node.stepWithoutDisk(.persisted(both.logOnly))
        #expect(node.node.persistedIndex == 1)
    }

    @Test(
        "a follower does not acknowledge a flush during which it has found its disk rolled back",
        arguments: [false, true])
    func rollbackDuringFlush(isRolledBack: Bool) throws {
        var follower = Scenario.following(1)
        let append = Event.received(.append(5, by: 1, [entry]), from: 1, sequence: 2)
        let entries = try #require(follower.stepWithoutDisk(append).saved)
        if isRolledBack { follower.stepWithoutDisk(.promisesForgotten) }
        let replies = follower.stepWithoutDisk(.persisted(entries)).messages(to: 1)
        #expect(replies.count == (isRolledBack ? 0 : 1))
    }

    @Test("the leader's own copy of an entry counts toward a majority once it is on disk")
    func ownEntry() {
        var leader = busyLeader()
        sendRound(of: &leader)
        #expect(leader.stepWithoutDisk(acknowledgement(by: 1, of: leader)) == .nothing)
        let saved = DurableChange(state: nil, log: LogChange(start: 1, entries: [entry]))
        let outcome = leader.stepWithoutDisk(.persisted(saved))
        #expect(outcome == Outcome(observations: [.committed(1)], committed: [entry]))
    }

    @Test(
        "an entry is committed before the leader has saved it if the followers alone form a majority"
    )
    func followersAlone() {
        var leader = busyLeader()
        sendRound(of: &leader)
        #expect(leader.stepWithoutDisk(acknowledgement(by: 1, of: leader)) == .nothing)
        let outcome = leader.stepWithoutDisk(acknowledgement(by: 2, of: leader))
        #expect(outcome == Outcome(observations: [.committed(1)], committed: [entry]))
    }

    @Test("with several writes under way, each entry is committed as soon as two disks have it")
    func pipeline() throws {
        var leader = Scenario.leading()
        func acknowledge(_ match: LogIndex) -> [LogIndex] {
            let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: match)
            return leader.receive(.appendEntriesReply(reply), from: 1).committed.map(\.index)
        }
        func persist(_ write: DurableChange) -> [LogIndex] {
            leader.stepWithoutDisk(.persisted(write)).committed.map(\.index)
        }
        #expect(acknowledge(0) == [])
        let command = [UInt8](repeating: 7, count: 300)
        let writes = try (1...4).map { _ in
            try #require(leader.stepWithoutDisk(.proposed(command: command)).saved)
        }
        #expect(acknowledge(2) == [])
        #expect(persist(writes[0]) == [1])
        #expect(persist(writes[1]) == [2])
        #expect(persist(writes[2]) == [])
        #expect(acknowledge(3) == [3])
        #expect(acknowledge(4) == [])
        #expect(persist(writes[3]) == [4])
    }

    @Test("the leader of a single-peer cluster commits only the entries that are on its disk")
    func alone() throws {
        var leader = Scenario(peers: [0], restoring: .remembering(4))
        leader.waitForDeadline()
        let first = try #require(leader.stepWithoutDisk(.proposed(command: entry.command)).saved)
        #expect(leader.stepWithoutDisk(.proposed(command: [8])).committed == [])
        #expect(leader.stepWithoutDisk(.persisted(first)).committed == [entry])
    }

    @Test(
        "if three successive leaders write the same index during one flush, a follower acknowledges only the last"
    )
    func threeLeaders() throws {
        var follower = Scenario.following(1, peers: [0, 1, 2, 3, 4])
        let writes = try [(5, 1), (6, 2), (7, 3)].map { (term: Term, leader: NodeID) in
            let request = Message.append(term, by: leader, LogEntry.of([term], after: 0))
            let outcome = follower.stepWithoutDisk(.received(request, from: leader, sequence: 3))
            #expect(outcome.messages == [])
            return try #require(outcome.saved)
        }
        for (write, isLast) in zip(writes, [false, false, true]) {
            let reply = Message.appended(isLast, 7)
            let outcome = follower.stepWithoutDisk(.persisted(write))
            #expect(outcome.messages == [Envelope(to: 3, sequence: 3, message: reply)])
            #expect(follower.reportedMatch == (isLast ? 1 : 0))
        }
        #expect(follower.node.log.terms == [7])
    }

    @Test(
        "with crashes and flushes of up to 400 ms, no term has two leaders and commits survive",
        .long, arguments: UInt64(1)...20)
    func slowDisks(_ seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        var cluster = Cluster(seed.isMultiple(of: 2) ? 3 : 5, seed: seed)
        cluster.flush = .zero ... .milliseconds(400)
        for round in 0..<200 {
            cluster.run(
                for: generator.randomDuration(from: Duration.milliseconds(1) ... .milliseconds(300))
            )
            let id = cluster.membership.members[
                Int(generator.next() % UInt64(cluster.machines.count))]
            switch (generator.next() % 4, cluster[id].node) {
            case (0, .some): cluster.kill(id)
            case (_, nil): cluster.start(id)
            default: cluster.handle(.proposed(command: [UInt8(round)]), at: cluster.leader ?? id)
            }
        }
        for id in cluster.membership.members where cluster[id].node == nil { cluster.start(id) }
        let leader = try cluster.elect(within: .seconds(20)).leader
        let before = cluster.applied.count
        // With such disks, a new leader may lose its term before it has committed anything.
        for _ in 1...3 {
            cluster.handle(.proposed(command: [0xFF]), at: cluster.leader ?? leader)
            cluster.run(for: .seconds(1))
        }
        #expect(cluster.elections > 1)
        #expect(cluster.applied.count > before)
    }

    /// Returns a leader that all followers have answered, with a new command that is not yet on
    /// disk.
    private func busyLeader() -> Scenario {
        var leader = Scenario.leading()
        for peer: NodeID in [1, 2] { leader.receive(.appended(true, 5), from: peer) }
        leader.stepWithoutDisk(.proposed(command: entry.command))
        return leader
    }

    private func sendRound(of leader: inout Scenario) {
        leader.now = max(leader.now, leader.node.deadline)
        leader.stepWithoutDisk(.clockAdvanced)
    }

    private func acknowledgement(by peer: NodeID, of leader: Scenario) -> Event {
        .received(
            .appended(true, 5, match: 1), from: peer,
            sequence: leader.node.sequenceNumber(at: leader.now))
    }

    private func request(_ message: Message, of voter: Scenario) -> Event {
        .received(message, from: 1, sequence: voter.node.sequenceNumber(at: voter.now))
    }

    private func vote(of peer: NodeID, for node: Scenario) -> Event {
        .received(
            .voted(true, node.node.durable.term), from: peer,
            sequence: node.node.sequenceNumber(at: node.now))
    }

    /// Starts an election in the next term without completing the save.
    private func startNextElection(_ node: inout Scenario) -> Outcome {
        let term = node.node.durable.term
        while true {
            node.now = max(node.now, node.node.deadline)
            let outcome = node.stepWithoutDisk(.clockAdvanced)
            guard outcome.messages.contains(where: { $0.message.brief == "preVote\(term.next)" })
            else { continue }
            return node.stepWithoutDisk(
                .received(
                    .preVoted(true, term), from: 1, sequence: node.node.sequenceNumber(at: node.now)
                ))
        }
    }
}

extension Message {
    fileprivate var entries: [LogEntry] {
        if case .appendEntries(let request) = self { request.entries } else { [] }
    }
}
