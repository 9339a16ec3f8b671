internal import Raft
internal import RaftGuard
internal import RaftService

// The test of the failback to a preferred machine on which the service keeps failing.
extension SimulatedOperator {
    /// The longest delay of a failback that a run can cause, in microseconds.
    ///
    /// This is 1,000 s and the usual 30 s. No run keeps a machine broken for long enough to reach the
    /// wait of an hour, which `PreferredMachineTests` covers.
    static let longestFailback: Int64 = 1_035_000_000

    /// A minute, and the time that a service needs to start and to be proven.
    ///
    /// For the other peers, the minute lasts at least as long as the start period.
    var healthyMinute: Duration { max(.seconds(70), startPeriod + .seconds(15)) }

    private var startPeriod: Duration {
        settings.checksMachines ? .zero : cluster.guardPlan.check?.startupGrace ?? .zero
    }

    /// Checks the rule in Algorithm.md, whatever has happened on the preferred machine before.
    ///
    /// After a healthy minute, the service returns from its first failure in 30 s, and from the next
    /// two in 40 s and 50 s. A failback waits for a slow start on another machine: for up to a
    /// minute after the first failure, and to its end after the second.
    mutating func verifyFailbackDelays() {
        guard hasNoViolations, let preferred = machineThatFailsBack, repairAllMachines() != nil,
            awaitFailback(to: preferred)
        else { return }
        cluster.run(for: healthyMinute)
        for seconds in [30, 40, 50] {
            verifyFailback(to: preferred, takes: .seconds(seconds))
            cluster.run(for: .seconds(generator.pick([0, 10, 45])))
        }
        cluster.run(for: healthyMinute)
        let warmUp = startPeriod * 9 / 10
        for index in peers.indices where index != preferred && warmUp > .zero {
            cluster.setDefect(.warmsUp(warmUp), at: index)
        }
        verifyFailback(to: preferred, takes: max(.seconds(30), min(warmUp, .seconds(60))))
        verifyFailback(to: preferred, takes: max(.seconds(40), warmUp))
    }

    /// The only machine with the highest priority, if a failure moves the service away and back.
    ///
    /// A machine without `--standby` does not get the service back from one that has the option.
    private var machineThatFailsBack: Int? {
        guard settings.preempts, settings.command?.exitPolicy != .restart else { return nil }
        let priorities = peers.indices.map(settings.priority)
        let highest = peers.indices.filter { priorities[$0] == priorities.max() }
        guard highest.count == 1, let preferred = highest.first else { return nil }
        let spares = peers.indices.filter { $0 != preferred && priorities[$0] > 0 }
        let isColderThanSpare =
            settings.command(of: preferred)?.isStandby != true
            && spares.contains { settings.command(of: $0)?.isStandby == true }
        return spares.isEmpty || isColderThanSpare ? nil : preferred
    }

    private mutating func verifyFailback(to preferred: Int, takes expected: Duration) {
        let crash = ServiceDefect.exits(status: 1, after: .milliseconds(10), passesCheck: false)
        let failsCheck =
            settings.checksMachines || cluster.guardPlan.check != nil && generator.oneIn(2)
        verifyFailback(to: preferred, after: failsCheck ? .failsCheck : crash, takes: expected)
    }

    mutating func verifyFailback(
        to preferred: Int, after defect: ServiceDefect, takes expected: Duration
    ) {
        guard hasNoViolations, let delay = measureFailback(to: preferred, after: defect) else {
            return
        }
        // With priorities 1, 2 and 3, the service may return by way of the second choice.
        let detours = Set(peers.indices.map(settings.priority)).count { $0 > 0 } - 2
        // A hand-over takes a moment, and a restarted daemon or standby a few seconds.
        let allowed = (expected - .seconds(2))...(expected + .seconds(7) + .seconds(37) * detours)
        guard !allowed.contains(delay) else { return }
        cluster.reportViolation(
            "the service returns after \(delay.milliseconds) ms instead of \(expected.milliseconds) ms",
            by: preferred)
    }

    /// Breaks the service on the preferred machine until it has moved, and returns how long it
    /// stays away.
    ///
    /// The result is `nil` after a violation.
    mutating func measureFailback(to preferred: Int, after defect: ServiceDefect) -> Duration? {
        cluster.setDefect(defect, at: preferred)
        let hasLeft = cluster.run(
            within: longestServiceAttempt, orReport: "the service stays where it fails",
            by: preferred
        ) { $0.leader.map { $0 != preferred } ?? false }
        guard hasLeft else { return nil }
        let start = now
        cluster.setDefect(nil, at: preferred)
        guard awaitFailback(to: preferred) else { return nil }
        return .microseconds(now - start)
    }

    /// Waits until the service runs on the preferred machine, and returns whether it does.
    mutating func awaitFailback(to preferred: Int) -> Bool {
        cluster.run(
            within: Self.longestFailback, orReport: "the service does not return here",
            by: preferred
        ) { $0.leader == preferred && $0.serviceHistory.current?.machine == preferred }
    }
}
