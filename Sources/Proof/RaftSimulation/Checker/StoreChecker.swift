internal import Raft
internal import RaftStore
internal import RaftSafetyChecker

/// Checks that the key-value store is linearizable for each key, and that it enforces fencing
/// tokens.
///
/// A write that carries a term as its fencing token must not take effect in a later term.
struct StoreChecker: Sendable {
    /// The result of a store operation, as its client sees it.
    enum OperationOutcome: Hashable {
        /// The client has read this value and revision.
        case found(SimulatedClient.KeyState)
        /// The write took effect with this revision, which is `nil` if the client did not receive
        /// it.
        case done(LogIndex?)
        /// The write was refused because the key has this revision, where zero means that the key
        /// does not exist.
        case conflict(LogIndex)
        /// The operation definitely had no effect.
        case refused
        /// The client does not know whether the operation took effect.
        case unknown
    }

    private var histories: [StoreKey: [KeyOperation]] = [:]

    /// The writes that were refused because the key had a different revision than the client
    /// expected.
    ///
    /// Such a refusal reveals the key's revision but not its value, which may become known later.
    /// These writes are therefore added to the operation histories only for the final
    /// linearizability check.
    private var conflicts: [(SimulatedClient.Operation, found: LogIndex, end: Int64)] = []

    /// The value that was written at each revision, as far as the clients have seen.
    private var values: [LogIndex: String] = [:]

    /// The contents of the store at each log index, for comparing the peers with each other.
    private var contents: [LogIndex: SortedEntries] = [:]

    /// Adds a finished operation to the history of its key, and checks that no revision has two
    /// different values.
    mutating func checkOperationOutcome(
        _ outcome: OperationOutcome, of operation: SimulatedClient.Operation, at now: TrueTime
    ) -> [String] {
        let start = operation.start.microseconds
        let end = now.microseconds
        let condition =
            operation.expected.map { KeyOperation.Condition.value($0.value) } ?? .anything
        let written: String? = if case .value(let value) = operation.effect { value } else { nil }
        func recordWrite(until end: Int64?) {
            for key in [operation.key] + operation.alsoDeleted {
                histories[key, default: []].append(
                    .write(written, if: condition, from: start, to: end))
            }
        }
        switch outcome {
        case .found(let known):
            histories[operation.key, default: []].append(.read(known.value, from: start, to: end))
            return checkRevisionHasOneValue(known.value, at: known.revision)
        case .done(let revision):
            recordWrite(until: end)
            return revision.map { checkRevisionHasOneValue(written, at: $0) } ?? []
        case .conflict(let found): conflicts.append((operation, found, end))
        case .unknown where operation.effect != .none: recordWrite(until: nil)
        case .unknown, .refused: break
        }
        return []
    }

    private mutating func checkRevisionHasOneValue(_ value: String?, at revision: LogIndex)
        -> [String]
    {
        guard let value else { return [] }
        let other = values.updateValue(value, forKey: revision) ?? value
        return other == value ? [] : ["revision \(revision) has two different values"]
    }

    /// Checks that a peer has applied no write with an outdated fencing token, and that its store
    /// matches the other peers' stores.
    mutating func checkAppliedCommands(_ applied: [AppliedCommand], by store: Store) -> [String] {
        var violations: [String] = []
        for command in applied {
            guard let request = StoreTransaction(command.command), !request.changes.isEmpty,
                case .done? = StoreOutcome(command.response), let term = request.term,
                term < command.position.term
            else { continue }
            violations.append(
                "a change of term \(term) takes effect at \(command.position), in a later term")
        }
        let entries = contents.updateValue(store.entries, forKey: store.position) ?? store.entries
        if entries != store.entries {
            violations.append(
                "after entry \(store.position) its store differs from that of other peers")
        }
        return violations
    }

    /// Returns a violation for each key whose history of operations is not linearizable.
    func checkLinearizability() -> [String] {
        var histories = histories
        for (operation, found, end) in conflicts {
            let start = operation.start.microseconds
            histories[operation.key, default: []].append(
                found == .zero || values[found] != nil
                    ? .read(values[found], from: start, to: end)
                    : .rejectedWrite(expecting: operation.expected?.value, from: start, to: end))
        }
        return histories.sorted { $0.key < $1.key }.compactMap { key, history in
            Linearizability.counterexample(in: history).map { part in
                "no order of these operations on the key \(key) explains the answers (times in µs):"
                    + part.map { "\n    \($0)" }.joined()
            }
        }
    }
}
