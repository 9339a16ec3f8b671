internal import Raft
internal import RaftConfiguration
internal import RaftResources

/// The files and the service that are to be installed, after this machine has passed its checks.
struct CheckedSetup {
    /// The drop-in that keeps a unit from starting without the lease.
    struct Gate {
        let unit: UnitName
        let text: String
    }

    let files: SharedFiles
    let configuration: ClusterConfiguration

    /// This machine's peer.
    let id: NodeID

    /// The part of the service that runs here.
    let service: Service

    /// On a witness, the gates are for those units of the service that happen to be installed.
    let gates: [Gate]
    let line: StartLine

    /// The warnings of `raftd --check`, a sentence each.
    var warnings: [String] = []

    var units: [UnitName] { gates.map(\.unit) }
}
