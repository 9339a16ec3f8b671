import RaftCommandLine
import RaftPOSIX
import Raft
import RaftConfiguration

extension ClusterConfiguration {
    /// The one peer that has an address of this machine.
    ///
    /// - Throws: ``UnclearPeer`` if there is none, or if there are several.
    func onlyPeerHere(named path: String) throws -> NodeID {
        let own = try SocketAddress.ownAddresses()
        let local = peers.filter { peer in
            let addresses = try? resolve(host: peer.address.host, port: peer.address.port)
            return (addresses ?? []).contains { $0.isLocal(among: own) }
        }
        guard local.count == 1 else {
            let problems = addressProblems { $0.address.literal.map { [$0] } ?? [] }
            throw UnclearPeer(path: path, local: local.map(\.id), problems: problems)
        }
        return local[0].id
    }
}

/// It is unclear which peer to run: none has an address of this machine, or several have.
struct UnclearPeer: Error, CustomStringConvertible {
    /// The path of the configuration.
    let path: String

    let local: [NodeID]

    /// Problems with the addresses, a sentence each.
    let problems: [String]

    /// The status, with which a service manager tries again if no peer has an address of this
    /// machine.
    ///
    /// The machine may get its address later. An address that is taken has the same status.
    var exitStatus: ExitStatus { local.isEmpty ? .systemCallFailed : .usage }

    /// The problem and its remedy.
    var description: String {
        let found =
            local.isEmpty
            ? "no peer in \(path.printable) has an address of this machine (yet)"
            : "several peers in \(path.printable) have an address of this machine: "
                + local.map(\.description).joined(separator: ", ")
        return (["--id is missing, and \(found)"] + problems).joined(separator: "; ")
    }
}
