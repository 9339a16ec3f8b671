internal import RaftJSON
package import Raft

/// The error of a request, for clients over HTTP and for `raftctl`.
package struct StoreProblem: Error, Hashable, Sendable {
    /// The kind of an error, in one word for programs.
    ///
    /// All kinds except ``unknown`` mean that certainly nothing was changed.
    package enum Kind: String, Hashable, Sendable {
        case badRequest, notFound, methodNotAllowed, forbidden, conflict, tooLarge, full
        /// The leadership that the request belongs to is over.
        case fenced
        /// The request comes from a standby, which has no leadership yet.
        case standby
        /// The leader is busy: try again.
        case busy
        /// The changes may have been made, or not.
        case unknown
    }

    package let kind: Kind

    /// A sentence for people, with the remedy if that is not clear.
    package var message: String

    /// The key that the error is about, if there is one.
    package var key: StoreKey?

    /// The revision that was found; zero if the key is not there.
    package var revision: LogIndex?

    /// The limit that was exceeded.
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

    /// The error as a JSON object.
    package var object: [UInt8] {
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
    /// The store has no such key.
    package static func missing(_ key: StoreKey) -> StoreProblem {
        StoreProblem(.notFound, "the store has no key \("\(key)".quoted)", key: key)
    }

    /// The error for something that exceeds its limit.
    package static func tooLarge(_ subject: String, limit: Int, _ unit: String = "bytes") -> Self {
        StoreProblem(.tooLarge, "\(subject) has at most \(limit) \(unit)", limit: limit)
    }
}

extension StoreOutcome {
    /// Why the request has not taken effect; `nil` if it has.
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
    /// Why the request must not be proposed; `nil` if it may be.
    package var problem: StoreProblem? {
        if let repeatedKey {
            return StoreProblem(
                .badRequest, "a request changes each key at most once", key: repeatedKey)
        }
        switch exceededLimit {
        case nil: return nil
        case StoreLimits.requestParts?:
            return .tooLarge(
                "a request", limit: StoreLimits.requestParts, "conditions and changes")
        case StoreLimits.valueBytes?:
            return .tooLarge("a value", limit: StoreLimits.valueBytes)
        case let limit?: return .tooLarge("a request", limit: limit, "bytes of keys and values")
        }
    }
}

extension StoreKey {
    /// Makes a key of these bytes.
    ///
    /// - Throws: The reason why they are no valid key.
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
