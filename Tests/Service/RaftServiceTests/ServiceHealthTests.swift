import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A peer knows whether the service is proven, and where it has failed")
struct ServiceHealthTests {
    private typealias Timeline = [(seconds: Double, event: ServiceHealthTracker.Event)]

    @Test("a run is proven after 2 s with a passed check, and after 5 s without a check")
    func proof() {
        let up = ServiceHealthTracker.Event.running(isHealthy: true)
        let unchecked = ServiceHealthTracker.Event.running(isHealthy: false)
        let crash = ServiceHealthTracker.Event.failed(.init(.run, in: Term(5)))
        let cases: [(hasCheck: Bool, Timeline, isProven: Bool)] = [
            (true, [(0, up), (1.9, up)], false),
            (true, [(0, unchecked), (2, up)], true),
            (true, [(0, unchecked), (60, unchecked)], false),
            (true, [(0, up), (9, up), (9, .activating), (9, up), (10, up)], false),
            (false, [(0, up), (4.9, up)], false),
            (false, [(0, up), (5, up)], true),
            (false, [(0, .activating), (9, up), (10, up)], false),
            (false, [(0, up), (3, crash), (3, up), (6, up)], false),
            // A periodic worker, and two units that only pretend to be one.
            (false, [(0, up), (1, .activating), (5, .activating), (60, up)], true),
            (false, [(0, up), (0.1, .activating), (9, .activating)], false),
            (false, [(0, up), (3, .activating), (3.1, up), (6, up)], false),
        ]
        for (hasCheck, timeline, isProven) in cases {
            var tracker = ServiceHealthTracker(hasCheck: hasCheck)
            for (seconds, event) in timeline {
                tracker.handle(event, at: .zero + .seconds(seconds))
            }
            #expect(tracker.health.isProven == isProven, "\(timeline)")
        }
    }

    @Test("neither a short run nor a repaired start erases the failure of an earlier run")
    func failureStays() {
        var tracker = ServiceHealthTracker(hasCheck: false)
        let events: [ServiceHealthTracker.Event] = [
            .failed(.init(.run, in: Term(5))), .failed(.init(.start, in: Term(7))), .startRepaired,
            .running(isHealthy: true), .stopped,
        ]
        for event in events { tracker.handle(event, at: .zero) }
        #expect(tracker.health.failure == .init(.run, in: Term(5)))
    }

    @Test("only time in which the service runs erases a failure, and not a slow start or stop")
    func slowStartOrStop() {
        let started = GuardReport.started(Term(5), process: 900)
        let cases: [([GuardReport], keepsFailure: Bool)] = [
            ([started], false), ([], true), ([started, .activating(Term(5))], true),
            ([started, .cleaning(Term(5))], true),
        ]
        for (reports, keepsFailure) in cases {
            var rig = Rig.running()
            rig.take(.commandEnded(1, .itself))
            rig.leadOn(for: .milliseconds(200))
            for report in reports { rig.take(.guardReport(report)) }
            rig.leadOn(for: .seconds(6))
            let failure = rig.state()?.command?.health.failure
            #expect(failure == (keepsFailure ? .init(.run, in: Term(5)) : nil), "\(reports)")
        }
    }

    @Test("an exit with status 0 is a failed run, but a lost lease is not")
    func failedRuns() {
        for (end, count) in [
            (ServiceInput.commandEnded(0, .itself), 1), (.commandEnded(0, .lease), 0),
        ] {
            var rig = Rig.running()
            rig.take(end)
            #expect(rig.state()?.command?.health.failedRuns == UInt64(count))
        }
    }

    /// Returns a peer that has taken over from peer 2, and has started the service.
    private func successor(after runs: RecentRuns) -> Rig {
        var rig = Rig.withService(.resign)
        rig.prepareWork()
        rig.heartbeat(from: 2, term: 4)
        var request = TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)
        request.recentRuns = runs
        rig.hear(.timeoutNow(request), from: 2)
        rig.replyAsPeers()
        rig.leadOn(for: .milliseconds(400))
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    @Test(
        "after an exit, a peer does not look untried even in its first reply",
        arguments: [2, 1] as [UInt64])
    func firstReplyAfterExit(failedPeer: UInt64) {
        var rig = Rig.withService(.exit)
        rig.prepareWork()
        var heartbeat = AppendEntries(
            term: Term(6), leader: NodeID(3), previous: .zero, commit: .zero)
        heartbeat.recentRuns = RecentRuns(failedPeers: [NodeID(failedPeer)])
        rig.hear(.appendEntries(heartbeat), from: 3)
        let reasons = rig.sent.compactMap {
            if case .appendEntriesReply(let reply) = $0.message {
                reply.fitness.reason
            } else {
                nil
            }
        }
        #expect(reasons == (failedPeer == 1 ? [.run] : []))
    }

    @Test(
        "only a restarted single peer with --on-exit exit may have failed, until its run is proven",
        arguments: [(.exit, 1, true), (.exit, 3, false), (.restart, 1, false)]
            as [(ExitPolicy, UInt64, Bool)])
    func forgottenFailures(policy: ExitPolicy, peers: UInt64, mayHaveFailed: Bool) {
        var rig = Rig(
            Rig.settings(peers: (1...peers).map(Rig.peer)),
            command: CommandSettings(name: "./svc", exitPolicy: policy))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.state()?.command?.health.mayHaveFailed == mayHaveFailed)
        rig.leadOn(for: .seconds(6))
        #expect(rig.state()?.command?.health.mayHaveFailed == false)
    }

    @Test("a new leader reports the failures of other machines until its own run is proven")
    func inheritedFailures() {
        var rig = successor(after: RecentRuns(failedPeers: [NodeID(3), NodeID(2)]))
        #expect(rig.state()?.command?.health.isFailingRepeatedly == true)
        rig.leadOn(for: .seconds(6))
        #expect(rig.state()?.command?.health.recentlyFailedPeers == [])
        #expect(rig.server.peer.recentRunsToSend == nil)
    }

    @Test(
        "after a failure, the service returns to where it last worked",
        arguments: [2, 3] as [UInt64])
    func fallback(lastWorking: UInt64) {
        var rig = successor(after: RecentRuns(lastWorkingPeer: NodeID(lastWorking)))
        rig.take(.commandEnded(1, .itself))
        let requests = rig.sent.filter { $0.to == lastWorking }.compactMap {
            if case .timeoutNow(let request) = $0.message { request.recentRuns } else { nil }
        }
        #expect(
            requests == [RecentRuns(lastWorkingPeer: NodeID(lastWorking), failedPeers: [NodeID(1)])]
        )
    }

    @Test(
        "a follower whose start has failed gets another turn, unless its program is still missing",
        arguments: [ServiceHealth.Blocker.start, .program])
    func repairedFollower(blocker: ServiceHealth.Blocker) {
        var health = ServiceHealth()
        health.failure = .init(.start, in: Term(3))
        health.blocker = blocker
        var rig = Rig.withService(.restart)
        rig.fitness = [2: health.fitness(), 3: health.fitness()]
        rig.lead()
        var hasHandedOver = false
        rig.run(for: .seconds(11)) { rig in
            rig.replyAsPeers()
            if rig.server.runNumber != nil {
                rig.take(.guardReport(.cannotStart(Term(5), errno: 8)))
            }
            if case .underWay = rig.server.node.transferRefusal(to: nil, at: rig.now) {
                hasHandedOver = true
            }
        }
        #expect(hasHandedOver == (blocker == .start))
    }
}
