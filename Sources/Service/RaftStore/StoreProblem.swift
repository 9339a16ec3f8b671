internal import RaftJSON
package import Raft

/// An error from a request to the store, in the form that HTTP clients and `raftctl` receive.
package struct StoreProblem: Error, Hashable, Sendable {
    /// The category of a store error, as a single word that programs can match.
    ///
    /// Every kind except ``unknown`` guarantees that nothing was changed.
    package enum Kind: String, Hashable, Sendable {
        case badRequest, notFound, methodNotAllowed, forbidden, conflict, tooLarge, full
        /// The request belongs to a term of leadership that has ended.
        case fenced
        /// The request comes from a standby, which is a service that has no lease yet.
        case standby
        /// The leader cannot take the request at the moment, and the client should try again.
        case busy
        /// The changes may or may not have been made.
        case unknown
    }

    package let kind: Kind

    /// A description of the error for people, which includes the remedy unless that is obvious.
    package var message: String

    /// The key that caused the error, or `nil` if the error is not about a particular key.
    package var key: StoreKey?

    /// The key's actual revision in a conflict, which is zero if the key does not exist.
    ///
    /// It is `nil` for other errors.
    package var revision: LogIndex?

    /// The size limit that was exceeded, or `nil` if the error is not about a limit.
    package var limit: Int?

    package init(
        _ kind: Kind, _ message: String, key: StoreKey? = nil, revision: LogIndex? = nil,
        limit: Int? = nil
    ) {
        self.kind = kind
        self.message = message
        self.key = key
        self.revision = revision
        self.limit = limit
    }

    /// The error, encoded as a JSON object.
    package var json: [UInt8] {
        var writer = JSONWriter()
        writer.write(kind.rawValue, "error")
        writer.write(message, "message")
        if let key { writer.write("\(key)", "key") }
        if let revision { writer.write(revision.number, "revision") }
        if let limit { writer.write(UInt64(limit), "limit") }
        return writer.object
    }
}

extension StoreProblem {
    /// Returns the error for a key that does not exist in the store.
    package static func keyNotFound(_ key: StoreKey) -> StoreProblem {
        StoreProblem(.notFound, "the store has no key \("\(key)".quoted)", key: key)
    }

    /// Returns the error for a key, a value or a request that exceeds its size limit.
    package static func tooLarge(_ subject: String, limit: Int, _ unit: String = "bytes") -> Self {
        StoreProblem(.tooLarge, "\(subject) has at most \(limit) \(unit)", limit: limit)
    }
}

extension StoreOutcome {
    /// The error that explains why the transaction did not take effect, or `nil` if it succeeded.
    package var problem: StoreProblem? {
        switch self {
        case .done: nil
        case .conflict(let key, let revision):
            StoreProblem(
                .conflict,
                "nothing was changed: "
                    + (revision == .zero
                        ? "the store has no key \("\(key)".quoted)"
                        : "the key \("\(key)".quoted) is there, with revision \(revision)"),
                key: key, revision: revision)
        case .fenced(let term):
            StoreProblem(
                .fenced,
                "this leadership cannot change anything, because the current term is \(term)")
        case .full:
            StoreProblem(
                .full,
                "the store is full: it has room for \(StoreLimits.storeBytes) bytes; delete some "
                    + "keys, for example with raftctl delete --prefix",
                limit: StoreLimits.storeBytes)
        case .forgotten:
            StoreProblem(
                .unknown,
                "the outcome is unknown: too many other changes came before this request; raftctl get "
                    + "shows whether an earlier copy of it took effect")
        }
    }
}

extension StoreTransaction {
    /// The error that makes this transaction invalid, or `nil` if the transaction may be proposed.
    package var problem: StoreProblem? {
        if let repeatedKey {
            return StoreProblem(
                .badRequest, "a request changes each key at most once", key: repeatedKey)
        }
        var bytes = conditions.reduce(0) { $0 + $1.key.bytes.count }
        for change in changes {
            bytes += change.key.bytes.count
            guard case .put(_, let value) = change else { continue }
            guard value.count <= StoreLimits.valueBytes else {
                return .tooLarge("a value", limit: StoreLimits.valueBytes)
            }
            bytes += value.count
        }
        guard conditions.count + changes.count <= StoreLimits.requestParts else {
            return .tooLarge("a request", limit: StoreLimits.requestParts, "conditions and changes")
        }
        guard bytes > StoreLimits.requestBytes else { return nil }
        return .tooLarge("a request", limit: StoreLimits.requestBytes, "bytes of keys and values")
    }
}

extension StoreKey {
    /// Creates a key from its bytes.
    ///
    /// - Throws: An error that explains why the bytes are not a valid key.
    package init(checking bytes: [UInt8]) throws(StoreProblem) {
        guard bytes.count <= StoreLimits.keyBytes else {
            throw .tooLarge("a key", limit: StoreLimits.keyBytes)
        }
        guard let key = StoreKey(bytes) else {
            throw StoreProblem(
                .badRequest,
                bytes.isEmpty ? "the key is empty" : "a key is UTF-8 without control characters")
        }
        self = key
    }
}
