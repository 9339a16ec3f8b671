internal import RaftAuthentication
package import RaftPOSIX
package import Raft

/// A peer's announcement of its actual address to the clients on the same machine.
///
/// It is needed when the cluster file omits the peer or lists another address for it. The peer
/// publishes the redirect by binding an abstract Unix socket, whose name contains the peer's id and
/// address.
///
/// Suppose that an operator changes the port of every peer from 7001 to 7002. Until the first peer
/// restarts, no address in the new file responds, and `raftctl` could not reach the cluster at all.
/// The redirect tells it that the local peer is still on port 7001.
///
/// The socket's name also contains a digest of the new file's addresses, so that a client never
/// follows a redirect to another cluster with the same name.
package struct LocalRedirect: Hashable, Sendable {
    package let id: NodeID
    package let address: SocketAddress

    package init(_ id: NodeID, at address: SocketAddress) {
        self.id = id
        self.address = address.isWildcard ? .loopback(address.family, port: address.port) : address
    }

    /// Returns the name of the abstract Unix socket that publishes this redirect.
    ///
    /// The name contains a digest of `file`, so only clients with a matching cluster file find it.
    package func socketName(for file: ClusterConfiguration) -> String {
        "\(Self.socketNamePrefix(for: file))\(id)/\(address)"
    }

    /// Returns the redirects that peers on this machine have published.
    ///
    /// Only redirects that are meant for users of the cluster file `file` are included.
    package static func all(for file: ClusterConfiguration) -> [LocalRedirect] {
        let own = (try? SocketAddress.ownAddresses()) ?? []
        return AbstractSocketName.publishedSuffixes(after: socketNamePrefix(for: file)).sorted()
            .compactMap { ending in
                let words = ending.split(separator: "/")
                guard words.count == 2, let number = UInt64(words[0]), number <= Term.last.number,
                    let address = SocketAddress(text: String(words[1])), address.isLocal(among: own)
                else { return nil }
                return LocalRedirect(NodeID(number), at: address)
            }
    }

    private static func socketNamePrefix(for file: ClusterConfiguration) -> String {
        let lines = [file.cluster] + file.listedPeers.map { "\($0.id) \($0.address)" }.sorted()
        let digest = SHA256.digest(of: Array(lines.joined(separator: "\n").utf8))
        return "raft/\(digest.description.prefix(16))/"
    }
}
