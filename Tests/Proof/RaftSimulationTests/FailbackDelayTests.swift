import Raft
import RaftGuard
import RaftServer
import RaftService
import RaftWire
import Testing

@testable import RaftSimulation

@Suite("The delay of the failback to a preferred machine on which the service keeps failing")
struct FailbackDelayTests {
    enum Failure: Sendable { case crash, failedCheck, missingProgram }

    /// The seconds for which the service stays away, rounded to a multiple of ten.
    ///
    /// The first four failures come 10 s after the service has arrived. The fifth comes after a
    /// healthy minute, and the sixth after 10 s again.
    static let usualDelays = [40, 50, 70, 900, 30, 40]

    static let table: [(ServiceSetup, Failure, [Int])] = [
        (.address, .failedCheck, usualDelays),
        (.addressCheckedOnLeader, .failedCheck, usualDelays),
        (.unit, .crash, usualDelays),
        (.unit, .failedCheck, usualDelays),
        (.unit, .missingProgram, usualDelays),
        (.command, .crash, usualDelays),
        (.command, .failedCheck, usualDelays),
        (.command, .missingProgram, usualDelays),
        (.standby, .crash, usualDelays),
        (.standby, .failedCheck, usualDelays),
        // The other peers count only the failures that follow a failback.
        (.commandWithOnExitExit, .crash, [30, 40, 50, 70, 30, 40]),
        (.commandWithOnExitExit, .failedCheck, [30, 40, 50, 70, 30, 40]),
    ]

    @Test("each setup and kind of failure has the delays of the table", .long, arguments: table)
    func delays(setup: ServiceSetup, failure: Failure, expected: [Int]) {
        var run = cluster(setup)
        var delays: [Int] = []
        for workingSeconds in [10, 10, 10, 10, 70, 10] {
            run.cluster.run(for: .seconds(workingSeconds))
            guard let delay = run.measureFailback(to: 0, after: failure.defect) else { break }
            delays.append(Int((delay / .seconds(10)).rounded()) * 10)
        }
        #expect(run.cluster.violations == [])
        #expect(delays == expected)
    }

    @Test(
        "a start period of 90 s is no healthy minute, and only the first failback cuts it short",
        arguments: [ServiceSetup.unit, .command, .commandWithOnExitExit])
    func longStartPeriod(setup: ServiceSetup) {
        var run = cluster(setup, check: HealthCheckPlan(startupGrace: .seconds(90)))
        run.verifyFailbackDelays()
        #expect(run.cluster.violations == [])
    }

    @Test(
        "the peers say in every second when the service will return",
        arguments: [ServiceSetup.address, .unit, .commandWithOnExitExit])
    func predictions(setup: ServiceSetup) {
        var run = cluster(setup)
        for _ in 1...2 {
            run.cluster.setDefect((setup == .address ? Failure.failedCheck : .crash).defect, at: 0)
            run.cluster.run(within: 60_000_000) { $0.leader.map { $0 != 0 } ?? false }
            run.cluster.setDefect(nil, at: 0)
            run.cluster.run(for: .seconds(6))
            var predictions: [TrueTime] = []
            var silentSeconds = 0
            while run.cluster.leader != 0, predictions.count + silentSeconds < 100 {
                let waits = run.peers.indices.compactMap {
                    run.peers[$0].server.peer.stateReport(at: run.cluster.localTime(of: $0))
                        .failback?.wait
                }
                if waits.isEmpty { silentSeconds += 1 }
                predictions += waits.map { run.now + $0.microseconds }
                run.cluster.run(for: .seconds(1))
            }
            #expect(silentSeconds <= 1 && !predictions.isEmpty)
            #expect(predictions.allSatisfy { abs($0 - run.now) < 3_000_000 })
        }
        #expect(run.cluster.violations == [])
    }

    @Test("a preferred machine without --standby leaves the service on a machine that has it")
    func coldPreferredMachine() {
        var settings = ServiceSetup.standby.settings(priorities: [2, 1, 1])
        settings.peersWithoutStandby = 1
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        if run.cluster.leader == 0 { run.cluster.sendQuery(.transfer(to: NodeID(at: 1)), to: 0) }
        run.cluster.run(for: .seconds(120))
        #expect(run.cluster.hasProvenService && !run.cluster.hostsService(0))
        #expect(reportedBlockers(&run) == [.coldPeer])
        run.verifyFailbackDelays()
        #expect(run.cluster.violations == [])
    }

    /// With a cleanup, the guard stops the service 110 ms before the end of the lease.
    @Test(
        "the service returns only if a heartbeat renews the lease before the guard's stop", .long,
        arguments: [(200, false), (300, true)])
    func shortLease(timeout: Int, returns: Bool) throws {
        var settings = ServiceSetup.command.settings(priorities: [2, 1, 1])
        settings.timing = Timing(shortestTimeout: .milliseconds(timeout))
        settings.command = CommandSettings(
            name: "app", exitPolicy: .restart, plan: GuardPlan(hasCleanup: true))
        var run = SimulatedOperator(settings)
        run.cluster.isFaulty = false
        run.cluster.run(for: .seconds(5))
        if run.cluster.leader == 0 { run.cluster.sendQuery(.transfer(to: NodeID(at: 1)), to: 0) }
        run.cluster.run(for: .seconds(5))
        try #require(run.cluster.leader != 0)
        run.verifyHighestPriorityPeerLeads()
        #expect((run.cluster.leader == 0) == returns)
        #expect(reportedBlockers(&run) == (returns ? [] : [.poorLinks]))
        #expect(run.cluster.violations == [])
    }

    private func reportedBlockers(_ run: inout SimulatedOperator) -> [FailbackBlocker]? {
        guard let leader = run.cluster.leader,
            case .state(let report)? = run.request(.state, from: leader, isLossy: false)
        else { return nil }
        return report.blockedFailbacks.map(\.blocker)
    }

    /// Returns a cluster whose service has just arrived on the preferred peer 1.
    private func cluster(_ setup: ServiceSetup, check: HealthCheckPlan = HealthCheckPlan())
        -> SimulatedOperator
    {
        var run = SimulatedOperator(setup.settings(priorities: [2, 1, 1], check: check))
        run.startWithoutFaults()
        _ = run.awaitFailback(to: 0)
        return run
    }
}

extension FailbackDelayTests.Failure {
    fileprivate var defect: ServiceDefect {
        switch self {
        case .crash: .exits(status: 1, after: .milliseconds(10), passesCheck: false)
        case .failedCheck: .failsCheck
        case .missingProgram: .lacksProgram
        }
    }
}
