internal import RaftJSON
package import Raft

/// A failback that waits for something whose end is not known.
package struct BlockedFailback: Hashable, Sendable {
    package let target: NodeID
    package let blocker: FailbackBlocker

    package init(to target: NodeID, by blocker: FailbackBlocker) {
        self.target = target
        self.blocker = blocker
    }
}

extension BlockedFailback: ListItem {
    /// Reads items such as `2:coldPeer`, and skips those that only a later release understands.
    static func readList(from fields: FieldReader, _ key: String) throws(WireError) -> [Self] {
        let items = try fields.textIfPresent(key)?.split(separator: ",") ?? []
        return items.compactMap { item in
            let words = item.split(separator: ":")
            guard words.count == 2, let id = UInt64(words[0]), id <= Limits.maximumNumber,
                let blocker = FailbackBlocker(rawValue: String(words[1]))
            else { return nil }
            return BlockedFailback(to: NodeID(id), by: blocker)
        }
    }

    static func write(_ list: [Self], to fields: inout FieldWriter, _ key: String) {
        guard fields.isPrinting else {
            let items = list.map { "\($0.target):\($0.blocker.rawValue)" }
            return fields.write(items.joined(separator: ","), key)
        }
        fields.json.writeObject(key) { json in
            for item in list { json.write(item.blocker.rawValue, "\(item.target)") }
        }
    }
}
