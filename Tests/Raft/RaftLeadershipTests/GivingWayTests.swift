import Raft
import Testing

@testable import RaftTestKit

/// The timing of `raftctl init`, with a service.
private let serviceTiming: Timing = {
    var timing = Timing(shortestTimeout: .seconds(3))
    timing.leaseNotice = .milliseconds(500)
    return timing
}()

extension Scenario {
    /// Lets time pass, during which the given peers answer all heartbeats and probes at once.
    fileprivate mutating func run(
        for duration: Duration, answeredBy peers: [NodeID] = [], links: LinkRating? = .unknown
    ) {
        let end = now + duration
        while node.deadline <= end {
            for request in waitForDeadline().messages where peers.contains(request.to) {
                var reply = AppendEntries.Reply(term: 5, isSuccess: true, match: .zero)
                reply.links = links
                switch request.message {
                case .appendEntries: receive(.appendEntriesReply(reply), from: request.to)
                case .probe: receive(.probeReply(5, isLeader: request.to == 1), from: request.to)
                default: break
                }
            }
        }
        now = end
    }

    /// Lets the lease run out, and then reports that the interrupted work is in the given state.
    fileprivate mutating func interrupt(work: LeaderWorkStatus = .ended) {
        run(for: .milliseconds(2_500))
        report(.work(work))
        interruptWork(in: 5)
    }

    /// Interrupts the work, and lets the probes at the end of the lease go unanswered.
    fileprivate mutating func loseLease(work: LeaderWorkStatus = .ended) {
        interrupt(work: work)
        let end = now + .milliseconds(700)
        while node.isLeader, now < end { waitForDeadline() }
    }
}

@Suite("A leader whose lease is not renewed in time gives way")
struct GivingWayTests {
    private func leader(
        _ peers: [NodeID] = [0, 1, 2], priorities: [NodeID: Int] = [:],
        links: LinkRating? = .unknown, timing: Timing = serviceTiming
    ) -> Scenario {
        var leader = Scenario.leading(peers: peers, priorities: priorities, timing: timing)
        leader.report(.work(.running))
        leader.run(for: .seconds(4), answeredBy: peers, links: links)
        return leader
    }

    @Test(
        "the lease is released only if the work has ended, and not before promises to clients end")
    func releasedLease() {
        for work in [LeaderWorkStatus.running, .ended, .abandoned] {
            var node = leader()
            let promised = node.now + .seconds(4)
            node.report(.leaseUsage(.until(promised)))
            node.loseLease(work: work)
            let release = LeaseRelease(leader: 0, lease: work == .ended ? promised - node.now : nil)
            #expect(node.node.currentRelease == (work == .running ? nil : release))
            #expect(node.node.isLeader == (work == .running))
        }
    }

    @Test(
        "a leader waits for the end of a stall, unless its work was interrupted in the last minute",
        arguments: [50, 70])
    func stall(secondsBetween: Int) {
        var node = leader()
        node.interrupt()
        node.run(for: .milliseconds(200))
        node.run(for: .seconds(secondsBetween), answeredBy: [1, 2])
        #expect(node.node.lease(at: node.now) != nil)
        node.interrupt()
        #expect(node.node.isLeader == (secondsBetween > 60))
    }

    @Test("a leader gives way at the first interruption if its renewals were delayed before")
    func warned() {
        var node = leader()
        node.run(for: .seconds(1))
        node.run(for: .seconds(1), answeredBy: [1, 2])
        node.interrupt()
        #expect(!node.node.isLeader)
    }

    @Test("a leader stays if a stall ends while its work is stopping")
    func stallEndsDuringStop() {
        var node = leader()
        node.run(for: .milliseconds(2_600))
        node.run(for: .milliseconds(300), answeredBy: [1, 2])
        node.report(.work(.ended))
        node.interruptWork(in: 5)
        node.run(for: .seconds(1), answeredBy: [1, 2])
        #expect(node.node.lease(at: node.now) != nil)
    }

    @Test("a follower says whether it could save a vote")
    func reportsAbstention() {
        for isHung in [false, true] {
            var node = Scenario.following(1, timing: serviceTiming)
            node.report(.work(.ended))
            node.report(.disk(isHung: isHung))
            node.receive(.append(5, by: 1), from: 1)
            #expect(node.reportedCanVote == !isHung)
        }
    }

    @Test(
        "a follower on which the service has failed lets a silent leader contradict its pre-vote",
        arguments: [false, true])
    func endOfStall(doesLeaderAnswer: Bool) {
        var node = Scenario.following(1, timing: serviceTiming)
        node.report(.fitness(Fitness(failure: .init(.run, in: 4))))
        node.run(for: .milliseconds(2_900))
        node.waitForDeadline()
        var grant = RequestVote.Reply(term: 5, isGranted: true, isPreVote: true)
        node.receive(.requestVoteReply(grant), from: 2)
        grant = RequestVote.Reply(term: 5, isGranted: false, isPreVote: true, isLeader: true)
        if doesLeaderAnswer { node.receive(.requestVoteReply(grant), from: 1) }
        node.run(for: .milliseconds(20))
        #expect(node.node.durable.term == (doesLeaderAnswer ? 5 : 6))
    }

    @Test("a leader that cannot be replaced keeps leading, and renews its lease afterwards")
    func irreplaceable() {
        var withDeadFollower = leader()
        withDeadFollower.step(.connectionRefused(by: 2))
        var withSilentFollower = leader()
        withSilentFollower.run(for: .seconds(6), answeredBy: [1])
        var unableToVote = leader()
        unableToVote.run(for: .seconds(6), answeredBy: [1], links: .good)
        unableToVote.reconfigure(.storage(.unwritable))
        var withAbstainingFollower = leader()
        var abstention = AppendEntries.Reply(term: 5, isSuccess: true, match: .zero)
        abstention.links = .unknown
        abstention.canVote = false
        withAbstainingFollower.receive(.appendEntriesReply(abstention), from: 1)
        let leaders = [
            "two peers": leader([0, 1]), "only witnesses": leader(priorities: [1: 0, 2: 0]),
            "poor links": leader(links: .poor),
            "dead follower": withDeadFollower, "unable to vote": unableToVote,
            "silent follower": withSilentFollower, "abstaining follower": withAbstainingFollower,
        ]
        for (name, var node) in leaders {
            // The second interruption would make a leader give way at once.
            node.report(.work(.ended))
            node.interruptWork(in: 5)
            node.interrupt()
            node.run(for: .milliseconds(200), answeredBy: [1])
            #expect(node.node.lease(at: node.now) != nil, "\(name)")
        }
    }

    @Test("without a service, a leader survives two lost rounds, but not the loss of its majority")
    func withoutService() {
        var node = leader([0, 1, 2, 3, 4], timing: Timing())
        node.report(.work(.ended))
        node.run(for: .milliseconds(204))
        node.run(for: .seconds(1), answeredBy: [1, 2, 3, 4])
        #expect(node.node.isLeader)
        node.run(for: .milliseconds(400), answeredBy: [1])
        #expect(node.node.currentRelease == LeaseRelease(leader: 0, lease: .zero))
    }

    @Test("a former leader campaigns again soon after a majority has learned of its release")
    func lastResort() {
        var node = leader()
        node.loseLease()
        let start = node.now
        node.receive(.probeReply(5), from: 1)
        node.campaignAgain()
        #expect(Duration.milliseconds(200) ... .milliseconds(300) ~= node.now - start)
    }

    @Test("a leader hands over to a preferred follower only if that follower reaches a majority")
    func preemption() {
        for links in LinkRating.allCases {
            var node = leader(priorities: [1: 9])
            node.run(for: .seconds(31), answeredBy: [1, 2], links: links)
            let succession = node.node.preferredSuccession(at: node.now, isPreempting: true)
            #expect(succession?.successor == (links == .good ? 1 : nil))
        }
    }
}

@Suite("A follower acts on the release of a lease, and checks its links on request")
struct LeaseReleaseTests {
    private func release(of term: Term) -> Message {
        var probe = Probe(term: term)
        probe.release = LeaseRelease(leader: 1, lease: .zero)
        return .probe(probe)
    }

    @Test("a follower passes a release on, and votes without a wait even after a late heartbeat")
    func votes() {
        var node = Scenario.following(1, timing: serviceTiming)
        #expect(node.receive(release(of: 5), from: 1).messages(to: 2) == [release(of: 5)])
        #expect(node.receive(.append(5, by: 1), from: 1) == .nothing)
        #expect(node.receive(.vote(6, for: 2), from: 2).messages(to: 2) == [.voted(true, 6)])
        #expect(node.reportedLease == .zero)
        #expect(node.wait(.milliseconds(102)).messages(to: 2) == [.probe(6)])
    }

    @Test("the release of an earlier term does not end the loyalty to the current leader")
    func earlierTerm() {
        var node = Scenario.following(1, timing: serviceTiming)
        node.receive(release(of: 4), from: 2)
        #expect(node.receive(.vote(6, for: 2), from: 2).messages(to: 2) == [.voted(false, 5)])
    }

    @Test("a release does not shorten the wait that follows a restart")
    func restart() {
        var node = Scenario(timing: serviceTiming)
        node.receive(release(of: 5), from: 2)
        node.receive(.vote(6, for: 2), from: 2)
        #expect(node.reportedLease == .seconds(3))
    }

    @Test("poor links recover although they lose every other round, but do not count as good")
    func lossyLinks() {
        var node = Scenario.following(1, timing: serviceTiming)
        node.report(.work(.ended))
        var request = Probe(term: 5)
        request.requestsLinkCheck = true
        node.receive(.probe(request), from: 1)
        node.run(for: .milliseconds(1_500))
        #expect(node.node.hasPoorLinks)
        for _ in 0..<10 {
            node.receive(.probe(request), from: 1)
            node.run(for: .milliseconds(204))
            node.run(for: .milliseconds(204), answeredBy: [1])
        }
        node.receive(.append(5, by: 1), from: 1)
        #expect(node.reportedLinks == .unknown)
    }

    @Test("links are poor if no majority answers, and good again after 2 s without a flaw")
    func linkCheck() {
        var node = Scenario.following(1, peers: [0, 1, 2, 3, 4], timing: serviceTiming)
        node.report(.work(.ended))
        var request = Probe(term: 5)
        request.requestsLinkCheck = true
        let steps: [(milliseconds: Int, peers: [NodeID], expected: LinkRating)] = [
            (200, [1, 2], .good), (600, [1], .unknown), (1_000, [1], .poor),
            (1_900, [1, 2], .poor), (400, [1, 2], .good),
        ]
        for step in steps {
            node.receive(.probe(request), from: 1)
            node.run(for: .milliseconds(step.milliseconds), answeredBy: step.peers)
            node.receive(.append(5, by: 1), from: 1)
            #expect(node.reportedLinks == step.expected)
        }
    }
}
