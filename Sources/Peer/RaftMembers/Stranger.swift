package import Raft

/// A machine with this cluster's name that a peer hears, but does not work with.
package struct Stranger: Hashable, Sendable {
    /// Why the machine matters to the peer that hears it.
    package enum Kind: String, Hashable, Sendable {
        /// It belongs to a cluster, so the peer founds none.
        case elder
        /// It has the disk of a missing member, so the peer does not recover.
        case member
        /// It has another history, and may run a second service.
        case foreign

        /// What an operator can do about it.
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
                    + "history, or rename their cluster"
            }
        }
    }

    package let kind: Kind
    package let id: NodeID

    /// Where its datagrams come from.
    package let address: String

    package init(_ kind: Kind, id: NodeID, at address: String) {
        self.kind = kind
        self.id = id
        self.address = address
    }
}
