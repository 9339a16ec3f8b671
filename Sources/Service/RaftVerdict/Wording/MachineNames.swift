internal import RaftCommandLine
package import Raft
package import RaftClient
package import RaftConfiguration

/// Turns peer ids into the machine names that an operator knows, for use in messages.
///
/// A peer is called by its host name if possible, as in `db-2`. If several peers share a host, the
/// id is used instead, as in `peer 2`.
package struct MachineNames {
    private let peers: [ClusterConfiguration.Peer]

    /// The IP address that each peer's host name resolves to, in the order of the cluster file.
    ///
    /// An element is `nil` if the address is not known.
    package var resolvedAddresses: [String?] = []

    /// Whether several peers have the same host, as in a cluster that runs on a single machine.
    package let hasSharedHosts: Bool

    package init(_ configuration: ClusterConfiguration) { self.init(configuration.peers) }

    fileprivate init(_ peers: [ClusterConfiguration.Peer]) {
        self.peers = peers
        hasSharedHosts = Set(peers.map(\.address.host)).count < peers.count
    }

    /// Returns the short name of a peer's machine, such as `db-2` or `10.0.1.12`.
    ///
    /// If peers share a host, the name is based on the id, as in `peer 2`.
    package func name(of id: NodeID) -> String {
        guard let peer = peers.first(where: { $0.id == id }), !hasSharedHosts else {
            return "peer \(id)"
        }
        return peer.address.host
    }

    /// Returns the name of a peer's machine for the beginning of a sentence, such as `db-2` or
    /// `Peer 2`.
    package func sentenceInitialName(of id: NodeID) -> String {
        hasSharedHosts ? "Peer \(id)" : name(of: id)
    }

    /// Returns the name of a peer's machine together with a second way to identify it.
    ///
    /// Examples are `db-2 (10.0.1.12)`, `10.0.1.12 (peer 2)` and `peer 2 (127.0.0.1:7002)`.
    package func nameWithAddress(of id: NodeID) -> String {
        guard let index = peers.firstIndex(where: { $0.id == id }) else { return "peer \(id)" }
        let address = peers[index].address
        if hasSharedHosts { return "peer \(id) (\(address))" }
        guard address.isName else { return "\(address.host) (peer \(id))" }
        let known = resolvedAddresses.indices.contains(index) ? resolvedAddresses[index] : nil
        // Debian resolves a machine's own name to 127.0.1.1, which identifies no machine.
        guard let known, !known.hasPrefix("127."), known != "::1" else { return address.host }
        return "\(address.host) (\(known))"
    }

    /// Lists the peers' machines with the given conjunction, as in `db-1, db-2 or db-3`.
    package func joinedNames(_ ids: [NodeID], conjunction: String) -> String {
        ids.map(name).joinedAsList(with: conjunction)
    }

    /// Lists the peers for use in a sentence, as in `db-1 and db-3`.
    ///
    /// If the hosts have no names, the ids are used, as in `peers 1 and 3`.
    package func namesJoinedByAnd(_ ids: [NodeID]) -> String {
        usesHostNames ? joinedNames(ids, conjunction: "and") : ids.asPeers
    }

    /// Lists the peers with the matching verb, as in `db-1 is` or `db-1 and db-3 are`.
    package func namesAre(_ ids: [NodeID]) -> String {
        "\(namesJoinedByAnd(ids)) \(ids.count == 1 ? "is" : "are")"
    }

    /// Lists the peers as alternatives, as in `db-1 or db-3` or `peer 1 or peer 3`.
    ///
    /// The names are the same as in ``namesJoinedByAnd(_:)``.
    func namesJoinedByOr(_ ids: [NodeID]) -> String {
        ids.map { namesJoinedByAnd([$0]) }.joinedAsList(with: "or")
    }

    /// Returns the word that selects a peer on the command line of `raftctl`, such as `db-2` or `2`.
    package func argument(for id: NodeID) -> String {
        usesHostNames && peers.contains { $0.id == id } ? name(of: id) : "\(id)"
    }

    /// Describes a leader and its term, as in `db-2 leads term 4` or `peer 2 leads term 4`.
    package func describe(_ leadership: LeaderAndTerm) -> String {
        "\(namesJoinedByAnd([leadership.leader])) leads term \(leadership.term)"
    }

    /// Replaces ids such as `peer 2` with machine names such as `db-2` in a message that a peer has
    /// written.
    ///
    /// The text after a colon is left alone, because it quotes an error that may be about the ids
    /// in a file.
    package func replacingIDs(in sentence: String) -> String {
        let end = sentence.firstIndex(of: ":") ?? sentence.endIndex
        var words: [String] = []
        for word in sentence[..<end].split(separator: " ", omittingEmptySubsequences: false) {
            let digits = word.prefix(while: \.isNumber)
            if words.last == "peer", let number = UInt64(digits) {
                words[words.count - 1] =
                    namesJoinedByAnd([NodeID(number)]) + word.dropFirst(digits.count)
            } else {
                words.append(String(word))
            }
        }
        return words.joined(separator: " ") + sentence[end...]
    }

    /// Returns whether the given peers all have loopback addresses, in which case the network
    /// cannot be at fault.
    package func areLoopback(_ ids: [NodeID]) -> Bool {
        ids.allSatisfy { id in peers.contains { $0.id == id && $0.address.isLoopback } }
    }

    /// Whether messages refer to the peers by their host names instead of their ids.
    package var usesHostNames: Bool { !hasSharedHosts && peers.contains(where: \.address.isName) }
}

extension ClusterView {
    /// The names that messages use for the peers' machines.
    package var machines: MachineNames { MachineNames(peers.map(\.peer)) }
}
