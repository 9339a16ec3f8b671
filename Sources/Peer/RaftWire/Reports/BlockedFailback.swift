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

extension FieldReader {
    /// Reads items such as `2:coldPeer`, and skips those that only a later release understands.
    func blockedFailbacks() throws(WireError) -> [BlockedFailback] {
        let items = try textIfPresent("failbackBlockers")?.split(separator: ",") ?? []
        return items.compactMap { item in
            let words = item.split(separator: ":")
            guard words.count == 2, let id = UInt64(words[0]), id <= Limits.maximumNumber,
                let blocker = FailbackBlocker(rawValue: String(words[1]))
            else { return nil }
            return BlockedFailback(to: NodeID(id), by: blocker)
        }
    }
}

extension FieldWriter {
    mutating func write(_ failbacks: [BlockedFailback]) {
        guard !failbacks.isEmpty else { return }
        let items = failbacks.map { "\($0.target):\($0.blocker.rawValue)" }
        write(items.joined(separator: ","), "failbackBlockers")
    }
}
