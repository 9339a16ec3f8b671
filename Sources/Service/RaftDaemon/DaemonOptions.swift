package import Raft
package import RaftConfiguration
package import RaftGuard

/// How to run one peer.
package struct DaemonOptions: Sendable {
    /// The path of the data directory, created if it is missing.
    package var directory = ""

    /// The path of the configuration, which SIGHUP reloads; `nil` if it is in no file.
    package var configurationPath: String?

    /// Whether a change of that file counts as SIGHUP.
    package var watchesConfiguration = false

    /// Where to listen; `nil` for the peer's address in the configuration.
    package var listening: PeerAddress?

    /// The path of the key file; `nil` if the cluster has no keys.
    package var keyFile: String?

    /// The command that runs while this peer holds the lease, with its check and its clean-up.
    package var guarding = GuardOptions.defaults

    /// Whether the command starts on every peer, and asks for the lease when it is warm.
    package var isStandby = false

    /// How to react when the command ends by itself.
    package var exitPolicy = ExitPolicy.restart

    package var checkScope = CheckScope.leader

    /// A shell command to run on every change of leader.
    package var onChange: String?

    /// Settings that are valid but probably a mistake, a sentence each for the log.
    package var warnings: [String] = []

    /// The least severe level to log; `nil` for the configuration's.
    package var logLevel: LogLevel?

    package var logFormat = LogFormat.text

    /// The program's version, for the log and for clients; `nil` to leave it out.
    package var version: String?

    package static let defaults = DaemonOptions()
}
