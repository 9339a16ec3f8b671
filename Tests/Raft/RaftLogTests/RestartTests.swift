import Raft
import Testing

@testable import RaftTestKit

@Suite("A peer that restarts keeps what it promised (pitfall 16)")
struct RestartTests {
    @Test(
        "pitfall 16: a restarted peer refuses to vote until the minimum election timeout has passed",
        arguments: [NodeID(0), 3])
    func refusesVotes(_ id: NodeID) {
        var peer = Scenario(id, peers: [id, 1, 2])
        peer.now = Scenario.start + .microseconds(299_999)
        let vote = peer.receive(.vote(9, for: 1), from: 1)
        #expect(vote.messages == peer.reply(.voted(false, 5), to: 1))
        #expect(vote.observations == [.voteRefused(1, 9, .leaderIsAlive(nil))])
        #expect(vote.saved == nil)
        let preVote = peer.receive(.preVote(9, for: 1), from: 1)
        #expect(preVote.messages == peer.reply(.preVoted(false, 5), to: 1))
        peer.now = Scenario.start + .milliseconds(300)
        let granted = peer.receive(.vote(9, for: 1), from: 1)
        #expect(granted.messages == peer.reply(.voted(true, 9), to: 1))
    }

    @Test(
        "pitfall 16: a restarted peer waits a full election timeout for a leader before it campaigns",
        arguments: UInt64(0)..<50)
    func waits(_ seed: UInt64) {
        var peer = Scenario(seed: seed)
        #expect(Duration.milliseconds(300) ... .milliseconds(600) ~= peer.timeUntilDeadline)
        let outcome = peer.waitForDeadline()
        #expect(outcome.observations == [.preVoteStarted(6, .timeout)])
    }

    @Test("a restarted peer remembers its term and vote", arguments: [NodeID(0), 3])
    func remembers(_ id: NodeID) {
        var peer = Scenario.waiting(id, peers: [id, 1, 2], vote: 1)
        let refused = peer.receive(.vote(5, for: 2), from: 2)
        #expect(refused.observations == [.voteRefused(2, 5, .alreadyVoted(for: 1))])
        let again = peer.receive(.vote(5, for: 1), from: 1)
        #expect(again.messages == peer.reply(.voted(true, 5), to: 1))
        #expect(again.saved == nil)
        let stale = peer.receive(.append(4, by: 2), from: 2)
        #expect(stale.messages == peer.reply(.appended(false, 5), to: 2))
    }

    @Test("a peer that restarts just after saving its vote grants the same vote again")
    func repeatsVote() {
        var peer = Scenario(restoring: .remembering(5, vote: 1))
        let again = peer.receive(.vote(5, for: 1), from: 1)
        #expect(again == Outcome(messages: peer.reply(.voted(true, 5), to: 1)))
        let other = peer.receive(.vote(5, for: 2), from: 2)
        #expect(other.messages == peer.reply(.voted(false, 5), to: 2))
    }

    @Test("a former candidate that voted for itself votes for nobody else in that term")
    func formerCandidate() {
        var peer = Scenario.waiting(vote: 0)
        let refused = peer.receive(.vote(5, for: 2), from: 2)
        #expect(refused.observations == [.voteRefused(2, 5, .alreadyVoted(for: 0))])
        #expect(peer.receive(.voted(true, 5), from: 1) == .nothing)
        #expect(peer.node.state == .follower)
    }

    @Test("a restart resets the commit index but keeps the log")
    func log() {
        let peer = Scenario(log: Log(terms: [1, 4]))
        #expect(peer.node.commitIndex == 0)
        #expect(peer.node.log.terms == [1, 4])
        #expect(peer.node.leader == nil)
    }

    /// Returns a peer that has just restarted and has probed the other peers for a leader.
    private func restartedPeer() -> Scenario {
        var peer = Scenario(timing: Timing())
        let outcome = peer.waitForDeadline()
        #expect(peer.now == Scenario.start)
        #expect(outcome == Outcome(messages: peer.requests(.probe(5), to: [1, 2])))
        return peer
    }

    private func mayVote(_ peer: Scenario) -> Bool {
        var peer = peer
        peer.receive(.preVote(6, for: 1), from: 1)
        return peer.receive(.vote(6, for: 1), from: 1).messages.last?.message == .voted(true, 6)
    }

    @Test(
        "a restarted peer probes for a leader, and probes again only the peers that have not replied"
    )
    func asks() {
        var peer = restartedPeer()
        peer.receive(.probeReply(5, isLeaderless: true), from: 1)
        let again = peer.waitForDeadline()
        #expect(peer.now == Scenario.start + .milliseconds(5))
        #expect(again == Outcome(messages: peer.requests(.probe(5), to: [2])))
    }

    @Test(
        "if all other peers report no leader, a restarted peer votes and campaigns without waiting for a timeout"
    )
    func nobodyLeads() {
        var peer = restartedPeer()
        peer.receive(.probeReply(5, isLeaderless: true), from: 1)
        #expect(!mayVote(peer))
        peer.receive(.probeReply(5, isLeaderless: true), from: 2)
        #expect(mayVote(peer))
        let outcome = peer.waitForDeadline()
        #expect(outcome.observations == [.preVoteStarted(6, .firstStart)])
        #expect(peer.now < Scenario.start + .milliseconds(20))
    }

    @Test("peers that restart together stagger their elections according to the round-trip time")
    func slotsGrowWithRoundTrip() {
        var peer = Scenario(3, peers: [3, 1, 2], timing: Timing())
        peer.waitForDeadline()
        let asked = peer.now
        peer.now = asked + .milliseconds(50)
        for other in [NodeID(1), 2] {
            peer.receive(.probeReply(5, isLeaderless: true), from: other, asked: asked)
        }
        let replyTime = peer.now
        #expect(peer.waitForDeadline().observations == [.preVoteStarted(6, .firstStart)])
        let slot = Duration.milliseconds(20) + .milliseconds(2 * 50)
        #expect(slot + .microseconds(1_250)...slot + .microseconds(2_500) ~= peer.now - replyTime)
    }

    @Test(
        "a restarted peer treats a connection-refused error as a report that the other peer has no leader"
    )
    func refusedConnection() {
        var peer = restartedPeer()
        peer.step(.connectionRefused(by: 1))
        #expect(!mayVote(peer))
        peer.receive(.probeReply(5, isLeaderless: true), from: 2)
        #expect(mayVote(peer))
    }

    @Test(
        "a restarted peer refuses votes for 300 ms unless all other peers report that they have no leader"
    )
    func somebodyMayLead() {
        var peer = restartedPeer()
        peer.receive(.probeReply(5, isLeaderless: true), from: 1)
        peer.receive(.probeReply(5), from: 2)
        #expect(!mayVote(peer))
        let old = peer.now - .milliseconds(1)
        peer.receive(.probeReply(5, isLeaderless: true), from: 2, asked: old)
        #expect(!mayVote(peer), "a reply to an earlier request")
        peer.now = Scenario.start + .milliseconds(300)
        #expect(mayVote(peer))
    }

    @Test(
        "a restarted peer that finds a leader stops searching and refuses to vote for another candidate"
    )
    func leaderHeard() {
        var peer = restartedPeer()
        peer.receive(.probeReply(5, isLeaderless: true), from: 1)
        peer.receive(.probeReply(5, isLeader: true), from: 2)
        #expect(peer.node.leader == 2)
        #expect(!mayVote(peer))
        let outcome = peer.waitForDeadline()
        #expect(outcome.messages(to: 2) == [.probe(5)], "its heartbeat is late")
        #expect(outcome.messages(to: 1) == [.probe(5, isLeaderLate: true)])
        #expect(peer.now >= Scenario.start + .milliseconds(102))
    }

    @Test("a probe reply says whether its sender lacks a live leader")
    func leaderless() {
        func answer(_ scenario: Scenario) -> Message? {
            var scenario = scenario
            return scenario.receive(.probe(5), from: 1).messages.last?.message
        }
        #expect(answer(Scenario()) == .probeReply(5, isLeaderless: true))
        #expect(answer(.campaigning()) == .probeReply(5, isLeaderless: true))
        #expect(answer(.following(2)) == .probeReply(5))
        #expect(answer(.leading()) == .probeReply(5, isLeader: true))
        var silent = Scenario.following(2)
        silent.now = silent.now + .milliseconds(300)
        #expect(answer(silent) == .probeReply(5, isLeaderless: true))
    }

    @Test(
        "after all peers restart, they campaign in id order, starting after the candidate that they last voted for"
    )
    func yields() {
        // Each row has a saved vote of peer 1, and the peers that peer 1 yields to if they request
        // pre-votes at the same time.
        let orders: [(vote: NodeID?, yieldsTo: [NodeID])] = [
            (1, [0, 2]), (0, []), (2, [0]), (nil, [0]),
        ]
        for (vote, first) in orders {
            let yielded = [NodeID(0), 2].filter { candidate in
                var peer = Scenario(1, restoring: .remembering(5, vote: vote), timing: Timing())
                peer.waitForDeadline()
                for other: NodeID in [0, 2] {
                    peer.receive(.probeReply(5, isLeaderless: true), from: other)
                }
                peer.waitForDeadline()
                let outcome = peer.receive(.preVote(6, for: candidate), from: candidate)
                #expect(outcome.messages == peer.reply(.preVoted(true, 5), to: candidate))
                peer.receive(.preVoted(true, 5), from: candidate)
                return peer.node.state == .follower
            }
            #expect(yielded == first, "voted for \(String(describing: vote))")
        }
    }

    @Test(
        "a restarted peer postpones its election by two round trips when another peer requests pre-votes"
    )
    func yieldsFar() {
        var peer = Scenario(restoring: .remembering(5, vote: 0), timing: Timing())
        peer.waitForDeadline()
        let asked = peer.now
        peer.now = asked + .milliseconds(200)
        peer.receive(.probeReply(5), from: 1, asked: asked)
        while peer.waitForDeadline().observations.isEmpty {}
        peer.receive(.preVote(6, for: 1), from: 1)
        let yielded = peer.now
        while peer.waitForDeadline().observations.isEmpty {}
        #expect(peer.now - yielded == .milliseconds(2 * 200 + 20))
    }

    @Test("the only peer of a cluster leads at once after a restart")
    func alone() {
        var peer = Scenario(0, peers: [0], timing: Timing())
        while !peer.node.isLeader { peer.waitForDeadline() }
        #expect(peer.now < Scenario.start + .milliseconds(20))
    }

    @Test(
        "if all peers restart together, there is a leader within about one heartbeat interval",
        arguments: [3, 5])
    func all(_ count: Int) throws {
        var cluster = Cluster(count)
        _ = try cluster.elect()
        cluster.run(for: .seconds(1))
        for id in cluster.membership.members { cluster.kill(id) }
        for id in cluster.membership.members { cluster.start(id) }
        #expect(try cluster.elect().after < .milliseconds(110))
    }

    @Test("a restarted peer follows a leader as soon as it hears one")
    func follows() {
        var peer = Scenario()
        let outcome = peer.receive(.append(5, by: 2, cause: .timeout), from: 2)
        #expect(outcome.messages == peer.reply(.appended(true, 5), to: 2))
        #expect(outcome.observations == [.following(2, 5, .timeout)])
    }
}
