/// Checks that a key behaved as if there were only one copy of it.
///
/// Each operation must appear to take effect at one moment between its request and its response
/// (Herlihy and Wing, "Linearizability", 1990).
package enum Linearizability {
    /// Looks for an order of all operations on one key that explains every answer.
    ///
    /// - Parameter history: All operations on the key, which is missing at first, in any order.
    /// - Returns: The shortest part of the history that no order explains; `nil` if the history is linearizable.
    package static func contradiction(in history: [KeyOperation]) -> [KeyOperation]? {
        guard !isExplained(history) else { return nil }
        return simplified(shortestBeginning(of: history.sorted { $0.start < $1.start }))
            .sorted { $0.start < $1.start }
    }

    private static func isExplained(_ history: [KeyOperation]) -> Bool {
        var search = LinearizationSearch(history)
        return search.findsOrder()
    }

    /// The prefix of the history up to the first impossible response.
    private static func shortestBeginning(of history: [KeyOperation]) -> [KeyOperation] {
        let answers = history.compactMap(\.end).sorted()
        var (first, last) = (0, answers.count - 1)
        while first < last {
            let middle = (first + last) / 2
            let isExplained = isExplained(history.beginning(until: answers[middle]))
            if isExplained { first = middle + 1 } else { last = middle }
        }
        return history.beginning(until: answers[first])
    }

    /// Removes operations that the contradiction does not need, in ever smaller chunks.
    private static func simplified(_ history: [KeyOperation]) -> [KeyOperation] {
        var (history, count) = (history, max(1, history.count / 2))
        while true {
            var start = 0
            while start < history.count {
                let range = start..<min(start + count, history.count)
                let simpler = history.weakened(in: range)
                if simpler != history, !isExplained(simpler) {
                    start += count - (history.count - simpler.count)
                    history = simpler
                } else {
                    start += count
                }
            }
            if count == 1 { return history }
            count /= 2
        }
    }
}

extension [KeyOperation] {
    /// The history as clients knew it at this time.
    fileprivate func beginning(until time: Int64) -> [KeyOperation] {
        filter { $0.start <= time }.compactMap { operation in
            guard let end = operation.end, end > time else { return operation }
            guard case .value(let value) = operation.effect else { return nil }
            return .write(value, if: operation.condition, from: operation.start, to: nil)
        }
    }

    /// Leaves out some operations, but no change whose value an answer depends on.
    fileprivate func weakened(in range: Range<Int>) -> [KeyOperation] {
        let rest = enumerated().filter { !range.contains($0.offset) || $0.element.effect != .none }
        let conditions = Set(rest.map(\.element.condition))
        let hasConflicts = conditions.contains {
            if case .anythingBut = $0 { true } else { false }
        }
        return rest.compactMap { index, operation in
            guard range.contains(index), case .value(let value) = operation.effect else {
                return operation
            }
            let isNeeded = hasConflicts || conditions.contains(.value(value))
            return isNeeded ? operation : nil
        }
    }
}
