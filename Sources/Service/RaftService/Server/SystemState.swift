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

    /// The longest time for which a peer avoids taking over leadership because its machine is still
    /// booting.
    ///
    /// The limit exists because a boot job may hang forever. Once it has passed, the current leader
    /// waits another 30 s before it hands over. So the service returns to this machine after 3 min
    /// at the latest.
    static let longestBoot = Duration.seconds(150)
}
