package import Raft

/// A small replicated key-value store, for the data that a service still needs after it has moved
/// to another machine.
///
/// The store is the state machine of `raftd`. Each command in the Raft log is a
/// ``StoreTransaction``, and applying it yields a ``StoreOutcome``. All peers apply the same
/// commands in the same order, and so have the same store. That works only because an outcome
/// depends on nothing else, such as a clock, a random number or the settings of one machine.
///
/// Every key has a revision, which is the index of the log entry that last wrote it. A transaction
/// can be guarded in three ways:
///
/// - Conditions on the revisions of keys provide compare-and-swap.
/// - A term fences off a service whose peer is no longer the leader.
/// - An idempotency token lets a client retry without applying its changes twice.
///
/// Reads do not go through the log. The leader answers them with ``response(to:)``. The size of the
/// store is bounded by ``StoreLimits``.
package struct Store: Hashable, Sendable {
    /// The value of a key, together with the revision at which it was written.
    package struct Entry: Hashable, Sendable {
        package let value: [UInt8]

        /// The index of the log entry that wrote this value.
        package let revision: LogIndex

        package init(value: [UInt8], revision: LogIndex) {
            self.value = value
            self.revision = revision
        }
    }

    package internal(set) var entries = SortedEntries()

    /// The index of the last log entry that changed or deleted any key.
    package internal(set) var revision = LogIndex.zero

    /// The log index of the last transaction that the store has processed, even if it rejected that
    /// transaction.
    ///
    /// A client puts this index into a ``StoreTransaction/IdempotencyToken``.
    package internal(set) var position = LogIndex.zero

    /// The outcomes of recent transactions, which are kept to recognize a client's retries.
    var outcomes = RecentOutcomes()

    /// The number of bytes that count against ``StoreLimits/storeBytes``.
    package internal(set) var size = 0

    /// Creates an empty store.
    package init() {}

    /// Returns the revision of a key, which is zero if the key does not exist.
    package func revision(of key: StoreKey) -> LogIndex { entries[key]?.revision ?? .zero }

    /// Returns the keys that begin with the prefix, sorted by their bytes.
    package func keys(withPrefix prefix: StoreKey.Prefix = "") -> [StoreKey] {
        entries.elements(withPrefix: prefix).map(\.key)
    }

    /// A copy of the store that is only good for reading, for use on another thread.
    ///
    /// It lacks the recent outcomes, because the next transaction would have to copy all of them.
    package var copyForReading: Store {
        var copy = self
        copy.outcomes = RecentOutcomes()
        return copy
    }

    /// Applies a transaction atomically, making either all of its changes or none.
    ///
    /// A repeated transaction with an idempotency token changes nothing, and returns the original
    /// outcome.
    ///
    /// - Parameters:
    ///   - transaction: The changes and their conditions.
    ///   - position: The index and term of the log entry that contains the transaction.
    /// - Returns: The outcome, which is the same on all peers.
    package mutating func applyTransaction(
        _ transaction: StoreTransaction, at position: LogPosition
    ) -> StoreOutcome {
        self.position = position.index
        guard let token = transaction.idempotencyToken else {
            return executeTransaction(transaction, at: position)
        }
        if let outcome = outcomes.outcome(of: token) { return outcome }
        let outcome = executeTransaction(transaction, at: position)
        outcomes.recordOutcome(outcome, forToken: token.number, at: position.index)
        return outcome
    }

    /// Checks a transaction's term, its conditions and the store's size limit, and makes its
    /// changes if all checks pass.
    private mutating func executeTransaction(
        _ transaction: StoreTransaction, at position: LogPosition
    ) -> StoreOutcome {
        if let term = transaction.term, term != position.term { return .fenced(position.term) }
        for condition in transaction.conditions {
            let found = revision(of: condition.key)
            guard condition.isMet(by: found) else { return .conflict(condition.key, found) }
        }
        guard hasRoom(for: transaction.changes) else { return .full }
        for change in transaction.changes { applyChange(change, at: position.index) }
        return .done(revision)
    }

    /// Returns whether these changes keep the store within its size limit, or do not let it grow.
    private func hasRoom(for changes: [StoreChange]) -> Bool {
        var added = 0
        for case .put(let key, let value) in changes {
            added += StoreLimits.storageCost(of: key, value)
        }
        // The old values have to be looked up only if the store is nearly full.
        if size + added <= StoreLimits.storeBytes { return true }
        var freed = 0
        for change in changes {
            guard let old = entries[change.key] else { continue }
            freed += StoreLimits.storageCost(of: change.key, old.value)
        }
        return added <= freed || size + added - freed <= StoreLimits.storeBytes
    }

    private mutating func applyChange(_ change: StoreChange, at index: LogIndex) {
        let old: Entry?
        switch change {
        case .put(let key, let value):
            old = entries.updateValue(Entry(value: value, revision: index), forKey: key)
            size += StoreLimits.storageCost(of: key, value)
        case .delete(let key):
            old = entries.removeValue(forKey: key)
            guard old != nil else { return }
        }
        if let old { size -= StoreLimits.storageCost(of: change.key, old.value) }
        revision = index
    }
}

/// The outcomes of the most recent transactions, which let the store apply a retried transaction
/// only once.
///
/// This needs neither sessions nor a clock. The client first learns the store's log position, and
/// puts it into the transaction together with a random number. Every copy of the transaction lands
/// in the log after that position.
///
/// If the store remembers the number, the transaction is a repeat. Otherwise it is new, provided
/// that the store remembers every transaction since that position. If the store has forgotten some
/// of them, it cannot tell, and rejects the transaction.
///
/// Suppose that a client reads position 100, and sends a transaction with the random number 7 that
/// sets `cursor` to `a`. Peer 1 commits it at index 101, and dies before it replies. Another client
/// sets `cursor` to `b` at index 103. The first client then retries with peer 2, which appends the
/// copy at index 104. Applying the copy would overwrite `b`. Instead, the store finds number 7,
/// changes nothing, and returns the outcome of index 101.
///
/// If 4,096 other transactions with tokens came in between, the outcome of index 101 would be gone.
/// The copy's position 100 would then be lower than `lastForgotten`, so the store would return
/// `forgotten`, and again change nothing.
struct RecentOutcomes: Hashable, Sendable {
    /// The number of transactions whose outcomes are remembered, which bounds how late a retry may
    /// arrive.
    static let capacity = 4_096

    /// An applied transaction, identified by the number in its idempotency token and by its log
    /// index.
    struct AppliedTransaction: Hashable {
        let number: UInt64
        let index: LogIndex
    }

    /// The remembered transactions, with the oldest first.
    private(set) var transactions: [AppliedTransaction] = []

    /// The outcomes of the remembered transactions, keyed by the numbers of their tokens.
    private(set) var outcomes: [UInt64: StoreOutcome] = [:]

    /// The log index of the newest transaction that is no longer remembered, or zero if none has
    /// been forgotten.
    private(set) var lastForgotten = LogIndex.zero

    init(lastForgotten: LogIndex = .zero) { self.lastForgotten = lastForgotten }

    /// Returns the earlier outcome of the transaction with this token, or `nil` if the transaction
    /// is new.
    ///
    /// If the token is so old that an earlier outcome may have been discarded, the result is
    /// `forgotten`. The caller may apply the transaction only if the result is `nil`.
    func outcome(of token: StoreTransaction.IdempotencyToken) -> StoreOutcome? {
        if let outcome = outcomes[token.number] { return outcome }
        return token.since < lastForgotten ? .forgotten : nil
    }

    /// Remembers the outcome of a new transaction, and forgets the oldest transaction if the table
    /// is full.
    mutating func recordOutcome(
        _ outcome: StoreOutcome, forToken number: UInt64, at index: LogIndex
    ) {
        if transactions.count == Self.capacity {
            let oldest = transactions.removeFirst()
            outcomes[oldest.number] = nil
            lastForgotten = oldest.index
        }
        transactions.append(AppliedTransaction(number: number, index: index))
        outcomes[number] = outcome
    }
}
