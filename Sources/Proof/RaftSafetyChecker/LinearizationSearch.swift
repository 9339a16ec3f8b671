/// Searches for an order of the operations on one key that explains all responses.
///
/// The algorithm follows Wing and Gong ("Testing and Verifying Concurrent Objects", 1993). It
/// advances from one response to the next, and keeps the set of states that the key could be in.
/// The history is linearizable if that set never becomes empty.
///
/// To keep the set small, the search applies each operation as late as possible. It waits until the
/// operation's response arrives, or until another operation needs its effect. A write that never
/// got a response is therefore ignored until a client sees its value.
///
/// Suppose that 20 writes time out, and that a later read returns the value of the seventh. Trying
/// every subset of those writes would mean about a million states. This search applies only the
/// seventh write, just before the read.
struct LinearizationSearch {
    /// A `KeyOperation` in which each value has been replaced by a number.
    struct Operation {
        /// The value that the key must have for this operation to take effect, or `nil` if no
        /// particular value is required.
        var requiredValue: Int?
        /// The value that the key must not have for this operation to take effect, or `nil` if no
        /// value is excluded.
        var excludedValue: Int?
        /// The value that this operation writes, or `nil` if it leaves the key unchanged.
        var writtenValue: Int?
        var hasResponse: Bool

        /// Returns whether this operation can take effect while the key has the given value.
        func canTakeEffect(onValue value: Int) -> Bool {
            let hasRequiredValue = requiredValue == nil || requiredValue == value
            return hasRequiredValue && excludedValue != value
        }
    }

    /// One state that the key could be in, given the requests and responses that the search has
    /// processed so far.
    private struct State: Hashable {
        var value: Int

        /// The indexes of the operations that have taken effect but are still awaiting their
        /// response, in ascending order.
        var applied: [Int] = []

        mutating func apply(_ index: Int, writing value: Int?) {
            self.value = value ?? self.value
            applied.insert(index, at: applied.firstIndex { $0 > index } ?? applied.endIndex)
        }
    }

    /// The request or the response of the operation with the given index.
    private enum HistoryEvent { case request(Int), response(Int) }

    /// The placeholder for any value that no response depends on.
    ///
    /// The search does not have to tell such values apart.
    static let unobservedValue = -1
    /// The number that stands for a key that does not exist.
    private static let missingValue = 0

    private var operations: [Operation] = []
    /// All requests and responses, in chronological order.
    private var events: [HistoryEvent] = []

    /// For each value, the number of operations that write it.
    ///
    /// The key does not exist at first, so `missingValue` starts with a count of 1.
    private var writeCounts: [Int: Int] = [missingValue: 1]
    /// For each value, the last request that needs the key to have that value, as an index into
    /// `events`.
    ///
    /// An example is the last read that returned the value. Requests that never get a response do
    /// not count.
    private var lastRequestRequiring: [Int: Int] = [:]
    /// Whether any operation in the history requires the key *not* to have some value.
    ///
    /// A rejected conditional write is such an operation.
    private var hasRejectedWrites = false

    /// The indexes of the operations that are in progress, between their request and their
    /// response.
    private var pendingOperations: [Int] = []

    /// The indexes of the writes that have been sent so far and will never get a response, oldest
    /// first.
    ///
    /// The outer key is the value that a conditional write expects, or `nil` for an unconditional
    /// write. The inner key is the value that is written.
    private var unansweredWrites: [Int?: [Int: [Int]]] = [:]

    private var states: Set<State> = [State(value: missingValue)]

    init(_ observed: [KeyOperation]) {
        var numbers = Self.assignNumbersToObservedValues(in: observed)
        numbers[nil] = Self.missingValue
        let order = observed.indices.flatMap { index in
            let operation = observed[index]
            let request = [(operation.start, 0, HistoryEvent.request(index))]
            return request + (operation.end.map { [($0, 1, .response(index))] } ?? [])
        }
        // If a request and a response have the same time, the request comes first, so that the two
        // operations count as concurrent.
        events = order.sorted { ($0.0, $0.1) < ($1.0, $1.1) }.map(\.2)
        operations = observed.map { Operation($0, numbers) }
        for writtenValue in operations.compactMap(\.writtenValue) {
            writeCounts[writtenValue, default: 0] += 1
        }
        for case (let now, .request(let index)) in events.enumerated()
        where operations[index].hasResponse {
            if let requiredValue = operations[index].requiredValue {
                lastRequestRequiring[requiredValue] = now
            }
        }
        hasRejectedWrites = operations.contains { $0.excludedValue != nil }
    }

    /// Runs the search, and returns whether some order of the operations explains all responses.
    mutating func searchForValidOrder() -> Bool {
        for (now, moment) in events.enumerated() {
            switch moment {
            case .request(let index): processRequest(index)
            case .response(let index):
                states = states(afterResponseTo: index, now)
                pendingOperations.removeAll { $0 == index }
                forgetWritesAppliedInAllStates()
                if states.isEmpty { return false }
            }
        }
        return true
    }

    /// Makes an operation available to the search, because its request has now been sent.
    private mutating func processRequest(_ index: Int) {
        let operation = operations[index]
        guard !operation.hasResponse else { return pendingOperations.append(index) }
        // Skip a write whose effect no client can observe.
        guard let writtenValue = operation.writtenValue,
            operation.requiredValue != Self.unobservedValue,
            writtenValue != Self.unobservedValue || hasRejectedWrites
        else { return }
        unansweredWrites[operation.requiredValue, default: [:]][writtenValue, default: []].append(
            index)
    }

    /// Returns the states that the key could be in after the response to the operation at `index`.
    ///
    /// The operation must have taken effect by then. Starting from each current state, the method
    /// tries to apply pending operations until this one has been applied.
    private func states(afterResponseTo index: Int, _ now: Int) -> Set<State> {
        var found = Set<State>()
        var seen = Set<State>()
        var open = Array(states)
        while var state = open.popLast() {
            applyReads(to: &state)
            guard seen.insert(state).inserted else { continue }
            if let position = state.applied.firstIndex(of: index) {
                state.applied.remove(at: position)
                found.insert(state)
            } else if !isValueStillNeeded(state.value, after: now) {
                open += candidateWrites(in: state, for: index, now).map {
                    applyingWrite($0, to: state)
                }
            }
        }
        return found
    }

    /// Applies every pending read whose result agrees with the key's value in `state`.
    ///
    /// Any operation that writes nothing counts as a read, including a rejected conditional write.
    private func applyReads(to state: inout State) {
        for index in pendingOperations
        where operations[index].writtenValue == nil
            && operations[index].canTakeEffect(onValue: state.value)
            && !state.applied.contains(index)
        {
            state.apply(index, writing: nil)
        }
    }

    /// Returns whether the given value must not be overwritten yet.
    ///
    /// That is the case if the value is written only once, and a later operation still needs to
    /// find it.
    private func isValueStillNeeded(_ value: Int, after now: Int) -> Bool {
        guard writeCounts[value] == 1, let lastRequest = lastRequestRequiring[value] else {
            return false
        }
        return lastRequest > now
    }

    /// Returns the writes that the search should try next in `state`.
    ///
    /// The goal is to let the operation at `index` take effect, so writes that cannot help are left
    /// out.
    private func candidateWrites(in state: State, for index: Int, _ now: Int) -> [Int] {
        let answered = pendingOperations.filter { other in
            guard let writtenValue = operations[other].writtenValue, !state.applied.contains(other),
                operations[other].canTakeEffect(onValue: state.value)
            else { return false }
            if other == index || unblocksOperation(byWriting: writtenValue, in: state) {
                return true
            }
            return !isUnobservableWrite(other) && !isValueStillNeeded(writtenValue, after: now)
        }
        let kinds = [unansweredWrites[nil], unansweredWrites[state.value]].compactMap(\.self)
            .joined()
        return answered
            + kinds.compactMap { written, indices in
                guard written != state.value, unblocksOperation(byWriting: written, in: state)
                else {
                    return nil
                }
                return indices.first { !state.applied.contains($0) }
            }
    }

    /// Returns whether writing the given value would make a waiting operation possible.
    private func unblocksOperation(byWriting value: Int, in state: State) -> Bool {
        unansweredWrites[value] != nil
            || pendingOperations.contains { other in
                !operations[other].canTakeEffect(onValue: state.value)
                    && operations[other].canTakeEffect(onValue: value)
                    && !state.applied.contains(other)
            }
    }

    /// Returns whether a write is unconditional and no client ever sees its value.
    ///
    /// Such a write leaves no trace if another write directly follows it.
    ///
    /// The result is always `false` if the history contains a rejected conditional write, because
    /// even an unseen value could explain the rejection.
    private func isUnobservableWrite(_ index: Int) -> Bool {
        !hasRejectedWrites && operations[index].requiredValue == nil
            && operations[index].writtenValue == Self.unobservedValue
    }

    /// Returns the state after the write at `index` has taken effect.
    ///
    /// Other pending writes may store values that no client ever sees. If the write at `index`
    /// requires no particular value, those writes are applied just before it. They are overwritten
    /// at once, so the search does not have to consider them again.
    private func applyingWrite(_ index: Int, to state: State) -> State {
        var state = state
        if operations[index].requiredValue == nil {
            for other in pendingOperations
            where other != index && isUnobservableWrite(other) && !state.applied.contains(other) {
                state.apply(other, writing: nil)
            }
        }
        state.apply(index, writing: operations[index].writtenValue)
        return state
    }

    /// Stops tracking unanswered writes once they have taken effect in every possible state.
    private mutating func forgetWritesAppliedInAllStates() {
        guard let first = states.first else { return }
        let certain = first.applied.filter { index in
            !operations[index].hasResponse && states.allSatisfy { $0.applied.contains(index) }
        }
        guard !certain.isEmpty else { return }
        for index in certain {
            let requiredValue = operations[index].requiredValue
            let writtenValue = operations[index].writtenValue ?? 0
            unansweredWrites[requiredValue]?[writtenValue]?.removeAll { $0 == index }
            if unansweredWrites[requiredValue]?[writtenValue]?.isEmpty == true {
                unansweredWrites[requiredValue]?[writtenValue] = nil
            }
            if unansweredWrites[requiredValue]?.isEmpty == true {
                unansweredWrites[requiredValue] = nil
            }
        }
        states = Set(
            states.map {
                State(value: $0.value, applied: $0.applied.filter { !certain.contains($0) })
            })
    }

    /// Assigns a number to each value that some response depends on.
    ///
    /// A response can also depend on a value indirectly. Suppose that a read returns `b`, and that
    /// a conditional write from `a` to `b` got no response. The read then depends on both `a` and
    /// `b`.
    private static func assignNumbersToObservedValues(in observed: [KeyOperation]) -> [String?: Int]
    {
        var numbers: [String?: Int] = [:]
        var open: [String?] = []
        func assignNumberToValue(in condition: KeyOperation.Condition) {
            switch condition {
            case .anything: break
            case .value(let value), .anythingBut(let value):
                guard numbers[value] == nil else { return }
                numbers[value] = numbers.count + 1
                open.append(value)
            }
        }
        for operation in observed where operation.end != nil {
            assignNumberToValue(in: operation.condition)
        }
        var sources: [String?: [KeyOperation.Condition]] = [:]
        for operation in observed where operation.end == nil {
            guard case .value(let value) = operation.effect else { continue }
            sources[value, default: []].append(operation.condition)
        }
        while let value = open.popLast() { sources[value]?.forEach(assignNumberToValue) }
        return numbers
    }
}

extension LinearizationSearch.Operation {
    fileprivate init(_ operation: KeyOperation, _ numbers: [String?: Int]) {
        hasResponse = operation.end != nil
        switch operation.condition {
        case .anything: break
        case .value(let value):
            requiredValue = numbers[value] ?? LinearizationSearch.unobservedValue
        case .anythingBut(let value):
            excludedValue = numbers[value] ?? LinearizationSearch.unobservedValue
        }
        if case .value(let value) = operation.effect {
            writtenValue = numbers[value] ?? LinearizationSearch.unobservedValue
        }
    }
}
