internal import Raft

/// Whether the machine boots or shuts down; the names are those of `systemctl is-system-running`.
package enum SystemState: String, Hashable, Sendable {
    case starting
    /// Also a machine with failed units, and one whose state is unknown.
    case running
    case stopping

    /// How long a boot keeps a peer from preempting, because a job may hang forever.
    ///
    /// The leader then waits 30 s more, so the service returns after 3 min at the latest.
    static let longestBoot = Duration.seconds(150)
}
