internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftVerdict

extension Settings {
    /// Returns the settings for a calm cluster that prefers its first machine, and checks its
    /// service as rarely as every five minutes.
    ///
    /// Heartbeats are rare too, because simulating them for an hour takes most of the time.
    static func withRareChecks(peers: Int, seed: UInt64) -> Settings {
        var settings = Settings(peers: peers, seed: seed)
        var generator = SeededGenerator(seed: seed ^ 0x4841_4E47_0000_0000)
        settings.timing = Timing(
            heartbeatInterval: .milliseconds(500),
            electionTimeout: Timing(shortestTimeout: Timing.recommendedTimeout).electionTimeout)
        settings.requireFault(.priority)
        settings.priorities = (0..<peers).map { $0 == 0 ? 2 : 1 }
        settings.isPreempting = true
        settings.hasGuards = true
        let check = HealthCheckPlan(
            interval: .seconds(generator.pick([1, 20, 45, 60, 60, 120, 300])),
            failures: generator.pick([1, 3]))
        let service = generator.pick([GuardPlan.ServiceKind.command, .command, .units, .nothing])
        settings.command = CommandSettings(
            name: "command",
            exitPolicy: service == .command && generator.oneIn(2) ? .restart : .resign,
            plan: GuardPlan(check: check, service: service, holdsAddress: service != .command))
        if service == .nothing { settings.command?.checkScope = .all }
        return settings
    }
}

// A service passes its first check, and hangs soon afterwards. However long the next check is in
// coming, nobody may take that time for health. These tests need `Settings.withRareChecks`.
extension SimulatedOperator {
    private static let preferred = 0
    private static let earlyHang = ServiceDefect.hangs(after: .seconds(10))

    private var spares: [Int] { peers.indices.filter { $0 != Self.preferred } }
    private var checkInterval: Duration { cluster.guardPlan.check?.interval ?? .zero }

    mutating func verifyHangIsNoHealth() {
        // Under `--check-on all`, the failback also waits for the next check of the repaired server.
        if settings.checksMachines || generator.oneIn(2) {
            verifyMonitoredDrain(ofHangingVersion: generator.oneIn(2))
        } else if settings.command?.exitPolicy == .restart {
            verifyHangingSpareGivesServiceBack()
        } else {
            verifyHangsSlowDownFailback()
        }
    }

    /// Checks that `drain --monitor` undoes the deploy of a version that hangs, and no other.
    mutating func verifyMonitoredDrain(ofHangingVersion hangs: Bool) {
        guard settleOnPreferredMachine() else { return }
        for spare in spares where hangs { cluster.setDefect(Self.earlyHang, at: spare) }
        let scenario = DrainScenario(
            timeout: generator.oneIn(2) ? .seconds(8) : nil, signalDelay: nil,
            isLossy: generator.oneIn(2), target: generator.oneIn(2) ? generator.pick(spares) : nil,
            monitoringTime: .seconds(generator.pick([15, 30, 90])))
        cluster.record(.custom(.trial, "is drained: \(scenario)"), at: Self.preferred)
        guard let outcome = runDrain(of: Self.preferred, scenario), outcome.isSuccess == hangs
        else { return }
        cluster.reportViolation(
            hangs
                ? "its drain succeeds, although the service has hung during --monitor"
                : "its drain fails, although all machines work", by: Self.preferred)
    }

    /// Checks that a preferred machine on which every run hangs waits longer after each failure.
    mutating func verifyHangsSlowDownFailback() {
        guard settleOnPreferredMachine() else { return }
        cluster.run(for: healthyMinute + checkInterval)
        for seconds in [30, 40, 50] {
            verifyFailback(to: Self.preferred, after: Self.earlyHang, takes: .seconds(seconds))
        }
    }

    /// Checks that a spare which restarts a hanging service does not keep it from the preferred
    /// machine, although that machine has earned a long wait.
    mutating func verifyHangingSpareGivesServiceBack() {
        guard settleOnPreferredMachine() else { return }
        // Under `--on-exit restart`, only a failed start moves the service.
        for _ in 1...3 where hasNoViolations {
            _ = measureFailback(to: Self.preferred, after: .lacksProgram)
        }
        cluster.setDefect(.lacksProgram, at: Self.preferred)
        cluster.run(for: .seconds(20))
        cluster.setDefect(nil, at: Self.preferred)
        for spare in spares { cluster.setDefect(Self.earlyHang, at: spare) }
        // The second failed run shows the crash loop, and then the leader waits its usual 30 s.
        let run = .seconds(10) + (cluster.guardPlan.check?.longestStart ?? .zero)
        let limit = run * 2 + .seconds(90)
        let violation = "the service does not return here from a spare on which it hangs"
        cluster.run(within: limit.microseconds, orReport: violation, by: Self.preferred) {
            $0.hostsService(Self.preferred)
        }
    }

    /// Waits until the service is proven on the preferred machine, and returns whether it is.
    private mutating func settleOnPreferredMachine() -> Bool {
        guard hasNoViolations, awaitFailback(to: Self.preferred) else { return false }
        cluster.run(for: .seconds(5))
        return hasNoViolations
    }
}
