/// Checks that the clients of a replicated key saw results that a single copy of the key could have
/// produced.
///
/// Each operation must appear to take effect at one moment between its request and its response
/// (Herlihy and Wing, "Linearizability", 1990). The simulator and the end-to-end tests record the
/// operations of their clients as ``KeyOperation`` values, and pass those of each key to
/// ``counterexample(in:)``.
///
/// Suppose that one client writes `a` from time 1 to 2, and then writes `b` from time 3 to 6. A
/// read from time 4 to 5 may return either value, because it overlaps the second write. A read from
/// time 7 to 8 must return `b`. If it returns `a`, for example because a deposed leader answered
/// it, no order of the operations explains the result.
///
/// `LinearizationSearch` looks for a valid order. If there is none, this type shrinks the history
/// to a few operations that a person can read.
package enum Linearizability {
    /// Searches for an order of the operations on one key that explains every response.
    ///
    /// - Parameter operations: All operations on the key, in any order. The key must not exist
    ///   before the first of them.
    /// - Returns: A reduced set of operations that no order explains, or `nil` if the operations
    ///   are linearizable.
    package static func counterexample(in operations: [KeyOperation]) -> [KeyOperation]? {
        guard !isLinearizable(operations) else { return nil }
        return shrinkCounterexample(
            shortestFailingPrefix(of: operations.sorted { $0.start < $1.start })
        )
        .sorted { $0.start < $1.start }
    }

    private static func isLinearizable(_ operations: [KeyOperation]) -> Bool {
        var search = LinearizationSearch(operations)
        return search.searchForValidOrder()
    }

    /// Returns the shortest prefix of the history that is not linearizable, using binary search.
    private static func shortestFailingPrefix(of operations: [KeyOperation]) -> [KeyOperation] {
        let responseTimes = operations.compactMap(\.end).sorted()
        var first = 0
        var last = responseTimes.count - 1
        while first < last {
            let middle = (first + last) / 2
            let isPrefixValid = isLinearizable(operations.truncated(at: responseTimes[middle]))
            if isPrefixValid { first = middle + 1 } else { last = middle }
        }
        return operations.truncated(at: responseTimes[first])
    }

    /// Shrinks a non-linearizable history by removing operations that play no part in the
    /// violation.
    ///
    /// It first tries to remove large chunks of operations, and halves the chunk size after each
    /// pass.
    private static func shrinkCounterexample(_ operations: [KeyOperation]) -> [KeyOperation] {
        var operations = operations
        var chunkSize = max(1, operations.count / 2)
        while true {
            var start = 0
            while start < operations.count {
                let range = start..<min(start + chunkSize, operations.count)
                let simpler = operations.removingUnneededOperations(in: range)
                if simpler != operations, !isLinearizable(simpler) {
                    start += chunkSize - (operations.count - simpler.count)
                    operations = simpler
                } else {
                    start += chunkSize
                }
            }
            if chunkSize == 1 { return operations }
            chunkSize /= 2
        }
    }
}

extension [KeyOperation] {
    /// Returns the history as the clients knew it at the given time.
    ///
    /// A write that was still in progress becomes a write without a response. Any other operation
    /// that was still in progress is left out.
    fileprivate func truncated(at time: Int64) -> [KeyOperation] {
        filter { $0.start <= time }.compactMap { operation in
            guard let end = operation.end, end > time else { return operation }
            guard case .value(let value) = operation.effect else { return nil }
            return .write(value, if: operation.condition, from: operation.start, to: nil)
        }
    }

    /// Returns the history without the operations in `range`, but keeps any write that another
    /// operation may depend on.
    ///
    /// Removing such a write would create a false contradiction, such as a read of a value that
    /// nobody wrote.
    fileprivate func removingUnneededOperations(in range: Range<Int>) -> [KeyOperation] {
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
