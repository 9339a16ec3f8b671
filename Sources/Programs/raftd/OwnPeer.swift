import RaftCommandLine
import RaftPOSIX
import Raft
import RaftConfiguration

extension ClusterConfiguration {
    /// The peer to run without `--id`: the owner of the data directory, and for a new directory the
    /// one peer that has an address of this machine.
    ///
    /// - Throws: ``UnclearPeer`` if the addresses name no peer, several, or another than the owner.
    func ownPeer(named path: String, owner: NodeID?) throws -> NodeID {
        let machine = try SocketAddress.ownAddresses()
        let owner = owner.flatMap(peer)
        if let owner, LocalPeer(owner, on: machine) != nil { return owner.id }
        let local = peers.filter { $0.id != owner?.id }.compactMap { LocalPeer($0, on: machine) }
        if let owner, local.isEmpty { return owner.id }
        guard owner == nil, local.count == 1 else {
            let problems = addressProblems { $0.address.literal.map { [$0] } ?? [] }
            throw UnclearPeer(path: path, owner: owner, local: local, problems: problems)
        }
        return local[0].id
    }
}

/// A peer that has an address of this machine.
struct LocalPeer {
    let id: NodeID
    let host: String

    /// Whether a name server may still give the answer of before a change of the addresses.
    let mayBeOutdated: Bool

    fileprivate init?(_ peer: ClusterConfiguration.Peer, on machine: [SocketAddress]) {
        let addresses = (try? resolve(host: peer.address.host, port: peer.address.port)) ?? []
        guard let here = addresses.first(where: { $0.isLocal(among: machine) }) else { return nil }
        id = peer.id
        host = peer.address.host
        mayBeOutdated = peer.address.isName && !here.isLoopback
    }
}

/// It is unclear which peer to run.
struct UnclearPeer: Error, CustomStringConvertible {
    /// The path of the configuration.
    let path: String

    /// The peer that owns the data directory, and has no address of this machine.
    let owner: ClusterConfiguration.Peer?

    let local: [LocalPeer]

    /// Problems with the addresses, a sentence each.
    let problems: [String]

    /// Whether the same file may be clear later, when the machine has its address and names are right.
    private var mayPass: Bool {
        if owner != nil { return local.allSatisfy(\.mayBeOutdated) }
        return local.count { !$0.mayBeOutdated } <= 1 && Set(local.map(\.host)).count == local.count
    }

    /// The status, with which a service manager tries again if the problem may pass.
    ///
    /// An address that is taken has the same status.
    var exitStatus: ExitStatus {
        mayPass ? .systemCallFailed : owner == nil ? .usage : .badConfiguration
    }

    /// The problem and its remedy.
    var description: String {
        let advice = mayPass && !local.isEmpty ? ["a name may be outdated: start again later"] : []
        return ([finding] + advice + problems).joined(separator: "; ")
    }

    private var finding: String {
        let file = path.printable
        let ids = local.map(\.id)
        if let owner {
            return
                "the data directory belongs to peer \(owner.id) at \(owner.address), but \(file) "
                + "has \(ids.asPeers) on this machine; a peer keeps its id, so check the file and "
                + "--data-dir"
        }
        return local.isEmpty
            ? "--id is missing, and no peer in \(file) has an address of this machine (yet)"
            : "--id is missing, and several peers in \(file) have an address of this machine: "
                + ids.listed
    }
}
