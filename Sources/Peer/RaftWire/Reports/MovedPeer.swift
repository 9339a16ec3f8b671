package import Raft

/// A member that a peer hears at another address than its file has.
package struct MovedPeer: Hashable, Sendable {
    package let id: NodeID

    /// Where its datagrams come from: an IP address and a port.
    package let address: String

    /// The most that one report names: the others of seven peers.
    package static let greatestCount = 6

    package init(_ id: NodeID, at address: String) {
        self.id = id
        self.address = address
    }
}

extension FieldReader {
    func movedPeers() throws(WireError) -> [MovedPeer] {
        let entries = try textIfPresent("moved")?.split(separator: ",") ?? []
        var peers: [MovedPeer] = []
        for entry in entries.prefix(MovedPeer.greatestCount) {
            let words = entry.split(separator: "@")
            guard words.count == 2, let number = UInt64(words[0]), number <= Limits.number else {
                throw malformed("moved")
            }
            peers.append(MovedPeer(NodeID(number), at: String(words[1])))
        }
        return peers
    }
}

extension FieldWriter {
    /// Writes the peers as a text such as `2@10.0.0.2:7001`, with commas; nothing if there are none.
    mutating func write(moved peers: [MovedPeer]) {
        guard !peers.isEmpty else { return }
        write(peers.map { "\($0.id)@\($0.address)" }.joined(separator: ","), "moved")
    }
}
