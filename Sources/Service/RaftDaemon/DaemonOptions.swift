package import Raft
package import RaftConfiguration
package import RaftGuard
package import RaftPOSIX

/// The options for running one peer, most of which come from the command line of `raftd`.
package struct DaemonOptions: Sendable {
    /// The path of the data directory, which is created if it is missing.
    package var directory = ""

    /// The path of the cluster file, which the peer reloads on SIGHUP.
    ///
    /// The value is `nil` if the configuration did not come from a file.
    package var configurationPath: String?

    /// Whether the peer reloads the cluster file and the key file whenever they change, without
    /// waiting for SIGHUP.
    package var watchesConfiguration = false

    /// The address to listen on, from `--listen`.
    ///
    /// If it is `nil`, the peer listens on its address in the cluster file.
    package var listenAddress: PeerAddress?

    /// The path of the file with the keys that sign datagrams.
    ///
    /// The value is `nil` if the cluster has no keys.
    package var keyFile: String?

    /// The options for the guard process, which runs the user's service while this peer holds the
    /// leader's lease.
    package var guardOptions = GuardOptions.defaults

    /// The cluster's floating addresses, which the peer ignores in lookups.
    package var floatingHosts: [SocketAddress.Host] = []

    /// Whether the service's command runs as a standby.
    ///
    /// A standby starts on every peer, and asks to lead once it has warmed up.
    package var isStandby = false

    /// What the peer does when the service's command exits without being asked to.
    package var exitPolicy = ExitPolicy.restart

    /// Whether the health check runs only on the leader, or on every peer that may lead.
    package var checkScope = HealthCheckScope.leader

    /// A shell command to run on every change of leader.
    package var onChange: String?

    /// The digest of the service's options, or `nil` if the peer was set up by hand.
    package var serviceDigest: String?

    /// Warnings about settings that are valid but probably unintended, which the peer logs when it
    /// starts.
    package var warnings: [String] = []

    /// The least severe level to log.
    ///
    /// If it is `nil`, the cluster file determines the level.
    package var logLevel: LogLevel?

    package var logFormat = LogFormat.text

    /// The path of a file to which the peer appends a copy of each line that it logs.
    ///
    /// If the peers on one machine share that file, it has each cause above its effect. The
    /// timestamps cannot show that order, because a whole election may fit into one millisecond.
    package var logCopyPath: String?

    /// The path of the file in which `run-cluster.sh cut` says which peers lose each other's
    /// datagrams.
    package var cutFilePath: String?

    /// The version of `raftd`, which the peer logs and reports to clients.
    ///
    /// If it is `nil`, no version is reported.
    package var version: String?

    package static let defaults = DaemonOptions()
}
