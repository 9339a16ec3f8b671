package import Raft

/// A machine that uses this cluster's name, but whose messages this peer does not accept.
///
/// Its address may be unknown to this peer, or it may have different keys or a different timing.
package struct ForeignPeer: Hashable, Sendable {
    /// How a foreign peer affects this peer.
    ///
    /// A foreign peer is a machine that uses this cluster's name, but whose messages are not
    /// accepted.
    package enum Kind: String, Hashable, Sendable {
        /// The machine belongs to an existing cluster, so this peer must not bootstrap a new one.
        case elder
        /// The machine is a member that seemed to be missing, as its disk id shows.
        ///
        /// So this peer must not start a recovery from a lost majority.
        case member
        /// The machine belongs to a cluster with a different cluster id, which may be running a
        /// second copy of the service.
        case foreign

        /// Advice for the operator on how to resolve the situation.
        package var remedy: String {
            switch self {
            case .elder:
                "to join it, give its peers this cluster.json, and restart them if keys or timing "
                    + "differ; otherwise stop that machine, or rename this cluster"
            case .member:
                "if keys or timing differ, make them equal; otherwise stop that machine, or give "
                    + "the member that address in cluster.json"
            case .foreign:
                "the service may run twice, with two stores: stop the peers of the unwanted "
                    + "cluster, or rename it"
            }
        }
    }

    package let kind: Kind
    package let id: NodeID

    /// The address from which the machine's datagrams come.
    package let address: String

    package init(_ kind: Kind, id: NodeID, at address: String) {
        self.kind = kind
        self.id = id
        self.address = address
    }
}
