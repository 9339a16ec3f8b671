package import RaftGuard

/// The settings of the service that `raftd` runs on the leader.
package struct CommandSettings: Hashable, Sendable {
    package typealias ExitPolicy = RaftGuard.ExitPolicy

    /// The name of the service in the log.
    ///
    /// It is made from the program or the systemd units or, if there are neither, from the floating
    /// addresses.
    package let name: String

    /// The name of the service's systemd unit, without `.service`.
    ///
    /// It is `nil` unless the service consists of exactly one unit.
    package var unit: String?

    /// What the peer does when the service exits by itself or fails its health check (`--on-exit`).
    package let exitPolicy: ExitPolicy
    /// The settings with which the guard process runs, checks and stops the service.
    package let plan: GuardPlan

    /// Whether the service starts on every peer ahead of time, and asks to lead once it has warmed
    /// up (`--standby`).
    package var isStandby: Bool

    /// Whether the service could start processes as another user, which `raftd` would not be
    /// permitted to kill.
    package var mayEscape = false

    /// Whether the health check runs only on the leader or on all peers (`--check-on`).
    package var checkScope = HealthCheckScope.leader

    /// The floating IP addresses, without their prefix lengths and interface names.
    package var addresses: [String] = []

    /// How many of `addresses` are IPv6 addresses.
    package var ipv6AddressCount = 0

    package init(
        name: String, exitPolicy: ExitPolicy, plan: GuardPlan = GuardPlan(), isStandby: Bool = false
    ) {
        self.isStandby = isStandby
        self.name = name
        self.exitPolicy = exitPolicy
        self.plan = plan
    }
}

extension CommandSettings {
    /// Whether a failed run makes `raftd` exit, which erases what it knows about that failure.
    ///
    /// Under `--check-on all`, the check shows the failure again after the restart.
    var exitsAfterFailedRun: Bool { exitPolicy == .exit && checkScope == .leader }
}
