package import Raft

/// A change of one key.
package enum StoreChange: Hashable, Sendable {
    case put(StoreKey, value: [UInt8])
    case delete(StoreKey)

    package var key: StoreKey {
        switch self {
        case .put(let key, _), .delete(let key): key
        }
    }
}

/// A condition for a request to take effect.
package struct StoreCondition: Hashable, Sendable {
    /// The expected state of a key.
    package enum Expectation: Hashable, Sendable {
        /// The key has this revision; ``LogIndex/zero`` means that there is no such key.
        case revision(LogIndex)

        /// There is such a key.
        case present
    }

    package let key: StoreKey

    package let expected: Expectation

    package init(_ key: StoreKey, _ expected: Expectation) {
        self.key = key
        self.expected = expected
    }

    /// Whether a key with this revision meets the condition.
    func isMet(by found: LogIndex) -> Bool {
        switch expected {
        case .revision(let revision): revision == found
        case .present: found > .zero
        }
    }
}

/// Changes that take effect together, if all conditions are met.
package struct StoreTransaction: Hashable, Sendable {
    /// The identity of a request that may arrive twice, or late.
    package struct Once: Hashable, Sendable {
        /// A random number, the same in all copies of the request.
        package let number: UInt64

        /// A ``Store/position`` that the client read before it made the request.
        ///
        /// So all copies of the request are later entries of the log.
        package let since: LogIndex

        package init(number: UInt64, since: LogIndex) {
            self.number = number
            self.since = since
        }
    }

    /// The identity of the request; `nil` if it cannot arrive twice, as on a stream.
    package let once: Once?

    /// The only term in which it may take effect; `nil` for any.
    package let term: Term?

    package let conditions: [StoreCondition]

    /// The changes; no key appears twice.
    package let changes: [StoreChange]

    package init(
        once: Once? = nil, term: Term?, conditions: [StoreCondition] = [], changes: [StoreChange]
    ) {
        self.once = once
        self.term = term
        self.conditions = conditions
        self.changes = changes
    }

    /// The limit that the request exceeds; `nil` if it may be proposed.
    package var exceededLimit: Int? {
        var bytes = conditions.reduce(0) { $0 + $1.key.bytes.count }
        for change in changes {
            bytes += change.key.bytes.count
            guard case .put(_, let value) = change else { continue }
            guard value.count <= StoreLimits.valueBytes else { return StoreLimits.valueBytes }
            bytes += value.count
        }
        guard conditions.count + changes.count <= StoreLimits.requestParts else {
            return StoreLimits.requestParts
        }
        return bytes > StoreLimits.requestBytes ? StoreLimits.requestBytes : nil
    }

    /// A key that it would change twice; `nil` if there is none.
    package var repeatedKey: StoreKey? {
        guard changes.count > 1 else { return nil }
        var keys: Set<StoreKey> = []
        return changes.first { !keys.insert($0.key).inserted }?.key
    }
}

/// The outcome of a request, which only an applied log entry can have.
package enum StoreOutcome: Hashable, Sendable {
    /// All changes are made, and the store then had this revision.
    case done(LogIndex)

    /// A condition is not met: the key has this revision, or does not exist if that is zero.
    case conflict(StoreKey, LogIndex)

    /// The leadership that it belongs to is over, or has not begun; the leader is in this term.
    case fenced(Term)

    /// There is no room for the changes.
    case full

    /// This copy does nothing: too many requests came after it was made to know the outcome of
    /// other copies.
    case forgotten
}
