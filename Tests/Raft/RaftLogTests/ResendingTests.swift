import Raft
import Testing

@testable import RaftTestKit

@Suite("§5.1 \"Servers retry RPCs if they do not receive a response in a timely manner\"")
struct ResendingTests {
    /// The retry delay doubles each time, up to the heartbeat interval.
    static let backoffs = [5, 10, 20, 40, 80, 100]

    @Test("a candidate resends its request only to peers that have not replied")
    func votes() {
        var node = Scenario.campaigning(peers: [0, 1, 2, 3, 4])
        node.receive(.voted(true, 5), from: 1)
        node.receive(.voted(false, 5), from: 4)
        for backoff in Self.backoffs.prefix(4) {
            #expect(node.timeUntilDeadline == .milliseconds(backoff))
            let outcome = node.waitForDeadline()
            #expect(
                outcome == Outcome(messages: node.requests(.vote(5, for: 0), to: [2, 3])))
        }
    }

    @Test(
        "a leader sends a follower only one request when a heartbeat and a resend are due at the same instant"
    )
    func sameInstant() {
        var leader = Scenario.leading()
        leader.receive(.appended(true, 5, match: 0), from: 1)
        for _ in 1...2 { leader.step(.proposed(command: [1])) }
        let sent = leader.wait(.milliseconds(110)).messages(to: 1).map { message in
            if case .appendEntries(let request) = message { request.entries.count } else { 0 }
        }
        #expect(sent == [2])
    }

    @Test("a success without a match index commits nothing, and is not answered with a resend")
    func successWithoutMatch() {
        var leader = Scenario.leading()
        leader.receive(.appended(true, 5, match: 0), from: 1)
        leader.step(.proposed(command: [1]))
        leader.wait(.milliseconds(10))
        let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: nil)
        let outcome = leader.receive(.appendEntriesReply(reply), from: 1)
        #expect(outcome.committed == [])
        #expect(outcome.messages(to: 1) == [])
        #expect(leader.receive(.appended(true, 5, match: 1), from: 1).committed.count == 1)
    }

    @Test("a vote counts whether it answers the original request or a retry")
    func answers() {
        var node = Scenario.campaigning(peers: [0, 1, 2, 3, 4])
        let asked = node.now
        node.waitForDeadline()
        node.receive(.voted(true, 5), from: 1, asked: asked)
        node.receive(.voted(true, 5), from: 2)
        #expect(node.node.state == .leader)
    }

    @Test("a candidate does not count a vote that answers a request it never sent")
    func inventedAnswers() {
        var node = Scenario.campaigning(peers: [0, 1, 2, 3, 4])
        node.waitForDeadline()
        for asked in [.zero, node.now - .microseconds(5_001), node.now + .microseconds(1)] {
            for peer in node.node.others {
                let outcome = node.receive(.voted(true, 5), from: peer, asked: asked)
                #expect(outcome == .nothing)
            }
        }
        #expect(node.node.state == .candidate)
    }

    @Test("a peer resends its pre-vote request both to silent peers and to peers that refused")
    func preVotes() {
        var node = Scenario.requestingPreVotes(peers: [0, 1, 2, 3, 4])
        node.receive(.preVoted(true, 4), from: 1)
        node.receive(.preVoted(false, 4), from: 4)
        for backoff in Self.backoffs {
            #expect(node.timeUntilDeadline == .milliseconds(backoff))
            let outcome = node.waitForDeadline()
            let request = Message.preVote(5, for: 0)
            #expect(outcome == Outcome(messages: node.requests(request, to: [2, 3, 4])))
        }
    }

    @Test("pitfall 20: a silent peer does not delay an election")
    func silentPeer() {
        var node = Scenario.requestingPreVotes()
        node.receive(.preVoted(true, 4), from: 2)
        node.receive(.voted(true, 5), from: 2)
        #expect(node.node.state == .leader)
    }
}
