internal import Raft
internal import RaftVerdict

/// A test of `raftctl check` that ended without a result.
///
/// This is not a finding, because nothing is known to be wrong with the cluster. It therefore
/// changes neither the exit status nor the metrics.
struct UnfinishedTest {
    /// The raw values appear in the output of `check --json`.
    enum Kind: String {
        case paths
        case largeDatagrams
    }

    let kind: Kind
    let peers: [NodeID]

    /// Returns `nil` if there is no peer for which the test is unfinished.
    init?(_ kind: Kind, peers: [NodeID]) {
        guard !peers.isEmpty else { return nil }
        self.kind = kind
        self.peers = peers
    }

    /// Returns the warning for the operator.
    func text(_ machines: MachineNames) -> String {
        let names = machines.namesJoinedByAnd(peers)
        return switch kind {
        case .paths:
            "the test of whether \(names) can reach all other peers did not finish in time: "
                + "run check again with a longer --timeout"
        case .largeDatagrams:
            "the test of large datagrams did not finish, because \(names) stopped answering: "
                + "run check again with a longer --timeout"
        }
    }
}
