internal import Raft
internal import RaftGuard

/// Verifies that health checks stop a command exactly when the failure limit is reached.
///
/// Only consecutive failures count. Times are measured by each machine's own clock.
struct HealthChecker: Sendable {
    private let plan: CheckPlan?
    private var runs: [Run?]

    /// Whether each peer's command has reached the failure limit.
    private var areFailed: [Bool]

    /// A command that nobody has asked to end.
    private struct Run {
        let since: Instant
        var failures: UInt32 = 0
        var check: Check?
    }

    /// A running health check.
    private struct Check {
        let since: Instant
        var isKilled = false
        var isExcused = false
    }

    /// How late a running guard is allowed to be.
    private static let patience = Duration.milliseconds(100)

    init(peers: Int, _ plan: CheckPlan?) {
        self.plan = plan
        runs = Array(repeating: nil, count: peers)
        areFailed = Array(repeating: false, count: peers)
    }

    /// Waives the running check's timeout, because the guard is paused.
    mutating func excuse(_ index: Int) { runs[index]?.check?.isExcused = true }

    /// Checks a guard's actions against the health check results that it has seen.
    mutating func note(
        _ input: GuardInput, _ actions: [GuardAction], of index: Int, at now: Instant
    ) -> [String] {
        guard let plan else { return [] }
        var broken = take(input, of: index, at: now, plan)
        for action in actions { broken += take(action, of: index, at: now, plan) }
        if let failures = runs[index]?.failures, failures >= plan.failures {
            broken.append("its check failed \(failures) times in a row, but its command still runs")
        }
        return broken
    }

    private mutating func take(
        _ input: GuardInput, of index: Int, at now: Instant, _ plan: CheckPlan
    ) -> [String] {
        switch input {
        case .spawned(.command, _):
            runs[index] = Run(since: now)
            areFailed[index] = false
        case .spawned(.check, _): runs[index]?.check = Check(since: now)
        case .spawnFailed(.check, _): fail(index, at: now, plan)
        case .taskEnded(.check, let end, _):
            let broken = lateness(of: index, at: now, plan)
            let isKilled = runs[index]?.check?.isKilled == true
            runs[index]?.check = nil
            if isKilled { return broken }
            if end == .status(0) { runs[index]?.failures = 0 } else { fail(index, at: now, plan) }
            return broken
        case .begun, .clockAdvanced, .order, .daemonDied, .spawned, .spawnFailed, .taskEnded,
            .descendantsGone, .killRefused, .looked:
            break
        }
        return []
    }

    private mutating func take(
        _ action: GuardAction, of index: Int, at now: Instant, _ plan: CheckPlan
    ) -> [String] {
        switch action {
        case .kill(.check):
            defer { runs[index]?.check?.isKilled = true }
            fail(index, at: now, plan)
            return lateness(of: index, at: now, plan)
        case .terminateMain, .terminateAll, .killAll:
            defer { runs[index] = nil }
            return lateness(of: index, at: now, plan)
        case .report(.ended(_, let end)) where end.reason == .check && !areFailed[index]:
            return ["its command is stopped before enough checks in a row have failed"]
        case .spawn, .kill, .look, .report, .send, .closeSocket, .exit: break
        }
        return []
    }

    private mutating func fail(_ index: Int, at now: Instant, _ plan: CheckPlan) {
        guard let run = runs[index], now >= run.since + plan.grace else { return }
        runs[index]?.failures += 1
        areFailed[index] = run.failures + 1 >= plan.failures
    }

    private func lateness(of index: Int, at now: Instant, _ plan: CheckPlan) -> [String] {
        guard let check = runs[index]?.check, !check.isExcused, !check.isKilled,
            now > check.since + plan.timeout + Self.patience
        else { return [] }
        return [
            "a check of its command takes \((now - check.since).milliseconds) ms without timing out"
        ]
    }
}
