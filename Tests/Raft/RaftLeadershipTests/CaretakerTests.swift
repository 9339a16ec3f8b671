import Raft
import Testing

@testable import RaftTestKit

@Suite("The peer with the newest log leads if no other peer can")
struct CaretakerTests {
    private let log = Log(terms: [1, 2])

    @Test("a peer that refuses a candidate with an outdated log soon requests pre-votes itself")
    func campaignsInstead() {
        for message in [Message.vote(6, for: 2), .preVote(6, for: 2)] {
            var voter = Scenario.waiting(log: log)
            voter.receive(message, from: 2)
            #expect(voter.timeUntilDeadline <= .milliseconds(13))
            let next = voter.node.durable.term.next
            #expect(
                voter.waitForDeadline().messages.map(\.message.brief).contains("preVote\(next)"))
        }
    }

    @Test(
        "a pre-vote request with an outdated log does not make a follower campaign while its leader is alive"
    )
    func leaderIsAlive() {
        var voter = Scenario.following(1, log: log)
        voter.receive(.preVote(6, for: 2), from: 2)
        #expect(voter.timeUntilDeadline > .milliseconds(13))
    }

    @Test(
        "a peer that must not run the service can lead if its log is newest, but only to hand over"
    )
    func reluctant() throws {
        for isWitness in [true, false] {
            var peer = Scenario.waiting(priorities: isWitness ? [0: 0] : [:], log: log)
            if !isWitness { peer.step(.willingness(false)) }
            peer.receive(.preVote(6, for: 2), from: 2)
            peer.waitForDeadline()
            peer.receive(.preVoted(true, 5), from: 2)
            peer.receive(.voted(true, 6, lease: .zero), from: 2)
            #expect(peer.node.isLeader)
            peer.now = peer.now + .milliseconds(400)
            let reply = AppendEntries.Reply(term: 6, isSuccess: true, match: 2)
            for other: NodeID in [1, 2] { peer.receive(.appendEntriesReply(reply), from: other) }
            #expect(peer.node.lease(at: peer.now) == nil)
            let succession = peer.node.preferredSuccession(at: peer.now, isPreempting: false)
            #expect(succession?.reason == (isWitness ? .priority : .drained))
        }
    }

    @Test(
        "dissertation §3.10: a leader \"fully updates the target's log\" before it sends TimeoutNow"
    )
    func bringsUpToDate() {
        var leader = Scenario.leading()
        func acknowledge(_ match: LogIndex) -> [String] {
            let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: match)
            return leader.receive(.appendEntriesReply(reply), from: 1).messages(to: 1).map(\.brief)
        }
        _ = acknowledge(0)
        leader.step(.proposed(command: [7]))
        let outcome = leader.step(.transferRequested(to: 1))
        #expect(outcome.messages.isEmpty)
        #expect(acknowledge(1) == ["timeoutNow5"])
    }

    @Test(
        "during a leadership transfer, a voter trusts the candidate's report of the old leader's remaining lease"
    )
    func relayedLease() {
        var voter = Scenario.following(1)
        let request = RequestVote(
            term: 6, candidate: 2, lastLog: .zero, isLeadershipTransfer: true, lease: .zero)
        voter.receive(.requestVote(request), from: 2)
        #expect(voter.reportedLease == .zero)
    }
}

@Suite("Dissertation §6.4: reads see everything that was acknowledged before them")
struct ReadTests {
    @Test(
        "a leader with a lease serves reads at once, but only after committing an entry of its term"
    )
    func lease() {
        var leader = Scenario.leading(log: Log(terms: [1]))
        leader.now = leader.now + .milliseconds(400)
        answer(1, &leader)
        #expect(leader.node.lease(at: leader.now) != nil)
        #expect(!leader.node.mayRead(askedAt: leader.now, at: leader.now))
        leader.step(.proposed(command: []))
        answer(2, &leader)
        #expect(leader.node.mayRead(askedAt: leader.now, at: leader.now))
    }

    @Test(
        "without a lease, a read waits for a new round of heartbeats and for earlier leases to expire"
    )
    func round() {
        var leader = Scenario.leading()
        answer(0, &leader)
        #expect(!leader.node.mayRead(askedAt: leader.now, at: leader.now), "an earlier lease runs")
        leader.now = leader.now + .milliseconds(400)
        let asked = leader.now
        #expect(!leader.node.mayRead(askedAt: asked, at: leader.now))
        answer(0, &leader)
        #expect(leader.node.mayRead(askedAt: asked, at: leader.now))
    }

    private func answer(_ match: LogIndex, _ leader: inout Scenario) {
        let reply = AppendEntries.Reply(term: 5, isSuccess: true, match: match)
        leader.receive(.appendEntriesReply(reply), from: 1)
    }
}
