package import Raft

// The store as the state machine of the replicated log.
extension Store: StateMachine {
    /// Applies a request; the response is its outcome, or empty if the command is no valid request.
    package mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        guard let request = StoreTransaction(command) else { return [] }
        return apply(request, at: position).encoded
    }

    /// The whole store as bytes, which are the same on all peers.
    package func snapshot() -> [UInt8] {
        var writer = ByteWriter(capacity: size + 64 * outcomes.requests.count)
        writer.add(revision.number)
        writer.add(position.number)
        writer.add(outcomes.lastForgotten.number)
        writer.add(UInt64(outcomes.requests.count))
        for request in outcomes.requests {
            writer.add(request.number)
            writer.add(request.index.number)
            writer.add(text: outcomes.outcomes[request.number]?.encoded ?? [])
        }
        for key in keys() {
            guard let entry = entries[key] else { continue }
            writer.add(text: key.bytes)
            writer.add(entry.revision.number)
            writer.add(text: entry.value)
        }
        return writer.bytes
    }

    /// Restores the store from a snapshot; `nil` if the bytes are no valid snapshot.
    package init?(snapshot: [UInt8]) {
        guard let store = ByteReader.decode(snapshot, Self.read) else { return nil }
        self = store
    }

    private static func read(_ reader: inout ByteReader) throws -> Store {
        var store = Store()
        (store.revision, store.position) = try (reader.index(), reader.index())
        store.outcomes = RememberedOutcomes(lastForgotten: try reader.index())
        for _ in try 0..<reader.number() {
            let (number, index) = try (reader.number(), reader.index())
            store.outcomes.add(try reader.text { StoreOutcome($0) }, of: number, at: index)
        }
        while !reader.isAtEnd {
            let (key, revision, value) = try (reader.key(), reader.index(), reader.text())
            store.size += StoreLimits.cost(of: key, value)
            store.entries[key] = Entry(value: value, revision: revision)
        }
        return store
    }
}
