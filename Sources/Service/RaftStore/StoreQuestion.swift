package import RaftJSON
package import Raft

/// A question of a client to the leader about the store.
package enum StoreQuestion: Hashable, Sendable {
    /// Asks for the position of the log, which a request has to name if it may arrive twice
    /// (``StoreTransaction/Once``).
    case position

    /// Makes these changes.
    case change(StoreTransaction)

    /// Asks for the value of a key, unless the key still has this revision.
    case value(StoreKey, unless: LogIndex?)

    /// Asks for the keys that begin with a prefix, and for their values if these are wanted.
    case keys(withPrefix: StoreKey.Prefix, hasValues: Bool)
}

/// The leader's answer to a question.
package enum StoreAnswer: Hashable, Sendable {
    case position(LogIndex)
    case outcome(StoreOutcome)
    /// A value and its revision; `nil` if the key is missing.
    case value(Store.Entry?)
    case unchanged
    case keys(StoreListing)
    /// The leader does not know this question, which may be that of a later version.
    case notUnderstood
}

/// Some keys as of one revision of the store.
package struct StoreListing: Hashable, Sendable {
    package struct Element: Hashable, Sendable {
        package let key: StoreKey

        /// The revision of its last change.
        package let revision: LogIndex

        /// The length of its value.
        package let bytes: Int

        /// Its value, if that was wanted.
        package let value: [UInt8]?

        package init(_ key: StoreKey, _ revision: LogIndex, bytes: Int, value: [UInt8]?) {
            self.key = key
            self.revision = revision
            self.bytes = bytes
            self.value = value
        }
    }

    /// The store's revision.
    package let revision: LogIndex

    /// The keys, not sorted: sorting many takes long, and the client has more time than the leader.
    package let elements: [Element]

    package init(revision: LogIndex, elements: [Element]) {
        self.revision = revision
        self.elements = elements
    }
}

extension Store {
    /// The answer to a question that changes nothing.
    package func answer(to question: StoreQuestion) -> StoreAnswer {
        switch question {
        case .position: .position(position)
        case .value(let key, let revision):
            revision == entries[key]?.revision ?? .zero ? .unchanged : .value(entries[key])
        case .keys(let prefix, let hasValues): .keys(listing(of: prefix, hasValues: hasValues))
        case .change: .notUnderstood
        }
    }

    private func listing(of prefix: StoreKey.Prefix, hasValues: Bool) -> StoreListing {
        var elements: [StoreListing.Element] = []
        for (key, entry) in entries where key.bytes.starts(with: prefix.bytes) {
            elements.append(
                StoreListing.Element(
                    key, entry.revision, bytes: entry.value.count,
                    value: hasValues ? entry.value : nil))
        }
        return StoreListing(revision: revision, elements: elements)
    }
}

extension StoreListing {
    /// The keys in the order of their bytes, as a JSON object.
    package var object: [UInt8] {
        var writer = JSONWriter()
        write(to: &writer)
        return writer.object
    }

    /// Adds the fields of ``object``.
    package func write(to writer: inout JSONWriter) {
        writer.write(revision.number, "revision")
        writer.writeList(of: elements.sorted { $0.key < $1.key }, "keys") { element, writer in
            writer.write("\(element.key)", "key")
            writer.write(element.revision.number, "revision")
            writer.write(UInt64(element.bytes), "bytes")
            if let value = element.value { writer.write(value: value) }
        }
    }
}

extension JSONWriter {
    /// Adds a value of the store: as text if it is UTF-8, in Base64 otherwise.
    package mutating func write(value: [UInt8]) {
        if let text = String(validating: value, as: UTF8.self) {
            write(text, "value")
        } else {
            write(Base64.text(of: value), "value64")
        }
    }
}
