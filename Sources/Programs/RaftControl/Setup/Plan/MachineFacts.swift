internal import RaftResources

/// What a setup command has read from this machine.
///
/// A ``SetupPlan`` depends on nothing else.
struct MachineFacts {
    /// A file as it was found.
    struct File: Equatable {
        var text: String
        var permissions: UInt32 = 0o644

        /// The user and the group, as `chown` takes them.
        var owner = "0:0"
    }

    /// A symbolic link that starts a unit at boot.
    struct BootLink {
        let path: String
        let target: String
    }

    /// The peer's process.
    struct Peer {
        /// The service that the process was started with; `nil` if it could not be read.
        var service: Service?
        var user = "raft"
    }

    /// What `systemctl enable` and `disable` can do with a unit.
    enum UnitFile: Equatable {
        case ordinary

        /// The unit's file is linked from this path. Disabling the unit removes that link too.
        case linked(from: String)

        /// A generator, such as Podman's, writes the unit, so it cannot be enabled or disabled.
        case generated

        /// The unit is missing or masked.
        case unavailable
    }

    /// An address that the machine has, as `ip address` takes it.
    struct Address {
        let withPrefix: String
        let interface: String
    }

    var traces: Traces

    /// The name in the configuration, which names the gates.
    ///
    /// It can differ from the file's name.
    var cluster: String

    /// The existing ones of the files that a plan can write, by path.
    var files: [String: File] = [:]

    /// The units that have a gate of this cluster.
    var gatedUnits: [UnitName] = []
    var unitFiles: [UnitName: UnitFile] = [:]

    /// The boot links of the peer and of the units, by unit name.
    var bootLinks: [String: [BootLink]] = [:]

    /// The service's units that run, and the running units that would stop with them.
    var runningUnits: [String] = []

    /// The service's floating addresses that the machine has already.
    var addresses: [Address] = []

    /// `nil` if the peer does not run.
    var peer: Peer?

    /// systemd's id for the peer's current run.
    var invocation = ""

    /// The service that the peer's unit would start now, after all drop-ins.
    var configuredService: Service?

    /// The drop-in whose `ExecStart=` counts instead of the one that `raftctl` writes.
    var overridingDropIn: String?

    /// The data directory and its entries, as far as they exist.
    var dataPaths: [String] = []

    /// Whether another cluster's configuration names this cluster's key file.
    var isKeyShared = false

    var paths: SetupPaths { traces.paths }

    /// Where the configuration that the running peer started with is kept once it is replaced.
    var startingConfigurationPath: String { "\(Installation.drafts)/\(invocation)" }

    var restartMarkPath: String { ServiceOptions.restartMark(of: invocation) }

    func gatePath(of unit: UnitName) -> String { UnitGate(unit, cluster: cluster).dropInPath }

    func links(of units: [String]) -> [BootLink] { units.flatMap { bootLinks[$0] ?? [] } }

    /// The gates that block units which are not part of the new service.
    func formerGates(after setup: CheckedSetup) -> [String] {
        gatedUnits.filter { !setup.units.contains($0) }.map(gatePath)
    }
}
