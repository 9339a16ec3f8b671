internal import Raft
internal import RaftWire

/// Records the runs of the service that were stopped because the lease expired.
///
/// `raftctl` uses these records to suggest a longer election timeout, which would have kept the
/// service running.
struct LeaseExpiryTracker: Hashable, Sendable {
    /// One run of the service that was stopped because its lease expired.
    private struct ServiceInterruption: Hashable {
        let term: Term
        let leaseUntil: Instant
        /// How long the peer was out of contact with a majority.
        ///
        /// It is `nil` while the outage lasts.
        var outage: Duration?
    }

    /// The number of interruptions since `raftd` started.
    private(set) var total: UInt64 = 0
    private var records: [ServiceInterruption] = []

    /// The maximum number of interruptions that are kept for reports to clients.
    private static let capacity = 1_000

    /// How long an interruption is included in reports to clients.
    private static let retention = Duration.seconds(3_600)

    /// Records that this run was stopped because its lease expired.
    mutating func recordInterruption(of run: CommandRun) {
        total += 1
        if records.count == Self.capacity { records.removeFirst() }
        records.append(ServiceInterruption(term: run.term, leaseUntil: run.leaseUntil))
    }

    /// Records how long this peer was cut off from a majority, once that outage is over.
    ///
    /// The outage is over when this peer has its lease back, or when a later term has a leader.
    mutating func recordOutageIfEnded(_ node: RaftNode, at now: Instant) {
        guard let last = records.last, last.outage == nil, node.leader != nil else { return }
        if node.durable.term <= last.term {
            let leaseLeft = node.lease(at: now) ?? .zero
            guard leaseLeft > node.timing.leaseNotice else { return }
        }
        // The outage began no later than the heartbeat that followed the last renewal of the lease.
        let timeBeforeExpiry =
            node.timing.electionTimeout.lowerBound - node.timing.heartbeatInterval
        records[records.count - 1].outage = now - (last.leaseUntil - timeBeforeExpiry)
    }

    /// Adds the number of recent lease expiries to a report, and suggests an election timeout that
    /// would have prevented them.
    func addSummary(to report: inout CommandReport, _ timing: Timing, at now: Instant) {
        let recent = records.filter { now < $0.leaseUntil + Self.retention }
        guard let longest = recent.map({ $0.outage ?? Self.retention }).max() else { return }
        report.interruptions = UInt64(recent.count)
        guard let timeout = timing.electionTimeout(forRoundTrip: .zero, surviving: longest),
            timeout.lowerBound > timing.electionTimeout.lowerBound
        else { return }
        report.suggestedElectionTimeout = timeout.lowerBound
    }
}
