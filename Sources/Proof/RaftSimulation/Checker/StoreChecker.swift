internal import Raft
internal import RaftServer
internal import RaftStore
internal import RaftSafetyChecker

/// Checks that each key is linearizable, and that no change takes effect after its term.
struct StoreChecker: Sendable {
    enum Outcome: Hashable {
        /// The client has read this.
        case found(SimulatedClient.Known)
        /// The change took effect; this is its revision, if the client received it.
        case done(LogIndex?)
        /// The change was refused because the key has this revision; zero means that it is missing.
        case conflict(LogIndex)
        /// The operation definitely had no effect.
        case refused
        case unknown
    }

    private var histories: [StoreKey: [KeyOperation]] = [:]

    /// The rejected changes, kept because the conflicting value might only become known later.
    private var conflicts: [(SimulatedClient.Operation, found: LogIndex, end: Int64)] = []

    /// What each change wrote, as far as clients know.
    private var values: [LogIndex: String] = [:]

    /// The store after each request.
    private var contents: [LogIndex: [StoreKey: Store.Entry]] = [:]

    mutating func note(
        _ outcome: Outcome, of operation: SimulatedClient.Operation, at now: TrueTime
    ) -> [String] {
        let start = operation.start.microseconds
        let end = now.microseconds
        let condition =
            operation.expected.map { KeyOperation.Condition.value($0.value) } ?? .anything
        let written: String? = if case .value(let value) = operation.effect { value } else { nil }
        switch outcome {
        case .found(let known):
            histories[operation.key, default: []].append(.read(known.value, from: start, to: end))
            return note(known.value, at: known.revision)
        case .done(let revision):
            histories[operation.key, default: []].append(
                .write(written, if: condition, from: start, to: end))
            return revision.map { note(written, at: $0) } ?? []
        case .conflict(let found): conflicts.append((operation, found, end))
        case .unknown where operation.effect != .none:
            histories[operation.key, default: []].append(
                .write(written, if: condition, from: start, to: nil))
        case .unknown, .refused: break
        }
        return []
    }

    private mutating func note(_ value: String?, at revision: LogIndex) -> [String] {
        guard let value else { return [] }
        let other = values.updateValue(value, forKey: revision) ?? value
        return other == value ? [] : ["revision \(revision) has two different values"]
    }

    /// Checks a peer's applied commands against the other peers and the requests' terms.
    mutating func note(_ applied: [AppliedCommand], by store: Store) -> [String] {
        var broken: [String] = []
        for command in applied {
            guard let request = StoreTransaction(command.command), !request.changes.isEmpty,
                case .done? = StoreOutcome(command.response), let term = request.term,
                term < command.position.term
            else { continue }
            broken.append(
                "a change of term \(term) takes effect at \(command.position), in a later term")
        }
        let entries = contents.updateValue(store.entries, forKey: store.position) ?? store.entries
        if entries != store.entries {
            broken.append(
                "after entry \(store.position) its store differs from that of other peers")
        }
        return broken
    }

    /// A violation for each key whose history is not linearizable.
    func contradictions() -> [String] {
        var histories = histories
        for (operation, found, end) in conflicts {
            let start = operation.start.microseconds
            histories[operation.key, default: []].append(
                found == .zero || values[found] != nil
                    ? .read(values[found], from: start, to: end)
                    : .conflict(with: operation.expected?.value, from: start, to: end))
        }
        return histories.sorted { $0.key < $1.key }.compactMap { key, history in
            Linearizability.contradiction(in: history).map { part in
                "no order of these operations on the key \(key) explains the answers (times in µs):"
                    + part.map { "\n    \($0)" }.joined()
            }
        }
    }
}
