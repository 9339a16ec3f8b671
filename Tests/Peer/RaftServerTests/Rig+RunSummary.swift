import Raft
import RaftWire

@testable import RaftServer

// Describes what clients see of the past runs. `RaftServiceTests` shares this file through a
// symbolic link.
extension Rig {
    /// Returns a line each for the state report, the health and `raftctl history`.
    mutating func summarizeRuns() -> [String] {
        guard let report = state()?.command else { return ["no report"] }
        return [
            "report: \(Self.describe(report))",
            "health: \(Self.describe(report.health))",
            "history: \(describeDowntimes())",
        ]
    }

    /// Lists the facts that are not `nil`.
    static func list(_ facts: [String?]) -> String {
        let known = facts.compactMap { $0 }
        return known.isEmpty ? "nothing" : known.joined(separator: ", ")
    }

    private static func describe(_ report: CommandReport) -> String {
        list([
            "\(report.state) for \(report.timeInState.milliseconds) ms",
            "exits \(report.exits)",
            report.lastStatus.map { "status \($0)" },
            report.failures.map { "streak \($0)" },
            report.interruptions.map { "interruptions \($0)" },
            report.failedCheck ? "failed check" : nil,
            report.hasLostGuard ? "lost guard" : nil,
            report.hasCheckTimedOut ? "timed out" : nil,
            report.unitFailure.map { "unit \($0.unit)" },
            report.reason,
        ])
    }

    private static func describe(_ health: ServiceHealth) -> String {
        list([
            "failed runs \(health.failedRuns)",
            "failed on \(health.recentlyFailedPeers.map(\.number))",
            health.failure.map { "ranks as a failed \($0.reason)" },
            health.blocker.map { "blocker \($0)" },
            health.isProven ? "proven" : nil,
        ])
    }

    private mutating func describeDowntimes() -> String {
        guard case .leaderChanges(let page)? = ask(.leaderChanges(after: 0)) else {
            return "no reply"
        }
        return Self.list(
            page.changes.flatMap(\.downtimes).map { "\($0.cause) at \($0.from.milliseconds) ms" })
    }
}
