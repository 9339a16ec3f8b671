package import Raft

/// A member that sends its datagrams from an address other than the one in the cluster file.
///
/// Each peer judges this by its own copy of the file.
package struct MovedPeer: Hashable, Sendable {
    package let id: NodeID

    /// The IP address and port that the member's datagrams come from.
    package let address: String

    /// The maximum number of moved members in one report.
    ///
    /// It covers all other members of a cluster of seven.
    package static let maximumPerReport = 6

    package init(_ id: NodeID, at address: String) {
        self.id = id
        self.address = address
    }
}

/// An item looks like `2@10.0.0.2:7001`.
extension MovedPeer: ListItem {
    static func readList(from fields: FieldReader, _ key: String) throws(WireError) -> [Self] {
        let entries = try fields.textIfPresent(key)?.split(separator: ",") ?? []
        var peers: [MovedPeer] = []
        for entry in entries.prefix(MovedPeer.maximumPerReport) {
            let words = entry.split(separator: "@")
            guard words.count == 2, let number = UInt64(words[0]),
                number <= Limits.maximumNumber
            else {
                throw fields.malformedError(key)
            }
            peers.append(MovedPeer(NodeID(number), at: String(words[1])))
        }
        return peers
    }

    static func write(_ list: [Self], to fields: inout FieldWriter, _ key: String) {
        fields.write(list.map { "\($0.id)@\($0.address)" }.joined(separator: ","), key)
    }
}
