/// The search for an order of the operations on one key, after Wing and Gong ("Testing and Verifying
/// Concurrent Objects", 1993).
///
/// The search advances from response to response, keeping the set of possible states. An operation
/// takes effect as late as possible: at its response, or just before an operation that needs it. So
/// unanswered changes cost nothing until a client sees what they wrote.
struct LinearizationSearch {
    /// An operation, with numbers for values.
    struct Operation {
        var needed: Int?
        var refused: Int?
        var written: Int?
        var isAnswered: Bool

        func isPossible(at value: Int) -> Bool {
            (needed == nil || needed == value) && refused != value
        }
    }

    /// One way in which everything can have happened so far.
    private struct State: Hashable {
        var value: Int

        /// The operations that have taken effect though their answers are still to come.
        var applied: [Int] = []

        mutating func apply(_ index: Int, writing value: Int?) {
            self.value = value ?? self.value
            applied.insert(index, at: applied.firstIndex { $0 > index } ?? applied.endIndex)
        }
    }

    private enum Moment { case question(Int), answer(Int) }

    /// The number that stands for every value that no response depends on.
    static let unseen = -1
    private static let missing = 0

    private var operations: [Operation] = []
    private var moments: [Moment] = []

    /// For each value, how many operations write it, and the last request that needs it.
    private var writers: [Int: Int] = [missing: 1]
    private var lastNeeded: [Int: Int] = [:]
    private var hasRefusals = false

    /// The pending operations that will get a response.
    private var asked: [Int] = []

    /// The operations that never get a response, by needed and written value, oldest first.
    private var unanswered: [Int?: [Int: [Int]]] = [:]

    private var states: Set<State> = [State(value: missing)]

    init(_ observed: [KeyOperation]) {
        var numbers = Self.numbers(in: observed)
        numbers[nil] = Self.missing
        let order = observed.indices.flatMap { index in
            let operation = observed[index]
            let question = [(operation.start, 0, Moment.question(index))]
            return question + (operation.end.map { [($0, 1, .answer(index))] } ?? [])
        }
        // A request sorts before a response with the same time.
        moments = order.sorted { ($0.0, $0.1) < ($1.0, $1.1) }.map(\.2)
        operations = observed.map { Operation($0, numbers) }
        for written in operations.compactMap(\.written) { writers[written, default: 0] += 1 }
        for case (let now, .question(let index)) in moments.enumerated()
        where operations[index].isAnswered {
            if let needed = operations[index].needed { lastNeeded[needed] = now }
        }
        hasRefusals = operations.contains { $0.refused != nil }
    }

    /// Whether there is an order that explains all answers.
    mutating func findsOrder() -> Bool {
        for (now, moment) in moments.enumerated() {
            switch moment {
            case .question(let index): ask(index)
            case .answer(let index):
                states = states(afterAnswerTo: index, now)
                asked.removeAll { $0 == index }
                forgetWhatIsCertain()
                if states.isEmpty { return false }
            }
        }
        return true
    }

    private mutating func ask(_ index: Int) {
        let operation = operations[index]
        guard !operation.isAnswered else { return asked.append(index) }
        // Skip a change whose effect cannot be observed.
        guard let written = operation.written, operation.needed != Self.unseen,
            written != Self.unseen || hasRefusals
        else { return }
        unanswered[operation.needed, default: [:]][written, default: []].append(index)
    }

    /// All states in which this operation has taken effect.
    private func states(afterAnswerTo index: Int, _ now: Int) -> Set<State> {
        var found = Set<State>()
        var seen = Set<State>()
        var open = Array(states)
        while var state = open.popLast() {
            applyReads(to: &state)
            guard seen.insert(state).inserted else { continue }
            if let place = state.applied.firstIndex(of: index) {
                state.applied.remove(at: place)
                found.insert(state)
            } else if !isBound(state.value, now) {
                open += changes(of: state, for: index, now).map { after($0, in: state) }
            }
        }
        return found
    }

    /// Applies all pending reads that match the current value.
    private func applyReads(to state: inout State) {
        for index in asked
        where operations[index].written == nil && operations[index].isPossible(at: state.value)
            && !state.applied.contains(index)
        {
            state.apply(index, writing: nil)
        }
    }

    /// Whether a value has to stay, because a later answer needs it and nobody writes it again.
    private func isBound(_ value: Int, _ now: Int) -> Bool {
        writers[value] == 1 && lastNeeded[value] ?? -1 > now
    }

    /// The changes that may take effect next.
    private func changes(of state: State, for index: Int, _ now: Int) -> [Int] {
        let answered = asked.filter { other in
            guard let written = operations[other].written, !state.applied.contains(other),
                operations[other].isPossible(at: state.value)
            else { return false }
            if other == index { return true }
            return helps(written, in: state) || !isBlind(other) && !isBound(written, now)
        }
        let kinds = [unanswered[nil], unanswered[state.value]].compactMap(\.self).joined()
        return answered
            + kinds.compactMap { written, indices in
                guard written != state.value, helps(written, in: state) else { return nil }
                return indices.first { !state.applied.contains($0) }
            }
    }

    /// Whether this value enables an operation.
    private func helps(_ value: Int, in state: State) -> Bool {
        unanswered[value] != nil
            || asked.contains { other in
                !operations[other].isPossible(at: state.value)
                    && operations[other].isPossible(at: value) && !state.applied.contains(other)
            }
    }

    /// Whether a change is unobservable if another change follows at once.
    private func isBlind(_ index: Int) -> Bool {
        !hasRefusals && operations[index].needed == nil && operations[index].written == Self.unseen
    }

    private func after(_ index: Int, in state: State) -> State {
        var state = state
        if operations[index].needed == nil {
            for other in asked
            where other != index && isBlind(other) && !state.applied.contains(other) {
                state.apply(other, writing: nil)
            }
        }
        state.apply(index, writing: operations[index].written)
        return state
    }

    /// Forgets the unanswered changes that have taken effect in every possible state.
    private mutating func forgetWhatIsCertain() {
        guard let first = states.first else { return }
        let certain = first.applied.filter { index in
            !operations[index].isAnswered && states.allSatisfy { $0.applied.contains(index) }
        }
        guard !certain.isEmpty else { return }
        for index in certain {
            let needed = operations[index].needed
            let written = operations[index].written ?? 0
            unanswered[needed]?[written]?.removeAll { $0 == index }
            if unanswered[needed]?[written]?.isEmpty == true { unanswered[needed]?[written] = nil }
            if unanswered[needed]?.isEmpty == true { unanswered[needed] = nil }
        }
        states = Set(
            states.map {
                State(value: $0.value, applied: $0.applied.filter { !certain.contains($0) })
            })
    }

    /// A number for each value that an answer depends on, directly or through changes without an answer.
    private static func numbers(in observed: [KeyOperation]) -> [String?: Int] {
        var numbers: [String?: Int] = [:]
        var open: [String?] = []
        func add(_ condition: KeyOperation.Condition) {
            switch condition {
            case .anything: break
            case .value(let value), .anythingBut(let value):
                guard numbers[value] == nil else { return }
                numbers[value] = numbers.count + 1
                open.append(value)
            }
        }
        for operation in observed where operation.end != nil { add(operation.condition) }
        var sources: [String?: [KeyOperation.Condition]] = [:]
        for operation in observed where operation.end == nil {
            guard case .value(let value) = operation.effect else { continue }
            sources[value, default: []].append(operation.condition)
        }
        while let value = open.popLast() { sources[value]?.forEach(add) }
        return numbers
    }
}

extension LinearizationSearch.Operation {
    fileprivate init(_ operation: KeyOperation, _ numbers: [String?: Int]) {
        isAnswered = operation.end != nil
        switch operation.condition {
        case .anything: break
        case .value(let value): needed = numbers[value] ?? LinearizationSearch.unseen
        case .anythingBut(let value): refused = numbers[value] ?? LinearizationSearch.unseen
        }
        if case .value(let value) = operation.effect {
            written = numbers[value] ?? LinearizationSearch.unseen
        }
    }
}
