/// A breadth-first search of all cluster states.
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

    /// The path from the initial state to this state.
    func path(to state: Int) -> [Int] {
        var path = [state]
        while let last = path.last, last != 0 { path.append(table.parent(of: last)) }
        return path.reversed()
    }

    /// Expands every reachable state, while `mayGoOn` returns `true`.
    mutating func run(while mayGoOn: (Explorer.Progress) -> Bool) -> Explorer.End {
        var levelEnd = table.count
        while next < table.count {
            if next == levelEnd {
                depth += 1
                levelEnd = table.count
            }
            if next & 0xFFF == 0, !mayGoOn(progress) { return .stopped }
            if !leave(next) { return .violation(Explorer.Counterexample(to: next, in: self)) }
            next += 1
        }
        return .exhausted
    }

    /// Takes every step from a state; returns `false` at the first violation.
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
