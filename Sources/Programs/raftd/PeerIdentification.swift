import RaftCommandLine
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftMembers

extension ClusterConfiguration {
    /// Determines which peer to run when `--id` is not given.
    ///
    /// If the data directory already belongs to a peer, `owner` is that peer, and is normally the
    /// result. For a new directory, exactly one peer in the cluster file must have an address of
    /// this machine.
    ///
    /// - Throws: `PeerIdentificationError` if the directory is new, and no peer or several peers
    ///   have an address of this machine. It is also thrown if another peer has such an address but
    ///   `owner` does not.
    func identifyLocalPeer(configurationPath path: String, owner: NodeID?, _ book: AddressBook)
        throws -> NodeID
    {
        let ownAddresses = try SocketAddress.ownAddresses()
        let owner = owner.flatMap(peer)
        var resolver = try NameResolver(peers.map(\.address), book)
        if let owner {
            try resolver.wait(for: [owner.address])
            if LocalPeer(owner, resolver, on: ownAddresses) != nil { return owner.id }
            // The other names could only reveal an error, which is no reason to wait long.
            try resolver.waitUntilDeadline(for: peers.map(\.address))
        } else {
            try resolver.wait(for: peers.map(\.address))
        }
        let local = peers.filter { $0.id != owner?.id }.compactMap {
            LocalPeer($0, resolver, on: ownAddresses)
        }
        if let owner, local.isEmpty { return owner.id }
        guard owner == nil, local.count == 1 else {
            let floating = peers.map(\.address).filter { name in
                resolver.floatingAddresses(of: name).contains { $0.isLocal(among: ownAddresses) }
            }
            let problems =
                floating.compactMap { resolver.failureWithAdvice(of: $0)?.description }
                + addressProblems { $0.address.literal.map { [$0] } ?? [] }
            throw PeerIdentificationError(
                path: path, owner: owner, localPeers: local, problems: problems,
                script: local.count == peers.count ? Self.launchScript(forFile: path) : nil)
        }
        return local[0].id
    }
}

/// A peer in the cluster file whose address belongs to this machine.
struct LocalPeer {
    let id: NodeID
    let host: String

    /// Whether the peer's address came from a lookup.
    let isName: Bool

    /// Whether the peer's address came from a name server, whose answer may be out of date.
    let mayBeOutdated: Bool

    fileprivate init?(
        _ peer: ClusterConfiguration.Peer, _ resolver: NameResolver,
        on ownAddresses: [SocketAddress]
    ) {
        let addresses = resolver.resolvedAddresses(of: peer.address)
        guard let here = addresses.first(where: { $0.isLocal(among: ownAddresses) }) else {
            return nil
        }
        id = peer.id
        host = peer.address.host
        isName = peer.address.isName
        mayBeOutdated = isName && !here.isLoopback
    }
}

/// The error that `raftd` reports when `--id` is missing and it cannot work out which peer to run.
struct PeerIdentificationError: Error, CustomStringConvertible {
    /// The path of the cluster file.
    let path: String

    /// The peer that the data directory belongs to, or `nil` if it belongs to no peer in the
    /// cluster file.
    ///
    /// If there is an owner, the error is that its address does not belong to this machine, while
    /// another peer's address does.
    let owner: ClusterConfiguration.Peer?

    let localPeers: [LocalPeer]

    /// Problems with the addresses in the cluster file, with one sentence per problem.
    let problems: [String]

    /// The path of `run-cluster.sh`, if that script could start all peers of the file.
    let script: String?

    /// Whether the problem may go away by itself, once the machine has its address and DNS is up to
    /// date.
    private var mayBeTransient: Bool {
        if let owner { return owner.address.isName || localPeers.allSatisfy(\.isName) }
        return localPeers.count { !$0.mayBeOutdated } <= 1
            && Set(localPeers.map(\.host)).count == localPeers.count
    }

    /// The exit status of `raftd` for this error.
    ///
    /// If the problem may be transient, the status makes a service manager try again. `raftd` uses
    /// the same status when its address is in use.
    var exitStatus: ExitStatus {
        if mayBeTransient { return .systemCallFailed }
        return owner == nil ? .usage : .badConfiguration
    }

    /// A message that describes the problem and how to fix it.
    var description: String {
        let advice =
            mayBeTransient && !localPeers.isEmpty
            ? ["a name may be outdated: start again later"] : []
        let start = script.map { ["to start all of them, run \($0)"] } ?? []
        return ([summary] + advice + problems + start).joined(separator: "; ")
    }

    private var summary: String {
        let file = path.printable
        let ids = localPeers.map(\.id)
        if let owner {
            return
                "the data directory belongs to peer \(owner.id) at \(owner.address), but \(file) "
                + "has \(ids.asPeers) on this machine; a peer keeps its id, so check the file and "
                + "--data-dir"
        }
        return localPeers.isEmpty
            ? "--id is missing, and no peer in \(file) has an address of this machine (yet)"
            : "--id is missing, and several peers in \(file) have an address of this machine: "
                + ids.commaSeparated
    }
}
