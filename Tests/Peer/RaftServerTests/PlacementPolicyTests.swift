import Raft
import RaftWire
import Testing

@testable import RaftServer

/// A policy and its facts, in a cluster that prefers peer 1 to the spares 2 and 3.
private struct Story {
    var policy = PlacementPolicy()
    var facts: PlacementFacts

    static var onPreferredPeer: Story {
        Story(facts: PlacementFacts(id: NodeID(1), now: .zero, awaitsFailback: true))
    }

    static var onSpare: Story {
        Story(facts: PlacementFacts(id: NodeID(2), now: .zero, leader: NodeID(2)))
    }

    mutating func play(_ events: PlacementEvent...) {
        for event in events { policy.handle(event, facts) }
    }

    mutating func wait(_ seconds: Int) { facts.now = time(in: seconds) }

    func time(in seconds: Int) -> Instant { facts.now + .seconds(seconds) }

    mutating func hear(_ runs: RecentRuns, in source: PlacementEvent.Source) {
        facts.recentRuns = runs
        play(.recentRunsHeard(in: source))
    }

    mutating func takeOver(from runs: RecentRuns = .working(on: 2)) {
        hear(runs, in: .handOver(leader: NodeID(2), facts.term))
        facts.term = facts.term.next
    }

    mutating func failAndHandOver() {
        play(.run(.failed), .run(.handsOverAfterFailure(in: facts.term)))
        facts.term = facts.term.next
    }

    /// Fails `count` times, each after a failback, and returns how long the service stays away.
    @discardableResult
    mutating func fail(_ count: Int, after runs: RecentRuns = .working(on: 2)) -> [Int] {
        (0..<count).map { _ in
            wait(announcedSeconds ?? 0)
            takeOver(from: runs)
            failAndHandOver()
            return announcedSeconds ?? 30
        }
    }

    mutating func work(for seconds: Int) {
        play(.run(.worked(until: facts.now)))
        wait(seconds)
        play(.run(.worked(until: facts.now)))
    }

    var ownBlockers: [FailbackBlocker] { policy.ownWaits(facts).map(\.blocker) }

    var waitsOnLeader: [FailbackWait] { policy.waits(beforeFailbackTo: NodeID(1), facts) }
    var blockersOnLeader: [FailbackBlocker] { waitsOnLeader.map(\.blocker) }

    private var emptyReport: StateReport {
        StateReport(
            id: facts.id, role: .follower, term: facts.term, leader: facts.leader, votedFor: nil,
            commitIndex: .zero, lastLog: .zero)
    }

    var ownReport: StateReport {
        var report = emptyReport
        policy.addOwnFailback(to: &report, facts)
        return report
    }

    var announcedSeconds: Int? { ownReport.failback.map { Int($0.wait.milliseconds / 1_000) } }

    /// Returns the leader's report about these followers, of which `nil` seconds mean `heldBack`.
    func report(steadyIn followers: (peer: UInt64, seconds: Int?)...) -> StateReport {
        let candidates = followers.map { follower in
            var waits: [FailbackWait] = []
            waits.add(.notSteady, for: .seconds(follower.seconds ?? 0))
            waits.add(.heldBack, if: follower.seconds == nil)
            return (id: NodeID(follower.peer), waits: waits)
        }
        var report = emptyReport
        policy.addFailbacks(among: candidates, to: &report, facts)
        return report
    }

    /// Lets this spare fail back to peer 1, on which the service fails, and lead again.
    mutating func watchFailedFailback() {
        facts.recentRuns = .working(on: 2)
        facts.term = facts.term.next.next
        play(.failbackPlanned(to: NodeID(1)), .preferredPeerLeads(NodeID(1), in: facts.term))
        hear(.failed(on: 1), in: .handOver(leader: NodeID(1), facts.term))
        facts.electionTime = facts.now
    }
}

extension RecentRuns {
    fileprivate static func working(on peer: UInt64) -> RecentRuns {
        RecentRuns(lastWorkingPeer: NodeID(peer))
    }

    fileprivate static func failed(on peers: UInt64...) -> RecentRuns {
        RecentRuns(failedPeers: peers.map { NodeID($0) })
    }
}

@Suite("What keeps the service away, as the preferred peer 1 sees it")
struct PreferredPeerPlacementTests {
    @Test("the wait reaches four hours only if the failbacks interrupt a working spare")
    func waits() {
        var story = Story.onPreferredPeer
        #expect(story.fail(9) == [40, 50, 70, 900, 3_600, 14_400, 14_400, 14_400, 14_400])
        story = .onPreferredPeer
        #expect(
            story.fail(9, after: .failed(on: 2)) == [40, 50, 70, 110, 190, 350, 670, 1_030, 1_030])
    }

    @Test(
        "a spare counts as working once no other spare has failed for a minute",
        arguments: [(1, 30, 900), (3, 30, 110), (3, 60, 900)] as [(UInt64, Int, Int)])
    func workingSpare(failedPeer: UInt64, secondsAgo: Int, wait: Int) {
        var story = Story.onPreferredPeer
        story.fail(3)
        story.wait(70)
        story.hear(.failed(on: failedPeer), in: .probe)
        story.wait(secondsAgo)
        #expect(story.fail(1) == [wait])
    }

    @Test("a transfer before the end of the delay earns no long wait")
    func transfer() {
        var story = Story.onPreferredPeer
        story.fail(3)
        story.takeOver()
        story.failAndHandOver()
        #expect(story.announcedSeconds == 110)
    }

    @Test(
        "a long wait is suspended while the service fails on the leader, and resumes once it works")
    func failingSpare() {
        var story = Story.onPreferredPeer
        story.fail(5)
        story.facts.leader = NodeID(2)
        story.facts.recentRuns = .failed(on: 1, 2)
        #expect(story.ownBlockers == [.ownFailures] && story.announcedSeconds == 190)
        story.facts.recentRuns = .working(on: 2)
        #expect(story.announcedSeconds == 3_600)
    }

    @Test("a healthy minute erases the failures and forgives the next one, unless it has a break")
    func healthyMinute() {
        var story = Story.onPreferredPeer
        story.fail(2)
        story.work(for: 59)
        story.play(.run(.stopped))
        story.work(for: 59)
        #expect(story.fail(1) == [70])
        story.work(for: 60)
        #expect(story.fail(2) == [30, 40])
    }

    @Test("the repair of the guard erases the failures, and forgives nothing")
    func guardRepair() {
        var story = Story.onPreferredPeer
        story.fail(3)
        story.play(.run(.guardRepaired))
        #expect(story.ownBlockers.isEmpty)
        #expect(story.fail(1) == [40])
    }

    @Test("from the second term with bad links on, each one doubles the delay, if there is work")
    func badLinks() {
        var story = Story.onPreferredPeer
        func announcement(after term: UInt64) -> Int? {
            story.wait(100)
            story.play(.badLinks(in: Term(term)), .badLinks(in: Term(term)))
            return story.announcedSeconds
        }
        #expect([1, 2, 3].map(announcement) == [nil, 40, 50])
        story.work(for: 60)
        #expect([4, 5].map(announcement) == [nil, 40])
        story.facts.hasWork = false
        #expect(announcement(after: 6) == nil)
    }

    @Test("with poor links, an old failure does not keep a failing service away")
    func poorLinks() {
        var story = Story.onPreferredPeer
        story.fail(1)
        story.facts.hasPoorLinks = true
        #expect(story.ownBlockers == [.poorLinks])
        #expect(!story.policy.mustNotPreempt(story.facts))
        #expect(story.announcedSeconds == nil)
    }

    @Test("a fault of the machine is reported instead of a time, unless its end is known")
    func machine() {
        func check(
            _ blocker: FailbackBlocker, isReported: Bool = true, announces seconds: Int?,
            _ fault: (inout PlacementFacts) -> Void
        ) {
            var story = Story.onPreferredPeer
            fault(&story.facts)
            #expect(story.ownBlockers == [blocker])
            #expect(story.policy.mustNotPreempt(story.facts) == isReported, "\(blocker)")
            story.failAndHandOver()
            #expect(story.announcedSeconds == seconds, "\(blocker)")
            let reported = story.ownReport.blockedFailbacks.map(\.blocker)
            #expect(reported == (seconds == nil ? [blocker] : []))
        }
        let end = Instant.zero + .seconds(600)
        check(.missingStoreSocket, announces: 630) {
            $0.machine.endOfSocketResignation = end
        }
        check(.missingProgram, announces: nil) { $0.machine.isProgramMissing = true }
        check(.systemdSilent, announces: nil) { $0.machine.isSystemdSilent = true }
        check(.booting, announces: nil) { $0.machine.isBooting = true }
        check(.fullDisk, announces: nil) { $0.isDiskFull = true }
        check(.notReady, isReported: false, announces: nil) { $0.fitness.readiness = .warming }
    }
}

@Suite("What keeps the service away from the preferred peer 1, as the leading spare 2 sees it")
struct SparePlacementTests {
    @Test("a pause, a rehearsal and an outdated service hold back both the failback and its time")
    func operatorsWaits() {
        func check(_ blocker: FailbackBlocker, _ cause: (inout Story) -> Void) {
            var story = Story.onSpare
            #expect(story.blockersOnLeader.isEmpty)
            #expect(story.report(steadyIn: (1, 12)).failback?.wait == .seconds(12))
            cause(&story)
            #expect(story.blockersOnLeader == [blocker])
            let report = story.report(steadyIn: (1, 12), (3, nil))
            #expect(report.failback == nil)
            #expect(report.blockedFailbacks.map(\.blocker) == [blocker, blocker])
        }
        check(.paused) { $0.facts.isPaused = true }
        check(.outdatedService) { $0.facts.isServiceOutdated = true }
        check(.rehearsal) { $0.play(.rehearsalRequested) }
    }

    @Test("a rehearsal that is no longer requested ends after 10 s")
    func rehearsal() {
        var story = Story.onSpare
        story.play(.rehearsalRequested)
        story.wait(10)
        #expect(story.blockersOnLeader.isEmpty)
    }

    @Test("the leader keeps the delay only for a peer that exits", arguments: [true, false])
    func forgottenFailures(exits: Bool) {
        var story = Story.onSpare
        story.facts.exitsAfterFailedRun = exits
        story.watchFailedFailback()
        #expect(story.blockersOnLeader == (exits ? [.forgottenFailures] : []))
        #expect(story.waitsOnLeader.longest == .seconds(exits ? 40 : 0))
    }

    @Test("a second choice is announced only if it is due before the first choice is steady")
    func secondChoice() {
        var story = Story.onSpare
        story.facts.exitsAfterFailedRun = true
        story.watchFailedFailback()
        #expect(
            story.report(steadyIn: (1, 30), (3, 5)).failback
                == ExpectedFailback(to: NodeID(3), after: .seconds(5)))
        #expect(
            story.report(steadyIn: (1, 0), (3, 5)).failback
                == ExpectedFailback(to: NodeID(1), after: .seconds(40)))
        let heldBack = story.report(steadyIn: (1, nil), (3, 5))
        #expect(heldBack.failback == ExpectedFailback(to: NodeID(3), after: .seconds(5)))
        #expect(heldBack.blockedFailbacks == [BlockedFailback(to: NodeID(1), by: .heldBack)])
    }

    @Test(
        "the leader's trial lasts a minute, plus the start period after a second departure",
        arguments: [(1, 60), (2, 150)])
    func trial(departures: Int, seconds: Int) {
        var story = Story.onSpare
        story.facts.longestCheckedStart = .seconds(90)
        for _ in 1...departures { story.watchFailedFailback() }
        story.facts.workState = .running
        story.wait(seconds - 1)
        #expect(story.blockersOnLeader == [.unprovenRun])
        var failed = story
        failed.facts.recentRuns = .failed(on: 1, 2)
        #expect(failed.blockersOnLeader.isEmpty)
        story.wait(1)
        #expect(story.blockersOnLeader.isEmpty)
    }

    @Test("a leader looks for a fitter peer at most once a second, and not during a pause")
    func fitterPeer() {
        var story = Story.onSpare
        story.facts.electionTime = .zero
        #expect(story.policy.occasionToHandOver(story.facts) == nil)
        story.facts.fitness = .unableToRunService(.noService)
        story.play(.peerHasService(NodeID(1), true), .peerHasService(NodeID(3), true))
        story.play(.peerHasService(NodeID(1), false), .handOverToFitterPeerPlanned)
        #expect(story.policy.occasionToHandOver(story.facts) == nil)
        story.wait(1)
        #expect(
            story.policy.occasionToHandOver(story.facts)
                == .noService(peersWithService: [NodeID(3)]))
        story.facts.isHeldByPause = true
        #expect(story.policy.occasionToHandOver(story.facts) == nil)
    }
}
