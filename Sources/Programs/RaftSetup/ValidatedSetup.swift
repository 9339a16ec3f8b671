internal import Raft
internal import RaftConfiguration
internal import RaftResources

/// The files and the service that a setup command is about to install, after it has verified that
/// this machine can run them.
struct ValidatedSetup {
    /// A systemd drop-in that keeps a unit from starting unless this machine's peer holds the
    /// leader's lease.
    struct GateDropIn {
        let unit: UnitName
        let text: String
    }

    let files: SharedClusterFiles
    /// The parsed form of the cluster file in `files`.
    let configuration: ClusterConfiguration

    /// The id of this machine's peer.
    let id: NodeID

    /// The service as this machine runs it, which is empty on a witness (a peer that only votes).
    let service: ServiceDefinition

    /// The drop-ins that keep each of the service's systemd units from starting without the lease.
    ///
    /// A witness runs no service, but some of the units may be installed on it anyway. Those units
    /// get a drop-in too.
    let gates: [GateDropIn]
    /// The current `ExecStart=` line of the peer's unit.
    ///
    /// The new drop-in keeps its machine-specific flags.
    let execStart: ExecStartLine

    /// The warnings of `raftd --check`, with one sentence per element.
    var warnings: [String] = []

    /// The active units that bring up the tunnels through which the peers talk.
    var tunnelUnits: [String] = []

    var units: [UnitName] { gates.map(\.unit) }
}
