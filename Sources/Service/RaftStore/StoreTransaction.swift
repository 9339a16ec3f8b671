package import Raft

/// A change to a single key of the store.
package enum StoreChange: Hashable, Sendable {
    case put(StoreKey, value: [UInt8])
    case delete(StoreKey)

    package var key: StoreKey {
        switch self {
        case .put(let key, _), .delete(let key): key
        }
    }
}

/// A condition on one key that must hold for a transaction to take effect.
package struct StoreCondition: Hashable, Sendable {
    /// The state that a condition requires its key to be in.
    package enum ExpectedKeyState: Hashable, Sendable {
        /// The key has exactly this revision.
        ///
        /// A revision of zero means that the key does not exist.
        case revision(LogIndex)

        /// The key exists, with any revision.
        case present
    }

    package let key: StoreKey

    package let expected: ExpectedKeyState

    package init(_ key: StoreKey, _ expected: ExpectedKeyState) {
        self.key = key
        self.expected = expected
    }

    /// Returns whether the condition holds for a key with this revision, where zero stands for a
    /// missing key.
    func isMet(by found: LogIndex) -> Bool {
        switch expected {
        case .revision(let revision): revision == found
        case .present: found > .zero
        }
    }
}

/// A set of changes to the store that take effect atomically, and only if all conditions hold.
package struct StoreTransaction: Hashable, Sendable {
    /// Identifies a transaction that may arrive twice or late, so that the store applies it at most
    /// once.
    package struct IdempotencyToken: Hashable, Sendable {
        /// A random number that is the same in every copy of the transaction.
        package let number: UInt64

        /// The store's log position (``Store/position``), which the client learned before it
        /// created the transaction.
        ///
        /// The store remembers only recent transactions. Every copy of this transaction lands in
        /// the log after this position. So if the store has forgotten nothing since then, it is
        /// sure to recognize a repeat.
        package let since: LogIndex

        package init(number: UInt64, since: LogIndex) {
            self.number = number
            self.since = since
        }
    }

    /// The token by which the store recognizes repeats of this transaction.
    ///
    /// It is `nil` if the transaction cannot arrive twice, as when it comes over a stream socket.
    package let idempotencyToken: IdempotencyToken?

    /// The only term in which the transaction may take effect, or `nil` if any term will do.
    ///
    /// The store compares this term with that of the log entry, which fences off the service of a
    /// former leader.
    ///
    /// Suppose that the service on peer 1 sends a change to `cursor` in term 5, and the request is
    /// delayed. Peer 2 wins term 6, and its service reads `cursor` and carries on from there. If
    /// the old request now reaches peer 2, it is appended in term 6, and would overwrite the new
    /// service's progress. Because the transaction names term 5, the store rejects it as
    /// ``StoreOutcome/fenced(_:)``.
    package let term: Term?

    package let conditions: [StoreCondition]

    /// The changes to make, in which no key may appear twice.
    package let changes: [StoreChange]

    package init(
        idempotencyToken: IdempotencyToken? = nil, term: Term?, conditions: [StoreCondition] = [],
        changes: [StoreChange]
    ) {
        self.idempotencyToken = idempotencyToken
        self.term = term
        self.conditions = conditions
        self.changes = changes
    }

    /// A key that this transaction would change more than once, or `nil` if there is none.
    package var repeatedKey: StoreKey? {
        // The batches of `delete --prefix` and of an export are sorted, and so need no set.
        if zip(changes, changes.dropFirst()).allSatisfy({ $0.key < $1.key }) { return nil }
        var keys: Set<StoreKey> = []
        return changes.first { !keys.insert($0.key).inserted }?.key
    }
}

/// The result of applying a transaction from the Raft log to the store.
package enum StoreOutcome: Hashable, Sendable {
    /// All changes were made, and the store had this revision afterwards.
    case done(LogIndex)

    /// A condition on this key did not hold.
    ///
    /// The key's actual revision is given, and is zero if the key does not exist.
    case conflict(StoreKey, LogIndex)

    /// The transaction was rejected, because it was restricted to another term.
    ///
    /// The associated value is the leader's term.
    case fenced(Term)

    /// The changes would make the store exceed its size limit.
    case full

    /// The transaction was not applied, because it is too old for the store to know whether an
    /// earlier copy took effect.
    case forgotten
}
