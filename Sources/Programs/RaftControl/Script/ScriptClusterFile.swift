internal import Raft
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftText

/// A valid cluster file, from which `run-cluster.sh` derives the file of the peers that it starts.
///
/// For example, `./run-cluster.sh 5` adds two peers to a file of three. All five must read the
/// derived file, or they would compute the wrong majority. The file is edited as JSON, so that all
/// other settings are preserved.
struct ScriptClusterFile {
    let configuration: ClusterConfiguration
    private let json: JSONValue

    init(_ bytes: [UInt8], named name: String) throws {
        configuration = try ClusterConfiguration(json: bytes, fileName: name)
        json = try JSONParser.parseValue(bytes)
    }

    var size: Int { configuration.peers.count }

    /// The path of the key file as it is written, or `nil` if it is absolute or missing.
    var relativeKeyFile: String? {
        json["keyFile"]?.text.flatMap { $0.utf8.starts(with: "/".utf8) ? nil : $0 }
    }

    /// Returns this file with its first `count` peers.
    ///
    /// If it has too few, the others get the host of the last peer, and the ids and ports after the
    /// highest ones.
    func resized(to count: Int) throws -> Self {
        var peers = Array((json["peers"]?.elements ?? []).prefix(count))
        guard count > size, let last = configuration.peers.last else {
            return try setting("peers", to: .list(peers))
        }
        let id = configuration.peers.map(\.id.number).nextUnused(atMost: Term.last.number)
        let port = configuration.peers.map(\.address.port).nextUnused(atMost: .max)
        peers.append(JSONValue(id: id, address: "\(last.address.withPort(port) ?? last.address)"))
        return try setting("peers", to: .list(peers)).resized(to: count)
    }

    /// Returns this file, which is in the working directory, in a form that can be saved elsewhere.
    func withAbsoluteKeyFile() throws -> Self {
        guard let relativeKeyFile else { return self }
        let path = "\(FileUtilities.realPath("."))/\(relativeKeyFile)"
        return try setting("keyFile", to: .string(path))
    }

    private func setting(_ key: String, to value: JSONValue) throws -> Self {
        var json = json
        json[key] = value
        return try Self(Array(json.clusterFileText.utf8), named: ClusterConfiguration.localPath)
    }

    func save(as path: String) throws {
        try FileUtilities.replace(path, with: Array(json.clusterFileText.utf8))
    }

    /// Returns why a reload is not enough for a running cluster to use this file, or `nil` if it is.
    func reasonAgainstReload(_ running: ClusterConfiguration) -> String? {
        // Peers may either join or leave in one change, and the others must keep their addresses.
        let kept = running.peers.filter { configuration.peer($0.id)?.address == $0.address }
        guard kept.count == min(size, running.peers.count) else {
            return "the ids or addresses in cluster.json differ from those of the running peers"
        }
        // `unsigned` is made to be changed on one peer after the other.
        return running.settingsRequiringRestart(of: kept[0].id, toApply: configuration)
            .first { $0 != "unsigned" }
            .map { "\"\($0)\" has changed in cluster.json, and all peers must agree on it" }
    }

    /// Returns whether this file has the name and the ids of a running cluster, so that its peers
    /// can restart with the file and keep their data.
    func describesSameCluster(as running: ClusterConfiguration) -> Bool {
        configuration.cluster == running.cluster
            && Set(configuration.peers.map(\.id)) == Set(running.peers.map(\.id))
    }

    /// Returns whether these peers can continue with the data of a cluster that had these members.
    ///
    /// They can if peers were either added or removed. For example, the data of the members 1, 2
    /// and 3 can be used by peers 1 to 5, but not by peers 2, 3 and 4.
    func canContinue(fromMembers members: [String]) -> Bool {
        configuration.peers.count { members.contains("\($0.id)") } == min(size, members.count)
    }

    /// Returns the addresses at which a peer may listen, and throws if it is on another machine.
    func localAddresses(of peer: ClusterConfiguration.Peer) throws -> [SocketAddress] {
        let own = try SocketAddress.ownAddresses()
        let found = try? resolve(host: peer.address.host, port: peer.address.port)
        if let local = found?.filter({ $0.isLocal(among: own) }), !local.isEmpty { return local }
        let problem = found == nil ? "cannot be resolved" : "is not on this machine"
        throw CommandError(
            "peer \(peer.id) in cluster.json is at \(peer.address), which \(problem). This script "
                + "starts all peers here, so give them addresses such as 127.0.0.1:7001",
            status: .badConfiguration)
    }

    /// Returns the path of the key file, and a line `ID PORT SOCKET...` for each peer.
    ///
    /// The path is escaped for `printf %b`, and is empty if the cluster has no keys. The sockets
    /// are the addresses in `/proc/net/udp` that show that the peer's port is in use.
    func linesForScript() throws -> [String] {
        let keyFile = (configuration.keyFile ?? "").replacing(text: "\\", with: "\\\\")
            .replacing(text: "\n", with: "\\n")
        let peers = try configuration.peers.map { peer in
            let port = peer.address.port
            let addresses = try localAddresses(of: peer)
            let wildcards = [addresses[0].family, .ipv6].map {
                SocketAddress.wildcard($0, port: port)
            }
            let sockets = (addresses + wildcards).map(\.kernelNotation)
            return "\(peer.id) \(port) \(sockets.joined(separator: " "))"
        }
        return [keyFile] + peers
    }
}

extension Array where Element: FixedWidthInteger, Element.Stride: SignedInteger {
    /// Returns the number after the highest one or, if that is above `limit`, the highest number
    /// that is still free.
    fileprivate func nextUnused(atMost limit: Element) -> Element {
        if let highest = self.max(), highest < limit { return highest + 1 }
        return (0..<limit).last { !contains($0) } ?? 0
    }
}

extension SocketAddress {
    /// The address as `/proc/net/udp` shows it, such as `0100007F:1B59` for `127.0.0.1:7001`.
    fileprivate var kernelNotation: String {
        let words: [UInt32] =
            switch host {
            case .ipv4(let bits): [bits]
            case .ipv6(let high, let low, _):
                [high >> 32, high, low >> 32, low].map { UInt32(truncatingIfNeeded: $0) }
            }
        let digits = words.map { Hexadecimal.text(of: $0.bigEndian) }.joined()
        return "\(digits):\(Hexadecimal.text(of: port))".uppercased()
    }
}
