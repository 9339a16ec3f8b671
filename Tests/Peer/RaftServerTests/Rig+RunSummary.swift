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
            "history: \(describeOutageStarts())",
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

    private mutating func describeOutageStarts() -> String {
        Self.list(askForOutages().map { "\($0.cause) at \($0.from.milliseconds) ms" })
    }

    /// Returns the peer's outages, oldest first, with their times counted from its election.
    ///
    /// `until` is `nil` while an outage lasts.
    mutating func askForOutages() -> [(cause: Outage.Cause, from: Duration, until: Duration?)] {
        guard case .leaderChanges(let history)? = ask(.leaderChanges(after: 0)),
            let election = history.changes.last(where: { $0.leader == NodeID(1) })
        else { return [] }
        var outages: [(cause: Outage.Cause, from: Duration, until: Duration?)] = []
        var next: UInt64? = 0
        while let after = next, case .outages(let page)? = ask(.outages(after: after)) {
            let start = page.date - election.age
            if let current = page.current {
                outages.append((current.outage.reason.cause, current.startDate - start, nil))
            }
            outages += page.records.map {
                ($0.outage.reason.cause, $0.startDate - start, $0.endDate - start)
            }
            next = page.next
        }
        return outages.reversed()
    }
}
