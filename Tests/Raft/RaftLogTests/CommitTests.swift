import Raft
import Testing

@testable import RaftTestKit

/// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] ≥ N, and
/// log[N].term == currentTerm: set commitIndex = N" (Figure 2, Leaders).
@Suite(
    "§5.4.2 \"Only log entries from the leader's current term are committed by counting replicas\"")
struct CommitTests {
    @Test(
        "a leader appends, saves and sends a command at once, and resends it with the next heartbeat"
    )
    func proposal() {
        var leader = Scenario.leading()
        answerRound(of: &leader, by: [1, 2])
        let entry = LogEntry(term: 5, index: 1, command: [7])
        let outcome = leader.step(.proposed(command: [7]))
        let change = LogChange(start: 1, entries: [entry])
        let request = Message.append(5, by: 0, [entry], cause: .timeout, roundTrip: .zero)
        #expect(
            outcome
                == Outcome(
                    messages: leader.requests(request, to: [1, 2]),
                    saved: DurableChange(state: nil, log: change),
                    proposal: .appended(.at(1, term: 5))))
        #expect(leader.waitForDeadline().messages == leader.requests(request, to: [1, 2]))
    }

    @Test("an entry is committed once a majority has it, and not before")
    func majority() {
        var leader = Scenario.leading(peers: [0, 1, 2, 3, 4])
        answerRound(of: &leader, by: [1, 2, 3, 4])
        leader.step(.proposed(command: [7]))
        leader.waitForDeadline()
        #expect(leader.receive(.appended(true, 5, match: 1), from: 3) == .nothing)
        #expect(leader.receive(.appended(true, 5, match: 1), from: 3) == .nothing, "counted once")
        let outcome = leader.receive(.appended(true, 5, match: 1), from: 1)
        let entry = LogEntry(term: 5, index: 1, command: [7])
        #expect(outcome == Outcome(observations: [.committed(1)], committed: [entry]))
        #expect(leader.receive(.appended(true, 5, match: 1), from: 2) == .nothing)
        let request = Message.append(5, by: 0, after: .at(1, term: 5), commit: 1, cause: .timeout)
        #expect(leader.waitForDeadline().messages(to: 1).map(\.withoutRoundTrip) == [request])
    }

    @Test("pitfall 11: a leader does not commit an entry of an earlier term by counting replicas")
    func earlierTerm() {
        var leader = Scenario.leading(log: Log(terms: [1, 2, 4]))
        #expect(leader.receive(.appended(true, 5, match: 3), from: 1) == .nothing)
        #expect(leader.receive(.appended(true, 5, match: 3), from: 2) == .nothing)
        #expect(leader.node.commitIndex == 0)
        leader.step(.proposed(command: []))
        leader.waitForDeadline()
        let outcome = leader.receive(.appended(true, 5, match: 4), from: 1)
        #expect(outcome.observations == [.committed(4)], "and with it all before it")
        #expect(outcome.committed == leader.node.log.entries)
    }

    @Test("a rejected AppendEntries does not count toward committing an entry")
    func refusal() {
        var leader = Scenario.leading()
        answerRound(of: &leader, by: [1, 2])
        leader.step(.proposed(command: [7]))
        leader.waitForDeadline()
        #expect(leader.receive(.appended(false, 5), from: 1).committed == [])
        #expect(leader.node.commitIndex == 0)
    }

    @Test("a reply to a heartbeat that was sent before a command does not commit the command")
    func earlierHeartbeat() {
        var leader = Scenario.leading()
        leader.step(.proposed(command: [7]))
        #expect(leader.receive(.appended(true, 5, match: 0), from: 1).committed == [])
        #expect(leader.node.commitIndex == 0)
    }

    @Test("the leader of a single-peer cluster commits a command at once")
    func alone() {
        var leader = Scenario(peers: [0])
        leader.waitForDeadline()
        let outcome = leader.step(.proposed(command: [7]))
        #expect(outcome.observations == [.committed(1)])
        #expect(outcome.committed == [LogEntry(term: 6, index: 1, command: [7])])
    }

    @Test("a follower delivers each committed entry exactly once, in order")
    func handedOut() {
        let log = LogEntry.of([5, 5, 5], after: 0)
        var follower = Scenario.following(1)
        #expect(follower.receive(.append(5, by: 1, log), from: 1).committed == [])
        let first = Message.append(5, by: 1, after: .at(3, term: 5), commit: 1)
        #expect(follower.receive(first, from: 1).committed == [log[0]])
        #expect(follower.receive(first, from: 1).committed == [], "once")
        let all = Message.append(5, by: 1, after: .at(3, term: 5), commit: 3)
        #expect(follower.receive(all, from: 1).committed == [log[1], log[2]])
    }

    @Test("in a cluster of four, an entry is committed by three peers but not by two")
    func evenNumber() {
        var leader = Scenario.leading(peers: [0, 1, 2, 3])
        answerRound(of: &leader, by: [1, 2, 3])
        leader.step(.proposed(command: [7]))
        leader.waitForDeadline()
        #expect(leader.receive(.appended(true, 5, match: 1), from: 1) == .nothing)
        #expect(leader.node.commitIndex == 0)
        #expect(
            leader.receive(.appended(true, 5, match: 1), from: 2).observations == [.committed(1)])
    }

    @Test(
        "a leader sends a command with the next heartbeat even if the command has the maximum size",
        arguments: [448, 462])
    func longest(_ bytes: Int) {
        var leader = Scenario.leading()
        answerRound(of: &leader, by: [1, 2])
        let entry = LogEntry(term: 5, index: 1, command: [UInt8](repeating: 7, count: bytes))
        leader.step(.proposed(command: entry.command))
        let request = Message.append(5, by: 0, [entry], cause: .timeout, roundTrip: .zero)
        #expect(leader.waitForDeadline().messages == leader.requests(request, to: [1, 2]))
    }

    @Test("a non-leader rejects a command and names the leader")
    func notLeader() {
        for (var scenario, leader) in [
            (Scenario.following(1), 1 as NodeID?), (.campaigning(), nil), (.waiting(), nil),
        ] {
            let outcome = scenario.step(.proposed(command: [7]))
            #expect(outcome == Outcome(proposal: .refused(.notLeader(leader))))
        }
    }

    @Test("a leader rejects a command that does not fit in a request, and reports the limit")
    func tooLong() {
        var leader = Scenario.leading()
        let command = [UInt8](repeating: 0, count: 463)
        let outcome = leader.step(.proposed(command: command))
        #expect(outcome == Outcome(proposal: .refused(.tooLong(limit: 462))))
        #expect(leader.node.log.entries.isEmpty)
    }

    @Test("dissertation §3.10: a leader that hands over \"stops accepting new client requests\"")
    func transferring() {
        var leader = Scenario.leading()
        answerRound(of: &leader, by: [1, 2])
        leader.step(.transferRequested(to: 2))
        let outcome = leader.step(.proposed(command: [7]))
        #expect(outcome == Outcome(proposal: .refused(.transferUnderWay(to: 2))))
    }

    private func answerRound(of leader: inout Scenario, by peers: [NodeID]) {
        for peer in peers { leader.receive(.appended(true, 5), from: peer) }
    }
}
