package import Raft

/// A few keys and values that a service still needs after its leadership has moved.
///
/// All peers apply the same commands in the same order, and so have the same store. That works only
/// because its answers depend on nothing else: no clock, no random number, no setting of one
/// machine.
package struct Store: Hashable, Sendable {
    /// A value and its revision.
    package struct Entry: Hashable, Sendable {
        package let value: [UInt8]

        /// The index of the log entry that wrote it.
        package let revision: LogIndex

        package init(value: [UInt8], revision: LogIndex) {
            self.value = value
            self.revision = revision
        }
    }

    package internal(set) var entries: [StoreKey: Entry] = [:]

    /// The revision of the last change of any key, including deletes.
    package internal(set) var revision = LogIndex.zero

    /// The index of the last request, whatever its outcome; ``StoreTransaction/Once`` names it.
    package internal(set) var position = LogIndex.zero

    /// The outcomes of the last requests, which may arrive again.
    var outcomes = RememberedOutcomes()

    /// How many bytes count against ``StoreLimits/storeBytes``.
    package internal(set) var size = 0

    /// An empty store.
    package init() {}

    /// The keys that begin with a prefix, in the order of their bytes.
    package func keys(withPrefix prefix: StoreKey.Prefix = "") -> [StoreKey] {
        entries.keys.filter { $0.bytes.starts(with: prefix.bytes) }.sorted()
    }

    /// Makes all changes of a request, or none.
    ///
    /// A request that arrives again changes nothing, and returns the outcome of the first time.
    ///
    /// - Parameters:
    ///   - request: The changes and their conditions.
    ///   - position: The position of its log entry.
    /// - Returns: The outcome, the same on all peers.
    package mutating func apply(
        _ request: StoreTransaction, at position: LogPosition
    ) -> StoreOutcome {
        self.position = position.index
        guard let once = request.once else { return change(request, at: position) }
        if let outcome = outcomes.outcome(of: once) { return outcome }
        let outcome = change(request, at: position)
        outcomes.add(outcome, of: once.number, at: position.index)
        return outcome
    }

    private mutating func change(
        _ request: StoreTransaction, at position: LogPosition
    ) -> StoreOutcome {
        if let term = request.term, term != position.term { return .fenced(position.term) }
        for condition in request.conditions {
            let found = entries[condition.key]?.revision ?? .zero
            guard condition.isMet(by: found) else { return .conflict(condition.key, found) }
        }
        let growth = growth(by: request.changes)
        guard growth <= 0 || size + growth <= StoreLimits.storeBytes else { return .full }
        for change in request.changes { make(change, at: position.index) }
        return .done(revision)
    }

    private func growth(by changes: [StoreChange]) -> Int {
        changes.reduce(0) { growth, change in
            let old = entries[change.key].map { StoreLimits.cost(of: change.key, $0.value) } ?? 0
            guard case .put(let key, let value) = change else { return growth - old }
            return growth - old + StoreLimits.cost(of: key, value)
        }
    }

    private mutating func make(_ change: StoreChange, at index: LogIndex) {
        let old: Entry?
        switch change {
        case .put(let key, let value):
            old = entries.updateValue(Entry(value: value, revision: index), forKey: key)
            size += StoreLimits.cost(of: key, value)
        case .delete(let key):
            old = entries.removeValue(forKey: key)
            guard old != nil else { return }
        }
        if let old { size -= StoreLimits.cost(of: change.key, old.value) }
        revision = index
    }
}

/// The outcomes of the last requests, which may arrive again.
///
/// This needs neither sessions nor a clock. The client reads a position of the log before it makes
/// a request, and every copy of the request names that position. So all copies are later entries.
/// If all requests since that position are remembered, a request that is not among them is new. If
/// some are forgotten, nobody can tell, and the request does nothing.
struct RememberedOutcomes: Hashable, Sendable {
    /// How many requests are remembered: a copy may arrive after this many others.
    static let count = 4_096

    /// One request that was applied.
    struct Applied: Hashable {
        let number: UInt64
        let index: LogIndex
    }

    /// The last requests, the oldest first.
    private(set) var requests: [Applied] = []

    /// Their outcomes, by their numbers.
    private(set) var outcomes: [UInt64: StoreOutcome] = [:]

    /// The last request that is no longer remembered.
    private(set) var lastForgotten = LogIndex.zero

    init(lastForgotten: LogIndex = .zero) { self.lastForgotten = lastForgotten }

    /// The outcome of a request that must not be applied; `nil` if the request is new.
    func outcome(of once: StoreTransaction.Once) -> StoreOutcome? {
        if let outcome = outcomes[once.number] { return outcome }
        return once.since < lastForgotten ? .forgotten : nil
    }

    /// Remembers the outcome of a new request, and forgets the oldest one if there are too many.
    mutating func add(_ outcome: StoreOutcome, of number: UInt64, at index: LogIndex) {
        if requests.count == Self.count {
            let oldest = requests.removeFirst()
            outcomes[oldest.number] = nil
            lastForgotten = oldest.index
        }
        requests.append(Applied(number: number, index: index))
        outcomes[number] = outcome
    }
}
