internal import RaftCommandLine
package import RaftJSON

extension JSONValue {
    /// The JSON key that lists the removed peers, so that their ids are not given to other
    /// machines.
    ///
    /// The leading underscore makes `raftd` treat the key as a comment. Installed files have the
    /// key under this name, and `raftd` would refuse another one.
    package static let formerPeersKey = "_former"

    /// Creates an entry of "peers".
    package init(id: UInt64, address: String) {
        self = .object([])
        self["id"] = .number("\(id)")
        self["address"] = .string(address)
    }

    /// This object as the text of a cluster file, with a line for each setting and each peer.
    package var clusterFileText: String {
        let lines = members.map { member in
            let rows = member.value.elements.map {
                "    { \("\($0)".dropFirst().dropLast()) }"
            }
            // To `raftd`, the former peers are a comment, which may hold anything.
            let isTable =
                ["peers", Self.formerPeersKey].contains(member.key)
                && member.value.elements.allSatisfy { !$0.members.isEmpty }
            return "  \(member.key.quoted): "
                + (isTable ? "[\n\(rows.joined(separator: ",\n"))\n  ]" : "\(member.value)")
        }
        return "{\n\(lines.joined(separator: ",\n"))\n}\n"
    }
}
