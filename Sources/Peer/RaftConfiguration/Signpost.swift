internal import RaftAuthentication
package import RaftPOSIX
package import Raft

/// Tells the clients on a peer's machine where the peer listens, if its file omits or moves it.
///
/// When all ports change at once, no address of the new file answers until the first restart. The
/// name of a signpost has a digest of that file's addresses, so that a client never follows it to
/// another cluster of the same name.
package struct Signpost: Hashable, Sendable {
    package let id: NodeID
    package let address: SocketAddress

    package init(_ id: NodeID, at address: SocketAddress) {
        self.id = id
        self.address = address.isWildcard ? .loopback(address.family, port: address.port) : address
    }

    /// The name that the peer holds for the clients with this file.
    package func name(for file: ClusterConfiguration) -> String {
        "\(Self.prefix(for: file))\(id)/\(address)"
    }

    /// The signposts on this machine for the clients with this file.
    package static func all(for file: ClusterConfiguration) -> [Signpost] {
        let own = (try? SocketAddress.ownAddresses()) ?? []
        return LocalName.endings(after: prefix(for: file)).sorted().compactMap { ending in
            let words = ending.split(separator: "/")
            guard words.count == 2, let number = UInt64(words[0]), number <= Term.last.number,
                let address = SocketAddress(text: String(words[1])), address.isLocal(among: own)
            else { return nil }
            return Signpost(NodeID(number), at: address)
        }
    }

    private static func prefix(for file: ClusterConfiguration) -> String {
        let lines = [file.cluster] + file.listed.map { "\($0.id) \($0.address)" }.sorted()
        let digest = SHA256.digest(of: Array(lines.joined(separator: "\n").utf8))
        return "raft/\(digest.description.prefix(16))/"
    }
}
