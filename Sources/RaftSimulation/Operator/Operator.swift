internal import Raft

/// Injects realistic faults into a cluster, then heals it and checks that it recovers.
package struct Operator: Sendable {
    package internal(set) var cluster: SimulatedCluster

    /// A new cluster; the first faults are planned.
    package init(_ settings: Settings) {
        cluster = SimulatedCluster(settings)
        planFaults()
    }

    /// The violations found; the first one ends the run.
    package var violations: [Violation] { cluster.violations }

    /// Runs for this span of true time, or until a violation.
    package mutating func run(for span: Duration) { run(until: cluster.now + span.microseconds) }

    mutating func run(until end: TrueTime) {
        while violations.isEmpty, let next = cluster.queue.nextTime, next <= end { advance() }
        if violations.isEmpty { cluster.now = max(cluster.now, end) }
    }

    /// Runs the next scheduled action, and any errand that becomes due.
    mutating func advance() {
        cluster.advance()
        guard let errand = cluster.errand else { return }
        cluster.errand = nil
        switch errand {
        case .fault(let kind): strike(kind)
        case .proposal: propose()
        case .secondSignal(let index, let hindrances): signalAgain(index, hindrances)
        }
    }

    /// Schedules an errand this many microseconds from now.
    mutating func plan(_ errand: Errand, after span: Int64) {
        cluster.queue.plan({ $0.errand = errand }, at: cluster.now + span)
    }
}

/// A task that the operator has scheduled.
enum Errand: Hashable, Sendable {
    case fault(FaultKind)
    /// A client proposes a command, or reads.
    case proposal
    /// A process gets a second stop signal, and must exit unless it has been hindered since.
    case secondSignal(Int, hindrances: Int)
}
