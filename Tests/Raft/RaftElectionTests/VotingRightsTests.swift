import Raft
import Testing

@testable import RaftTestKit

/// Pitfall 9: a peer whose disk was replaced must not vote twice in a term that it has forgotten.
@Suite("A peer with an empty disk must recover its voting rights before it votes (pitfall 9)")
struct VotingRightsTests {
    @Test(
        "a peer with an empty disk probes all other peers at once, and retries those that have not replied"
    )
    func asks() {
        var peer = Scenario(restoring: .empty)
        #expect(peer.timeUntilDeadline == .zero)
        let first = peer.step(.clockAdvanced)
        #expect(first == Outcome(messages: peer.requests(.probe(0), to: [1, 2])))
        peer.receive(.probeReply(0), from: 1)
        for backoff in [25, 50, 100] {
            let before = peer.now
            let outcome = peer.waitForDeadline()
            #expect(peer.now - before == .milliseconds(backoff))
            #expect(outcome == Outcome(messages: peer.requests(.probe(0), to: [2])))
        }
    }

    @Test(
        "a peer with an empty disk repeats a possibly lost probe once when the probe's target gets in touch"
    )
    func probesInReturn() {
        var peer = Scenario(restoring: .empty)
        peer.step(.clockAdvanced)
        func isAskedBack(_ other: NodeID) -> Bool {
            peer.receive(.probe(0), from: other).messages.contains { !$0.message.isReply }
        }
        peer.step(.connectionRefused(by: 2))
        #expect([1, 2, 2].map(isAskedBack) == [false, true, false])
        peer.now = peer.now + .milliseconds(5)
        #expect([1, 1, 2].map(isAskedBack) == [true, false, false])
    }

    @Test(
        "a peer that is recovering its voting rights refuses votes and pre-votes and does not campaign",
        arguments: [NodeID(0), 3])
    func refuses(_ id: NodeID) {
        var peer = Scenario.recovering(id, peers: [id, 1, 2])
        let preVote = peer.receive(.preVote(6, for: 1), from: 1)
        #expect(preVote.observations == [.preVoteRefused(1, 6, .noVotingRights)])
        #expect(preVote.messages == peer.reply(.preVoted(false, 0), to: 1))
        let vote = peer.receive(.vote(6, for: 1), from: 1)
        #expect(vote.messages == peer.reply(.voted(false, 6), to: 1))
        #expect(vote.observations.last == .voteRefused(1, 6, .noVotingRights))
        var observations: [Observation] = []
        for _ in 0..<50 {
            let outcome = peer.waitForDeadline()
            #expect(outcome.messages.allSatisfy { $0.message.brief == "probe6" })
            observations += outcome.observations
        }
        #expect(observations == [.votingRightsAwaited([1, 2])])
        let declined = peer.receive(.timeoutNow(6, from: 1), from: 1)
        #expect(declined == Outcome(messages: peer.reply(.timeoutNowReply(6), to: 1)))
    }

    @Test(
        "a peer bootstraps a new cluster once a majority, including itself, has empty disks",
        arguments: [(3, 1), (5, 2), (7, 3)])
    func bootstrapping(_ count: Int, _ needed: Int) {
        for id in [0, count - 1] {
            let peers = (0..<UInt64(count)).map { NodeID($0) }
            var peer = Scenario.recovering(peers[id], peers: peers)
            for other in peer.node.others.prefix(needed - 1) {
                for _ in 1...3 {
                    let outcome = peer.receive(.probeReply(0, isEmpty: true), from: other)
                    #expect(outcome == .nothing, "each is counted once")
                }
            }
            let last = peer.node.others[needed - 1]
            let outcome = peer.receive(.probeReply(0, isEmpty: true), from: last)
            #expect(outcome.observations == [.bootstrapped])
            #expect(outcome.saved == nil, "it is empty until it enters a term")
        }
    }

    @Test("a bootstrapping peer keeps probing a missing peer before it campaigns")
    func missingPeer() {
        var peer = Scenario.recovering()
        peer.receive(.probeReply(0, isEmpty: true), from: 2)
        let start = peer.now
        var asked = 0
        while true {
            let outcome = peer.waitForDeadline()
            if outcome.observations == [.preVoteStarted(1, .firstStart)] { break }
            #expect(outcome == Outcome(messages: peer.requests(.probe(0), to: [1])))
            asked += 1
        }
        #expect(asked > 3)
        #expect(peer.now - start >= .milliseconds(300))
    }

    @Test("a peer stops bootstrapping once another peer reports saved state")
    func lateVeto() {
        var peer = Scenario.recovering()
        peer.receive(.probeReply(0, isEmpty: true), from: 2)
        #expect(
            peer.receive(.probeReply(4), from: 1).observations.first
                == .votingRightsRecovered(above: 4))
        #expect(peer.node.durable.votingRights == VotingRights(floor: 4, log: .zero))
    }

    @Test("a peer that stops bootstrapping cancels its pre-vote")
    func lateVetoOfPreVote() {
        var peer = Scenario.recovering(peers: [0, 1, 2, 3, 4])
        for other: NodeID in [1, 2] { peer.receive(.probeReply(0, isEmpty: true), from: other) }
        while peer.waitForDeadline().observations != [.preVoteStarted(1, .firstStart)] {}
        peer.receive(.probeReply(0), from: 3)
        for other: NodeID in [1, 2] { peer.receive(.preVoted(true, 0), from: other) }
        #expect(peer.node.durable.vote == nil)
        #expect(peer.node.state == .follower)
    }

    @Test(
        "a peer without voting rights follows a leader but does not acknowledge its heartbeats"
    )
    func acknowledgesNothing() {
        var peer = Scenario.recovering()
        let heartbeat = peer.receive(.append(4, by: 1), from: 1)
        #expect(heartbeat.messages.isEmpty)
        #expect(peer.node.leader == 1)
        for other in peer.node.others { peer.receive(.probeReply(4), from: other) }
        #expect(peer.receive(.append(4, by: 1), from: 1).messages.count == 1)
    }

    @Test(
        "a peer that has just started follows a leader that answers its probe, without waiting for a heartbeat"
    )
    func followsAtOnce() {
        var peer = Scenario.recovering()
        let outcome = peer.receive(.probeReply(4, isLeader: true), from: 1)
        #expect(outcome.observations.last == .following(1, 4, nil))
        #expect(peer.node.leader == 1)
        peer.receive(.probeReply(3, isLeader: true), from: 2)
        #expect(peer.node.leader == 1, "the other one led an earlier term")
    }

    @Test(
        "a peer does not bootstrap if any other peer has saved state, even if a majority has empty disks"
    )
    func veto() {
        var peer = Scenario.recovering(peers: [0, 1, 2, 3, 4])
        let others = peer.node.others
        peer.receive(.probeReply(3), from: others[0])
        for other in others[1...2] {
            #expect(peer.receive(.probeReply(0, isEmpty: true), from: other) == .nothing)
        }
        let last = peer.receive(.probeReply(0, isEmpty: true), from: others[3])
        #expect(last.observations == [.votingRightsRecovered(above: 3)])
    }

    @Test(
        "a bootstrapping peer reports an empty disk until it enters its first term"
    )
    func bootstrappingIsEmpty() {
        var peer = Scenario.recovering()
        for other in peer.node.others { peer.receive(.probeReply(0, isEmpty: true), from: other) }
        let asked = peer.receive(.probe(0), from: 2)
        #expect(
            asked.messages == peer.reply(.probeReply(0, isEmpty: true, isLeaderless: true), to: 2))
        let vote = peer.receive(.vote(1, for: 2), from: 2)
        #expect(vote.saved?.state?.votingRights == .unlimited)
        #expect(vote.saved?.state?.term == 1)
    }

    @Test("bootstrapping peers campaign in id order without waiting for a timeout")
    func bootstrappingOrder() {
        for (id, rank) in [(NodeID(0), 0), (1, 1), (2, 2)] {
            var peer = Scenario.recovering(id)
            for other in peer.node.others {
                peer.receive(.probeReply(0, isEmpty: true), from: other)
            }
            let earliest = Duration.microseconds(10_000 * rank + 1_250)
            #expect(earliest...earliest + .microseconds(1_250) ~= peer.timeUntilDeadline)
            let outcome = peer.waitForDeadline()
            #expect(outcome.observations == [.preVoteStarted(1, .firstStart)])
        }
    }

    @Test(
        "a peer with a wiped disk regains its voting rights only after all other peers have replied"
    )
    func wiped() {
        var peer = Scenario.recovering(peers: [0, 1, 2, 3, 4])
        peer.receive(.probeReply(0, isEmpty: true), from: 1)
        peer.receive(.probeReply(7, log: .at(3, term: 4)), from: 2)
        #expect(peer.receive(.probeReply(6, log: .at(2, term: 6)), from: 3).observations == [])
        let outcome = peer.receive(.probeReply(7, log: .zero), from: 4)
        let votingRights = VotingRights(floor: 7, log: .at(2, term: 6))
        #expect(outcome.observations == [.votingRightsRecovered(above: 7)])
        #expect(
            outcome.saved
                == DurableChange(
                    state: DurableState(term: 7, vote: nil, votingRights: votingRights), log: nil))
    }

    @Test(
        "a peer with a wiped disk refuses any vote that could contradict what it promised before the wipe"
    )
    func votesAboveFloor() {
        let state = DurableState(
            term: 7, vote: nil, votingRights: VotingRights(floor: 7, log: .at(2, term: 6)))
        for (term, log, refusal) in [
            (Term(7), LogPosition.at(9, term: 6), VoteRefusal.noVotingRights),
            (8, .at(1, term: 6), .logBehind(.at(2, term: 6))), (8, .at(2, term: 6), nil),
        ] {
            var peer = Scenario(restoring: state)
            peer.now = peer.now + .milliseconds(300)
            let outcome = peer.receive(.vote(term, for: 1, log: log), from: 1)
            #expect(outcome.messages == peer.reply(.voted(refusal == nil, term), to: 1))
            let expected = refusal.map { Observation.voteRefused(1, term, $0) }
            #expect(outcome.observations.last == expected ?? .voteGranted(1, term))
        }
    }

    @Test(
        "a peer with a wiped disk does not campaign until its log has caught up"
    )
    func campaignsOnlyWhenCaughtUp() {
        let votingRights = VotingRights(floor: 7, log: .at(1, term: 6))
        let state = DurableState(term: 7, vote: nil, votingRights: votingRights)
        var behind = Scenario(restoring: state)
        for _ in 0..<20 { #expect(behind.waitForDeadline() == .nothing) }
        var caughtUp = Scenario(restoring: state, log: Log(terms: [6]))
        #expect(caughtUp.waitForDeadline().observations == [.preVoteStarted(8, .timeout)])
    }

    @Test("a peer with an empty disk ignores replies to probes that were sent before it started")
    func oldAnswers() {
        var peer = Scenario.recovering()
        for other in peer.node.others {
            let asked = Scenario.start - .microseconds(1)
            let answer = Message.probeReply(0, isEmpty: true)
            #expect(peer.receive(answer, from: other, asked: asked) == .nothing)
        }
    }

    @Test(
        "a peer that has heard from a leader does not bootstrap a cluster, even if another peer has an empty disk"
    )
    func noBootstrap() {
        var peer = Scenario.recovering()
        peer.receive(.append(3, by: 1), from: 1)
        #expect(peer.receive(.probeReply(0, isEmpty: true), from: 2) == .nothing)
        let outcome = peer.receive(.probeReply(3, isLeader: true), from: 1)
        #expect(outcome.observations == [.votingRightsRecovered(above: 3)])
    }

    @Test(
        "two new peers that are too far apart for timely replies do not flood each other with probes"
    )
    func farApart() {
        var cluster = Cluster(3, restoring: .empty, delay: .milliseconds(400))
        cluster.unplug(2)
        cluster.run(for: .seconds(20))
        let requests = cluster.requests
        cluster.run(for: .seconds(10))
        #expect(cluster.requests - requests <= 200)
    }
}
