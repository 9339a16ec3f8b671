internal import Raft

/// Whether the machine is booting, running or shutting down.
///
/// The names are those that `systemctl is-system-running` prints.
package enum SystemState: String, Hashable, Sendable {
    case starting
    /// The machine has booted, even if some units have failed.
    ///
    /// This case is also used if the state is unknown.
    case running
    case stopping

    /// The longest time for which a peer holds off taking over leadership while its machine boots.
    ///
    /// The limit exists because a boot job may hang forever. The leader then waits another 30 s, so
    /// the service returns to this machine after 3 min at the latest.
    static let longestBoot = Duration.seconds(150)
}
