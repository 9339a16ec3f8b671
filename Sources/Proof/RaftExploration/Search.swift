/// A breadth-first search that visits every reachable state of the cluster.
///
/// States are numbered in the order of their discovery, so the table of known states also serves as
/// the queue.
struct Search {
    let relation: TransitionRelation
    private(set) var table: StateTable
    private var transitions = 0, depth = 0, next = 0

    init(_ relation: TransitionRelation) {
        self.relation = relation
        table = StateTable(like: relation.initial)
        _ = table.insert(relation.initial, parent: 0)
    }

    var progress: Explorer.Progress {
        .init(
            states: table.count, transitions: transitions, depth: depth, waiting: table.count - next
        )
    }

    /// Returns the numbers of the states on a shortest path from the initial state to the given
    /// state, including both ends.
    func path(to state: Int) -> [Int] {
        var path = [state]
        while let last = path.last, last != 0 { path.append(table.parent(of: last)) }
        return path.reversed()
    }

    /// Expands one state after another until none is left, a step breaks a safety rule, or
    /// `shouldContinue` returns `false`.
    mutating func run(while shouldContinue: (Explorer.Progress) -> Bool) -> Explorer.End {
        var levelEnd = table.count
        while next < table.count {
            if next == levelEnd {
                depth += 1
                levelEnd = table.count
            }
            if next & 0xFFF == 0, !shouldContinue(progress) { return .stopped }
            if !leave(next) { return .violation(Explorer.Counterexample(to: next, in: self)) }
            next += 1
        }
        return .exhausted
    }

    /// Adds all successors of a state to the table, and returns `false` as soon as a transition
    /// breaks a safety rule.
    private mutating func leave(_ number: Int) -> Bool {
        let cluster = table[number]
        for (peer, move) in relation.moves(in: cluster) {
            transitions += 1
            guard relation.violations(of: move, of: peer, in: cluster).isEmpty else { return false }
            _ = table.insert(relation.after(move, of: peer, in: cluster), parent: number)
        }
        return true
    }
}
