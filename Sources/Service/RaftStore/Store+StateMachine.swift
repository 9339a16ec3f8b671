package import Raft

// The store as the state machine of the replicated log.
extension Store: StateMachine {
    /// Applies an encoded transaction from the Raft log, and returns its encoded outcome.
    ///
    /// The result is empty if the command is not a valid transaction.
    package mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        guard let transaction = StoreTransaction(command) else { return [] }
        return applyTransaction(transaction, at: position).encoded
    }

    /// Encodes the whole store.
    ///
    /// The keys are sorted, so every peer produces the same bytes for the same state.
    package func snapshot() -> [UInt8] {
        var writer = ByteWriter(capacity: size + 64 * outcomes.transactions.count)
        writer.add(revision.number)
        writer.add(position.number)
        writer.add(outcomes.lastForgotten.number)
        writer.add(UInt64(outcomes.transactions.count))
        for request in outcomes.transactions {
            writer.add(request.number)
            writer.add(request.index.number)
            writer.add(byteString: outcomes.outcomes[request.number]?.encoded ?? [])
        }
        for (key, entry) in entries {
            writer.add(byteString: key.bytes)
            writer.add(entry.revision.number)
            writer.add(byteString: entry.value)
        }
        return writer.bytes
    }

    /// Restores a store from a snapshot, or returns `nil` if the bytes are not a valid snapshot.
    package init?(snapshot: [UInt8]) {
        guard let store = ByteReader.decodeValue(snapshot, Self.read) else { return nil }
        self = store
    }

    private static func read(_ reader: inout ByteReader) throws -> Store {
        var store = Store()
        store.revision = try reader.readIndex()
        store.position = try reader.readIndex()
        store.outcomes = RecentOutcomes(lastForgotten: try reader.readIndex())
        for _ in try 0..<reader.readNumber() {
            let number = try reader.readNumber()
            let index = try reader.readIndex()
            store.outcomes.recordOutcome(
                try reader.readByteString { StoreOutcome($0) }, forToken: number, at: index)
        }
        while !reader.isAtEnd {
            let key = try reader.readKey()
            let revision = try reader.readIndex()
            let value = try reader.readByteString()
            store.size += StoreLimits.storageCost(of: key, value)
            _ = store.entries.updateValue(Entry(value: value, revision: revision), forKey: key)
        }
        return store
    }
}
