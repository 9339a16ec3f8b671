/// Which peers run the health check.
package enum CheckScope: String, Hashable, Sendable, CaseIterable {
    /// The leader, while its service runs.
    case leader
    /// Every peer that may lead, because the server runs on every machine.
    case all
}
