import Raft
import Testing

@testable import RaftTestKit

/// RequestVote, receiver implementation (Figure 2).
@Suite("§5.2 \"If votedFor is null or candidateId … grant vote\"")
struct VoteTests {
    /// Lists of a voter and two candidates.
    ///
    /// Each of the three roles is played by peer 0 once.
    static let peerLists: [[NodeID]] = [[0, 1, 2], [1, 0, 2], [2, 1, 0]]

    @Test(
        "a peer that has not voted in the current term grants its vote and saves it",
        arguments: peerLists)
    func grants(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0])
        let outcome = voter.receive(.vote(5, for: peers[1]), from: peers[1])
        #expect(outcome.messages == voter.reply(.voted(true, 5), to: peers[1]))
        #expect(outcome.observations == [.voteGranted(peers[1], 5)])
        #expect(outcome.saved == DurableChange(state: .remembering(5, vote: peers[1]), log: nil))
    }

    @Test(
        "\"each server will vote for at most one candidate in a given term\"", arguments: peerLists)
    func oneVoteATerm(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0])
        voter.receive(.vote(5, for: peers[1]), from: peers[1])
        let outcome = voter.receive(.vote(5, for: peers[2]), from: peers[2])
        #expect(outcome.messages == voter.reply(.voted(false, 5), to: peers[2]))
        #expect(outcome.observations == [.voteRefused(peers[2], 5, .alreadyVoted(for: peers[1]))])
        #expect(outcome.saved == nil)
    }

    @Test(
        "pitfall 7: a voter grants the same candidate's repeated request without writing to its disk again",
        arguments: peerLists)
    func repeated(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0])
        voter.receive(.vote(6, for: peers[1]), from: peers[1])
        let deadline = voter.node.deadline
        for _ in 1...3 {
            voter.now = voter.now + .milliseconds(10)
            let outcome = voter.receive(.vote(6, for: peers[1]), from: peers[1])
            #expect(outcome.messages == voter.reply(.voted(true, 6), to: peers[1]))
            #expect(outcome.saved == nil)
            #expect(voter.node.deadline == deadline)
        }
    }

    @Test(
        "pitfall 1: a heartbeat in the same term does not clear a follower's vote",
        arguments: peerLists
    )
    func heartbeatKeepsVote(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0])
        voter.receive(.vote(6, for: peers[1]), from: peers[1])
        let heartbeat = voter.receive(.append(6, by: peers[1]), from: peers[1])
        #expect(heartbeat.saved == nil)
        voter.now = voter.now + .milliseconds(300)
        let outcome = voter.receive(.vote(6, for: peers[2]), from: peers[2])
        #expect(outcome.messages == voter.reply(.voted(false, 6), to: peers[2]))
        #expect(outcome.observations == [.voteRefused(peers[2], 6, .alreadyVoted(for: peers[1]))])
        #expect(voter.disk == .remembering(6, vote: peers[1]))
    }

    @Test(
        "pitfall 1: a candidate that yields to the leader of its term keeps its own vote",
        arguments: peerLists)
    func candidateKeepsVote(_ peers: [NodeID]) {
        var voter = Scenario.campaigning(peers[0])
        voter.receive(.append(5, by: peers[1]), from: peers[1])
        #expect(voter.node.state == .follower)
        voter.now = voter.now + .milliseconds(300)
        let outcome = voter.receive(.vote(5, for: peers[2]), from: peers[2])
        #expect(outcome.messages == voter.reply(.voted(false, 5), to: peers[2]))
        #expect(outcome.observations == [.voteRefused(peers[2], 5, .alreadyVoted(for: peers[0]))])
    }

    @Test(
        "a voter follows \"reply false if term < currentTerm\", and includes its current term in the reply",
        arguments: peerLists)
    func lowerTerm(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0])
        let outcome = voter.receive(.vote(4, for: peers[1]), from: peers[1])
        #expect(outcome.messages == voter.reply(.voted(false, 5), to: peers[1]))
        #expect(outcome.observations == [.voteRefused(peers[1], 4, .staleTerm(5))])
        #expect(outcome.saved == nil)
    }

    @Test(
        "a peer may vote again in a later term, and saves the new term and vote in one write",
        arguments: peerLists)
    func laterTerm(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0], vote: peers[1])
        let outcome = voter.receive(.vote(9, for: peers[2]), from: peers[2])
        #expect(outcome.messages == voter.reply(.voted(true, 9), to: peers[2]))
        #expect(
            outcome.observations == [.termAdvanced(9, by: peers[2]), .voteGranted(peers[2], 9)])
        #expect(outcome.saved == DurableChange(state: .remembering(9, vote: peers[2]), log: nil))
    }

    @Test(
        "a voter adopts a candidate's higher term even when it refuses the vote",
        arguments: peerLists)
    func laterTermRefused(_ peers: [NodeID]) {
        var voter = Scenario.waiting(peers[0], vote: peers[1], log: Log(terms: [1, 5]))
        let outcome = voter.receive(
            .vote(9, for: peers[2], log: .at(7, term: 4)), from: peers[2])
        #expect(outcome.messages == voter.reply(.voted(false, 9), to: peers[2]))
        #expect(
            outcome.observations == [
                .termAdvanced(9, by: peers[2]),
                .voteRefused(peers[2], 9, .logBehind(.at(2, term: 5))),
            ])
        #expect(outcome.saved == DurableChange(state: .remembering(9), log: nil))
    }

    @Test("a peer ignores messages from itself, from unknown peers, or sent in another peer's name")
    func invalidSenders() {
        for (message, sender) in [
            (Message.vote(9, for: 1), NodeID(2)), (.preVote(9, for: 1), 2),
            (.append(9, by: 1), 2), (.timeoutNow(9, from: 1), 2), (.vote(9, for: 7), 7),
            (.probe(9), 7), (.vote(9, for: 0), 0),
        ] {
            var voter = Scenario.waiting(0)
            let before = voter.node
            #expect(voter.receive(message, from: sender) == .nothing)
            #expect(voter.node == before)
        }
    }
}
