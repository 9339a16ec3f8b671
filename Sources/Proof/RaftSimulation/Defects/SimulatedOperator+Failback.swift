internal import Raft

// The test of the failback to a preferred machine on which the service keeps failing.
extension SimulatedOperator {
    /// The longest delay of a failback, in microseconds: "at most about 17 minutes" in the manual.
    static let longestFailback: Int64 = 1_035_000_000

    /// Breaks the service on the preferred machine until it has moved, and returns how long it
    /// stays away.
    ///
    /// The result is `nil` after a violation.
    mutating func measureFailback(to preferred: Int, after defect: ServiceDefect) -> Duration? {
        cluster.setDefect(defect, at: preferred)
        let hasLeft = cluster.run(within: longestServiceAttempt) {
            $0.leader.map { $0 != preferred } ?? false
        }
        guard hasNoViolations else { return nil }
        guard hasLeft else {
            cluster.reportViolation("the service stays where it fails", by: preferred)
            return nil
        }
        let start = now
        cluster.setDefect(nil, at: preferred)
        guard awaitFailback(to: preferred) else { return nil }
        return .microseconds(now - start)
    }

    /// Waits until the service runs on the preferred machine, and returns whether it does.
    mutating func awaitFailback(to preferred: Int) -> Bool {
        let hasReturned = cluster.run(within: Self.longestFailback) {
            $0.leader == preferred && $0.serviceHistory.current?.machine == preferred
        }
        if !hasReturned, hasNoViolations {
            cluster.reportViolation("the service does not return here", by: preferred)
        }
        return hasReturned
    }
}
