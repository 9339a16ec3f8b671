internal import RaftControlKit
internal import RaftResources

/// A snapshot of the files, systemd units and processes on this machine that matter to a setup
/// command.
///
/// `Installation` reads the facts. A `SetupPlan` is computed from them without any further access
/// to the machine, so plans can be tested without root or systemd.
struct MachineFacts {
    /// A file's content and metadata, saved so that a failed setup command can restore the file.
    struct FileSnapshot: Equatable {
        var text: String
        var permissions: UInt32 = 0o644
        var user: UInt32 = 0
        var group: UInt32 = 0

        /// The user and group that own the file, in the form that `chown` accepts.
        var owner: String { "\(user):\(group)" }
    }

    /// A symbolic link that makes systemd start a unit at boot.
    struct BootLink {
        let path: String
        let target: String
    }

    /// The `raftd` process that is running for this cluster on this machine.
    struct RunningPeer {
        /// The service that the process was started with.
        ///
        /// It is `nil` if the command line of the process could not be read.
        var service: ServiceDefinition?
        var user = "raft"
    }

    /// How a systemd unit is installed, which determines what `systemctl enable` and `disable` do
    /// with it.
    enum UnitFileKind: Equatable {
        case ordinary

        /// The unit file is a symbolic link to the given path.
        ///
        /// Disabling the unit removes that link too.
        case linked(from: String)

        /// A systemd generator, such as Podman's, writes the unit, so it cannot be enabled or
        /// disabled.
        case generated

        /// The unit is missing or masked.
        case unavailable
    }

    /// An IP address that is assigned to an interface of this machine, in the form that `ip
    /// address` accepts.
    struct AssignedAddress {
        let cidr: String
        let interface: String
    }

    var installedState: InstalledClusterState

    /// The cluster's name as given in the cluster file.
    ///
    /// It can differ from the NAME in `/etc/raft/NAME.json`. The drop-ins for the service's systemd
    /// units are named after this value.
    var cluster: String

    /// The files that a plan may overwrite or remove, keyed by path.
    ///
    /// A file that does not exist has no entry.
    var files: [String: FileSnapshot] = [:]

    /// The existing files that the peer needs, but could not read as the user of the new service.
    var unreadableFiles: [String] = []

    /// The systemd units that this cluster already controls through a gate.
    ///
    /// A gate is a drop-in that keeps a unit from starting unless this machine's peer holds the
    /// lease.
    var gatedUnits: [UnitName] = []
    var unitFileKinds: [UnitName: UnitFileKind] = [:]

    /// The symbolic links that start the peer's unit and the service's units at boot, keyed by unit
    /// name.
    var bootLinks: [String: [BootLink]] = [:]

    /// The running units that would stop if the service were stopped.
    ///
    /// These are the service's own systemd units and the units that depend on them.
    var runningUnits: [String] = []

    /// The service's floating addresses that are already assigned to this machine.
    var addresses: [AssignedAddress] = []

    /// The peer's process, which is `nil` if the peer is not running.
    var peer: RunningPeer?

    /// The `InvocationID` that systemd has given to the current run of the peer's unit.
    var invocationID = ""

    /// The service that the peer's unit would run if it were started now, with all drop-ins
    /// applied.
    ///
    /// It is `nil` if the unit's `ExecStart=` line cannot be read.
    var configuredService: ServiceDefinition?

    /// The path of a drop-in whose `ExecStart=` overrides the one that `raftctl` writes.
    ///
    /// It is `nil` if there is no such drop-in.
    var overridingDropIn: String?

    /// The paths of the data directory and its entries.
    ///
    /// The list is empty if the directory does not exist.
    var dataPaths: [String] = []

    /// Whether another cluster on this machine uses the same key file.
    ///
    /// If so, the file must not be removed.
    var isKeyShared = false

    /// The units of `raftctl serve` for this cluster alone that run, or would start at boot.
    var serverUnits: [String] = []

    /// The state of keepalived, which is `nil` unless the command hands addresses over from or to
    /// it.
    var keepalived: Keepalived.Facts?

    var paths: SetupPaths { installedState.paths }

    /// The path of a copy of the cluster file that the running peer was started with.
    ///
    /// A setup command saves this copy when it first replaces the cluster file. Later commands
    /// compare the new file with the copy, to find the changes that need a restart.
    var startingConfigurationPath: String { "\(Installation.scratchDirectory)/\(invocationID)" }

    /// The path of a marker file that tells the running peer that it needs a restart.
    ///
    /// A setup command creates the file when it changes the service's definition.
    var restartMarkPath: String { ServiceOptions.restartMarkerPath(of: invocationID) }

    func gateDropInPath(of unit: UnitName) -> String { UnitGate(unit, cluster: cluster).dropInPath }

    func allBootLinks(of units: [String]) -> [BootLink] { units.flatMap { bootLinks[$0] ?? [] } }

    /// Returns the paths of the gate drop-ins that become obsolete once `setup` is installed.
    ///
    /// A gate keeps a systemd unit from starting without the leader's lease. It is obsolete if its
    /// unit is no longer part of the service.
    func obsoleteGateDropInPaths(after setup: ValidatedSetup) -> [String] {
        gatedUnits.filter { !setup.units.contains($0) }.map(gateDropInPath)
    }
}
