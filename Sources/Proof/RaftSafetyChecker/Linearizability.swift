/// Checks that a key behaved as if there were only one copy of it.
///
/// Each operation must appear to take effect at one moment between its request and its response
/// (Herlihy and Wing, "Linearizability", 1990).
package enum Linearizability {
    /// Looks for an order of all operations on one key that explains every answer.
    ///
    /// - Parameter operations: All operations on the key, which is missing at first, in any order.
    /// - Returns: The fewest of them that no order explains; `nil` if they are linearizable.
    package static func contradiction(in operations: [KeyOperation]) -> [KeyOperation]? {
        guard !isExplained(operations) else { return nil }
        return simplified(shortestBeginning(of: operations.sorted { $0.start < $1.start }))
            .sorted { $0.start < $1.start }
    }

    private static func isExplained(_ operations: [KeyOperation]) -> Bool {
        var search = LinearizationSearch(operations)
        return search.findsOrder()
    }

    /// The operations up to the first impossible response.
    private static func shortestBeginning(of operations: [KeyOperation]) -> [KeyOperation] {
        let answers = operations.compactMap(\.end).sorted()
        var first = 0
        var last = answers.count - 1
        while first < last {
            let middle = (first + last) / 2
            let isExplained = isExplained(operations.beginning(until: answers[middle]))
            if isExplained { first = middle + 1 } else { last = middle }
        }
        return operations.beginning(until: answers[first])
    }

    /// Removes operations that the contradiction does not need, in ever smaller chunks.
    private static func simplified(_ operations: [KeyOperation]) -> [KeyOperation] {
        var (operations, count) = (operations, max(1, operations.count / 2))
        while true {
            var start = 0
            while start < operations.count {
                let range = start..<min(start + count, operations.count)
                let simpler = operations.weakened(in: range)
                if simpler != operations, !isExplained(simpler) {
                    start += count - (operations.count - simpler.count)
                    operations = simpler
                } else {
                    start += count
                }
            }
            if count == 1 { return operations }
            count /= 2
        }
    }
}

extension [KeyOperation] {
    /// The operations as clients knew them at this time.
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
