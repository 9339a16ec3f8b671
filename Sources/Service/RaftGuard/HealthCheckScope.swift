/// Which peers run the health check.
package enum HealthCheckScope: String, Hashable, Sendable, CaseIterable {
    /// Only the leader runs the check, while its service is running.
    case leader
    /// Every peer that may become the leader runs the check.
    ///
    /// This suits a server that runs on every machine.
    case all
}
