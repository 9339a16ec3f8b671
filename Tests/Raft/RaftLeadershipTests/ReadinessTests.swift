import Raft
import Testing

@testable import RaftTestKit

/// A peer's readiness says how soon the service would be available on it.
///
/// A *ready* peer can take over at once, a *cold* peer would have to start the service first, and
/// on a *warming* peer the service is not ready to take over yet.
@Suite("The readiness of each peer's service steers elections and hand-overs")
struct ReadinessTests {
    private func answer(_ leader: inout Scenario, _ readiness: [Fitness.ServiceReadiness]) {
        for (peer, readiness) in zip(leader.node.others, readiness) {
            var reply = AppendEntries.Reply(
                term: leader.node.durable.term, isSuccess: true, match: .zero)
            reply.fitness.readiness = readiness
            leader.receive(.appendEntriesReply(reply), from: peer)
        }
    }

    private func lead(
        _ leader: inout Scenario, rounds: Int, _ readiness: [Fitness.ServiceReadiness]
    ) {
        for _ in 0..<rounds {
            leader.wait(.milliseconds(100))
            answer(&leader, readiness)
        }
    }

    private func preVote(of candidate: NodeID, isReady: Bool) -> Message {
        var request = RequestVote(term: 6, candidate: candidate, lastLog: .zero, isPreVote: true)
        request.fitness = Fitness(isReady ? .ready : .cold)
        return .requestVote(request)
    }

    /// Returns a follower of peer 2 that has just learned that peer 2 no longer leads.
    private func leaderlessFollower(_ id: NodeID, _ readiness: Fitness.ServiceReadiness) -> Scenario
    {
        var peer = Scenario.following(2, id, timing: Timing())
        peer.setReadiness(readiness)
        peer.receive(.probeReply(5), from: 2)
        return peer
    }

    @Test(
        "when a leader ranks successors, the readiness of their service counts for more than priority"
    )
    func order() {
        var leader = Scenario.leading(peers: [0, 1, 2, 3], priorities: [1: 3, 2: 2])
        answer(&leader, [.warming, .cold, .ready])
        #expect(leader.node.successors(at: leader.now) == [3, 2, 1])
    }

    @Test("successors whose service has failed rank last, with the oldest failure first")
    func failingOrder() {
        var leader = Scenario.leading(peers: [0, 1, 2, 3, 4], priorities: [1: 4, 2: 3, 3: 2])
        let all: [Fitness] = [
            .unableToRunService(.check, since: 1), Fitness(failure: .init(.run, in: 4)),
            Fitness(failure: .init(.run, in: 3)), Fitness(.warming),
        ]
        for (peer, fitness) in zip(leader.node.others, all) {
            var reply = AppendEntries.Reply(term: 5, isSuccess: true, match: .zero)
            reply.fitness = fitness
            leader.receive(.appendEntriesReply(reply), from: peer)
        }
        #expect(leader.node.successors(at: leader.now) == [4, 3, 2, 1])
    }

    @Test(
        "a healthy peer answers a pre-vote request with its own if the requester's service has failed"
    )
    func coldGoesFirst() {
        var failing = leaderlessFollower(0, .cold)
        var cold = leaderlessFollower(1, .cold)
        failing.setFailure(.init(.start))
        let request = failing.waitForDeadline().messages(to: 1)[0]
        #expect(cold.receive(request, from: 0).messages(to: 0) == [preVote(of: 1, isReady: false)])
    }

    private func readySuccessor(of leader: Scenario) -> NodeID? {
        leader.node.rankSuccessors(at: leader.now).choose(for: .warmingUp(acceptsCold: false))
    }

    @Test(
        "a leader whose service is still warming up hands over to a follower whose service is ready"
    )
    func warmingLeader() {
        var leader = Scenario.leading()
        answer(&leader, [.cold, .ready])
        #expect(readySuccessor(of: leader) == nil)
        leader.setReadiness(.warming)
        #expect(readySuccessor(of: leader) == 2)
        lead(&leader, rounds: 1, [.cold, .warming])
        #expect(readySuccessor(of: leader) == nil)
    }

    @Test(
        "a new leader whose service is still warming up waits a second before it hands over again"
    )
    func minimumInterval() {
        var peer = Scenario.following(1)
        peer.setReadiness(.warming)
        peer.receive(.timeoutNow(5, from: 1), from: 1)
        peer.receive(.voted(true, 6), from: 2)
        lead(&peer, rounds: 9, [.ready, .ready])
        #expect(readySuccessor(of: peer) == nil)
        lead(&peer, rounds: 1, [.ready, .ready])
        #expect(readySuccessor(of: peer) == 1)
    }

    @Test(
        "a higher-priority follower preempts the leader only after its service has been ready for 30 s"
    )
    func preemption() {
        var leader = Scenario.leading(priorities: [1: 3])
        lead(&leader, rounds: 310, [.warming, .ready])
        lead(&leader, rounds: 299, [.ready, .ready])
        #expect(leader.node.preferredSuccession(at: leader.now, isPreempting: true) == nil)
        lead(&leader, rounds: 2, [.ready, .ready])
        #expect(leader.node.preferredSuccession(at: leader.now, isPreempting: true)?.successor == 1)
    }

    @Test("a peer whose service is warming up still campaigns, but later than other peers")
    func warmingComesLast() {
        var first = leaderlessFollower(0, .warming)
        #expect(first.timeUntilDeadline > leaderlessFollower(1, .cold).timeUntilDeadline)
        #expect(first.waitForDeadline().messages(to: 1).map(\.brief) == ["preVote6"])
    }

    @Test(
        "a peer whose service is ready campaigns ahead of a peer whose service is not"
    )
    func readyGoesFirst() {
        var peer = leaderlessFollower(1, .ready)
        let request = preVote(of: 0, isReady: false)
        #expect(peer.receive(request, from: 0).messages(to: 0) == [preVote(of: 1, isReady: true)])
        #expect(peer.receive(request, from: 0).messages(to: 0) == [.preVoted(true, 5)])
    }

    @Test(
        "if two pre-vote requests cross, the peer whose service is not ready yields to the ready peer"
    )
    func yielding() {
        for isReady in [true, false] {
            var peer = leaderlessFollower(0, .cold)
            peer.waitForDeadline()
            peer.receive(preVote(of: 1, isReady: isReady), from: 1)
            peer.receive(.preVoted(true, 5), from: 1)
            #expect(peer.node.state == (isReady ? .follower : .candidate))
        }
    }

    @Test(
        "after a split vote, service readiness no longer affects which peer campaigns first"
    )
    func splitVote() {
        var peer = leaderlessFollower(1, .ready)
        peer.waitForDeadline()
        peer.receive(.preVoted(true, 5), from: 0)
        peer.receive(.voted(false, 6), from: 0)
        var request = RequestVote(term: 7, candidate: 1, lastLog: .zero, isPreVote: true)
        #expect(peer.waitForDeadline().messages(to: 0) == [.requestVote(request)])
        request = RequestVote(term: 7, candidate: 0, lastLog: .zero, isPreVote: true)
        peer.receive(.requestVote(request), from: 0)
        peer.receive(.preVoted(true, 6), from: 0)
        #expect(peer.node.state == .follower)
        #expect(peer.node.durable.term == 6)
    }

    @Test(
        "a new leader stops waiting for the old lease when its crashed predecessor's lease release arrives",
        arguments: [(Term(4), true, 0), (Term(3), true, 303), (Term(4), false, 303)])
    func lateLeaseRelease(term: Term, isLeaderDead: Bool, wait: Int) {
        var leader = Scenario.leading()
        let request = TimeoutNow(term: term, leader: 1, lease: .zero, isLeaderDead: isLeaderDead)
        leader.receive(.timeoutNow(request), from: 1)
        #expect(leader.node.leaseFreeFrom == leader.now + .milliseconds(wait))
    }

    @Test(
        "a crashed leader's lease release shortens its successor's wait even if it arrives during the election",
        arguments: [0, 100])
    func leaseReleaseDuringElection(remaining: Int) {
        var peer = Scenario.following(1)
        for lease in [nil, Duration.milliseconds(remaining), nil] {
            let request = TimeoutNow(term: 5, leader: 1, lease: lease, isLeaderDead: true)
            peer.receive(.timeoutNow(request), from: 1)
        }
        peer.receive(.voted(true, 6), from: 2)
        #expect(peer.node.leaseFreeFrom == peer.now + .milliseconds(remaining * 102 / 100))
    }

    @Test(
        "a higher-priority follower whose service is not started does not preempt a leader whose service is ready"
    )
    func coldPreemption() {
        var leader = Scenario.leading(priorities: [1: 3])
        leader.setReadiness(.ready)
        lead(&leader, rounds: 310, [.cold, .ready])
        #expect(leader.node.preferredSuccession(at: leader.now, isPreempting: true) == nil)
    }

    @Test(
        "a follower trusts a leader's commit index only once the leader has committed an entry or has an empty log"
    )
    func caughtUp() {
        func isCurrent(_ terms: [Term], commit: LogIndex) -> Bool {
            var peer = Scenario.waiting()
            let entries = zip(terms, UInt64(1)...).map {
                LogEntry(term: $0, index: LogIndex($1), command: [])
            }
            let request = AppendEntries(
                term: 5, leader: 1, previous: .zero, entries: entries, commit: commit)
            peer.receive(.appendEntries(request), from: 1)
            return peer.node.hasAllCommittedEntries(asOf: request)
        }
        #expect(isCurrent([], commit: 0))
        #expect(isCurrent([4, 5], commit: 2))
        #expect(!isCurrent([4, 5], commit: 0))
        #expect(!isCurrent([4, 5], commit: 1))
        #expect(!isCurrent([4, 5], commit: 3))
    }
}
