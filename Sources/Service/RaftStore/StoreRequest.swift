package import RaftJSON
package import Raft

/// A client's request to the leader to read or change the store.
package enum StoreRequest: Hashable, Sendable {
    /// Asks for the store's current log position, which the client needs for a
    /// ``StoreTransaction/IdempotencyToken``.
    case position

    /// Asks the leader to apply this transaction.
    case change(StoreTransaction)

    /// Asks for the value of a key.
    ///
    /// `unless` is the revision that the client already has. If the key is still at that revision,
    /// the response is `unchanged` instead of the value.
    case value(StoreKey, unless: LogIndex?)

    /// Asks for the value of a key as soon as its revision differs from `after`.
    ///
    /// The response is `unchanged` after ``waitForChange``, or earlier if the leader does not wait.
    case nextValue(StoreKey, after: LogIndex)

    /// Asks for the keys that begin with a prefix, and also for their values if `hasValues` is
    /// true.
    case keys(withPrefix: StoreKey.Prefix, hasValues: Bool)

    /// How long the leader waits for a change before it answers `nextValue` with `unchanged`.
    ///
    /// That answer tells the client that the leader still works, so the time has to be short.
    package static let waitForChange = Duration.milliseconds(500)
}

/// The leader's response to a ``StoreRequest``.
package enum StoreResponse: Hashable, Sendable {
    case position(LogIndex)
    case outcome(StoreOutcome)
    /// The value of the requested key and its revision, or `nil` if the key does not exist.
    case value(Store.Entry?)
    /// The key still has the revision that the client already knows.
    case unchanged
    case keys(StoreListing)
    /// The leader does not understand the request, which may come from a newer release.
    case notUnderstood
}

/// A list of the keys that match a prefix, taken at a single revision of the store.
package struct StoreListing: Hashable, Sendable {
    /// One key in a listing, with its revision and the size of its value.
    package struct Element: Hashable, Sendable {
        package let key: StoreKey

        /// The revision at which the key was last written.
        package let revision: LogIndex

        /// The length of the key's value, in bytes.
        package let bytes: Int

        /// The key's value, or `nil` if the client did not ask for values.
        package let value: [UInt8]?

        package init(_ key: StoreKey, _ revision: LogIndex, bytes: Int, value: [UInt8]?) {
            self.key = key
            self.revision = revision
            self.bytes = bytes
            self.value = value
        }
    }

    /// The revision of the store at which the listing was made.
    package let revision: LogIndex

    /// The listed keys, sorted by their bytes.
    package let elements: [Element]

    package init(revision: LogIndex, elements: [Element]) {
        self.revision = revision
        self.elements = elements
    }
}

extension Store {
    /// Returns the response to a read-only request.
    ///
    /// A request for a change must go through the log, and gets `notUnderstood` here.
    package func response(to request: StoreRequest) -> StoreResponse {
        switch request {
        case .position: return .position(position)
        case .value(let key, let knownRevision):
            return knownRevision == revision(of: key) ? .unchanged : .value(entries[key])
        case .nextValue(let key, let after): return response(to: .value(key, unless: after))
        case .keys(let prefix, let hasValues):
            return .keys(makeListing(of: prefix, hasValues: hasValues))
        case .change: return .notUnderstood
        }
    }

    private func makeListing(of prefix: StoreKey.Prefix, hasValues: Bool) -> StoreListing {
        let elements = entries.elements(withPrefix: prefix).map { key, entry in
            StoreListing.Element(
                key, entry.revision, bytes: entry.value.count, value: hasValues ? entry.value : nil)
        }
        return StoreListing(revision: revision, elements: elements)
    }

    /// Returns whether a listing is so short that making it costs less than passing it to another
    /// thread.
    ///
    /// The limit is about 50 keys. Even a listing for each of the socket's 256 clients then adds up
    /// to only 1 MiB of keys and values, which delays no heartbeat.
    package func isListingShort(of prefix: StoreKey.Prefix, hasValues: Bool) -> Bool {
        var room = 4_096
        for (key, entry) in entries.elements(withPrefix: prefix) {
            room -= StoreLimits.storageCost(of: key, hasValues ? entry.value : [])
            if room < 0 { return false }
        }
        return true
    }
}

extension StoreListing {
    /// The listing as a JSON object, with the keys sorted by their bytes.
    package var json: [UInt8] {
        var writer = JSONWriter()
        write(to: &writer)
        return writer.object
    }

    /// Writes the store's revision and the sorted keys as fields of a JSON object.
    package func write(to writer: inout JSONWriter) {
        writer.write(revision.number, "revision")
        writer.writeList(of: elements, "keys") { element, writer in
            writer.write("\(element.key)", "key")
            writer.write(element.revision.number, "revision")
            writer.write(UInt64(element.bytes), "bytes")
            if let value = element.value { writer.write(value: value) }
        }
    }
}

extension JSONWriter {
    /// Writes a stored value as the field `value` if it is valid UTF-8, and otherwise in Base64 as
    /// the field `value64`.
    package mutating func write(value: [UInt8]) {
        if let text = String(validating: value, as: UTF8.self) {
            write(text, "value")
        } else {
            write(Base64.encode(value), "value64")
        }
    }
}
