import Raft
import Testing

@testable import RaftTestKit

@Suite("Dissertation §9.6: pre-vote")
struct PreVoteTests {
    @Test(
        "a peer backs off from requesting pre-votes if it gets no replies, but not if it gets refusals"
    )
    func backoff() {
        for isAnswered in [false, true] {
            var node = Scenario.requestingPreVotes()
            var requests: [Instant] = []
            let began = node.now
            while node.now < began + .seconds(20) {
                let outcome = node.waitForDeadline()
                if outcome.messages.contains(where: { $0.to == 1 }) { requests.append(node.now) }
                if isAnswered { node.receive(.preVoted(false, 4), from: 1) }
            }
            let late = requests.count { $0 >= began + .seconds(10) }
            #expect(isAnswered ? late > 80 : 15...34 ~= late)
        }
    }

    static let peerLists: [[NodeID]] = [[0, 1, 2], [1, 0, 2], [2, 1, 0]]

    @Test(
        "pitfall 22: granting a pre-vote does not change the voter's term, vote or election timer",
        arguments: peerLists)
    func grantChangesNothing(_ peers: [NodeID]) {
        for var voter in [
            Scenario.waiting(peers[0]), .waiting(peers[0], vote: peers[2]), .campaigning(peers[0]),
        ] {
            let before = voter.node
            let outcome = voter.receive(.preVote(9, for: peers[1]), from: peers[1])
            #expect(outcome == Outcome(messages: voter.reply(.preVoted(true, 5), to: peers[1])))
            #expect(voter.node == before)
        }
    }

    @Test(
        "refusing a pre-vote does not change the voter's state, and the reply carries the voter's term",
        arguments: peerLists)
    func refusalChangesNothing(_ peers: [NodeID]) {
        for (scenario, term, refusal) in [
            (Scenario.following(peers[2], peers[0]), Term(6), VoteRefusal.leaderIsAlive(peers[2])),
            (.waiting(peers[0]), 5, .staleTerm(5)), (.waiting(peers[0]), 1, .staleTerm(5)),
            (.leading(peers[0]), 9, .leaderIsAlive(peers[0])),
        ] {
            var voter = scenario
            let outcome = voter.receive(.preVote(term, for: peers[1]), from: peers[1])
            let reply = Message.preVoted(false, 5, isLeader: scenario.node.isLeader)
            #expect(outcome.messages == voter.reply(reply, to: peers[1]))
            #expect(outcome.observations == [.preVoteRefused(peers[1], term, refusal)])
            #expect(outcome.saved == nil)
            #expect(voter.node == scenario.node)
        }
    }

    @Test("a peer that requests pre-votes stays a follower and keeps its term and vote")
    func asking() {
        let asker = Scenario.requestingPreVotes()
        #expect(asker.node.state == .follower)
        #expect(asker.node.durable == .remembering(4))
        #expect(asker.disk == .remembering(4))
    }

    @Test(
        "a peer starts an election only when a majority of distinct peers has granted its pre-vote")
    func majority() {
        var asker = Scenario.requestingPreVotes(peers: [0, 1, 2, 3, 4])
        for _ in 1...3 { #expect(asker.receive(.preVoted(true, 4), from: 3) == .nothing) }
        #expect(asker.receive(.preVoted(false, 4), from: 1) == .nothing)
        let outcome = asker.receive(.preVoted(true, 4), from: 4)
        #expect(outcome.observations == [.electionStarted(5, .timeout)])
    }

    @Test("without a majority, pre-votes never advance the term")
    func noMajority() {
        var asker = Scenario.requestingPreVotes()
        for _ in 0..<1_000 { #expect(asker.waitForDeadline().saved == nil) }
        #expect(asker.node.durable == .remembering(4))
    }

    @Test("a peer does not count a pre-vote that answers an earlier round of requests")
    func lateGrant() {
        var asker = Scenario.requestingPreVotes()
        let asked = asker.now
        while asker.waitForDeadline().observations.isEmpty {}
        let outcome = asker.receive(.preVoted(true, 4), from: 1, asked: asked)
        #expect(outcome == .nothing)
        #expect(asker.receive(.preVoted(true, 4), from: 1).observations.count == 1)
    }

    @Test(
        "a granted pre-vote counts even if the voter's term differs from the requester's"
    )
    func grantsOfOtherTerms() {
        for term in [Term(1), 4, 5] {
            var asker = Scenario.requestingPreVotes()
            let outcome = asker.receive(.preVoted(true, term), from: 1)
            #expect(outcome.observations == [.electionStarted(5, .timeout)])
            #expect(asker.node.durable == .remembering(5, vote: 0))
        }
    }

    @Test(
        "pitfall 21: a peer adopts the higher term of a pre-vote refusal, and then retries for the next term"
    )
    func lowerTerm() {
        var voter = Scenario.waiting(1, term: 5)
        let answer = voter.receive(.preVote(2, for: 0), from: 0)
        #expect(answer.messages == voter.reply(.preVoted(false, 5), to: 0))
        var asker = Scenario.requestingPreVotes(term: 2)
        let learned = asker.receive(.preVoted(false, 5), from: 1)
        #expect(learned.observations == [.termAdvanced(5, by: 1)])
        #expect(learned.saved == DurableChange(state: .remembering(5), log: nil))
        let again = asker.waitForDeadline()
        #expect(again.messages == asker.requests(.preVote(6, for: 0), to: [1, 2]))
    }

    @Test(
        "pitfall 24: if two peers grant each other's pre-vote requests, only the one with the lower id campaigns",
        arguments: peerLists)
    func bothAsk(_ peers: [NodeID]) {
        var asker = Scenario.requestingPreVotes(peers[0])
        let before = asker.node
        let outcome = asker.receive(.preVote(5, for: peers[1]), from: peers[1])
        #expect(outcome == Outcome(messages: asker.reply(.preVoted(true, 4), to: peers[1])))
        #expect(asker.node.durable == before.durable)
        asker.receive(.preVoted(true, 4), from: peers[1])
        #expect(asker.node.state == (peers[0] < peers[1] ? .candidate : .follower))
    }

    @Test("a follower abandons its pre-vote when it receives a heartbeat from the leader")
    func leaderIsHeard() {
        var asker = Scenario.requestingPreVotes()
        asker.receive(.append(4, by: 2), from: 2)
        #expect(asker.receive(.preVoted(true, 4), from: 1) == .nothing)
        #expect(asker.node.leader == 2)
        #expect(Duration.milliseconds(300) ... .milliseconds(600) ~= asker.timeUntilDeadline)
    }

    @Test("a follower abandons its pre-vote when it grants a vote to another peer")
    func votedMeanwhile() {
        var asker = Scenario.requestingPreVotes()
        asker.receive(.vote(5, for: 2), from: 2)
        #expect(asker.receive(.preVoted(true, 4), from: 1) == .nothing)
        #expect(asker.node.durable == .remembering(5, vote: 2))
    }

    @Test("dissertation §4.2.3: a follower refuses votes for exactly 300 ms after a heartbeat")
    func leaderIsAlive() {
        var voter = Scenario.following(2)
        let lastContact = voter.now
        voter.now = lastContact + .microseconds(299_999)
        let refused = voter.receive(.vote(9, for: 1), from: 1)
        #expect(refused.messages == voter.reply(.voted(false, 5), to: 1))
        #expect(refused.observations == [.voteRefused(1, 9, .leaderIsAlive(2))])
        #expect(refused.saved == nil)
        voter.now = lastContact + .microseconds(300_000)
        let granted = voter.receive(.vote(9, for: 1), from: 1)
        #expect(granted.messages == voter.reply(.voted(true, 9), to: 1))
    }

    @Test("a leader that has recently heard from a majority refuses a vote, even for a later term")
    func leaderRefuses() {
        var leader = Scenario.leading()
        let outcome = leader.receive(.vote(9, for: 1), from: 1)
        #expect(outcome.messages == leader.reply(.voted(false, 5), to: 1))
        #expect(outcome.observations == [.voteRefused(1, 9, .leaderIsAlive(0))])
        #expect(leader.node.isLeader)
    }
}
