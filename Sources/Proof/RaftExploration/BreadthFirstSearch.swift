/// A breadth-first search that visits every reachable state of the cluster.
///
/// States are numbered in the order of their discovery, so the table of known states also serves as
/// the queue.
struct BreadthFirstSearch {
    let relation: TransitionRelation
    private(set) var table: StateTable
    private var transitions = 0, depth = 0, nextToExpand = 0

    init(_ relation: TransitionRelation) {
        self.relation = relation
        table = StateTable(like: relation.initialState)
        _ = table.insert(relation.initialState, parent: 0)
    }

    var progress: Explorer.Progress {
        .init(
            states: table.count, transitions: transitions, depth: depth,
            unexpandedStates: table.count - nextToExpand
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
    mutating func run(while shouldContinue: (Explorer.Progress) -> Bool) -> Explorer.EndReason {
        var levelEnd = table.count
        while nextToExpand < table.count {
            if nextToExpand == levelEnd {
                depth += 1
                levelEnd = table.count
            }
            if nextToExpand & 0xFFF == 0, !shouldContinue(progress) { return .stopped }
            if !addSuccessors(ofState: nextToExpand) {
                return .violation(Explorer.Counterexample(to: nextToExpand, in: self))
            }
            nextToExpand += 1
        }
        return .exhausted
    }

    /// Adds all successors of a state to the table, and returns `false` as soon as a transition
    /// breaks a safety rule.
    private mutating func addSuccessors(ofState number: Int) -> Bool {
        let cluster = table[number]
        for (peer, move) in relation.enabledMoves(in: cluster) {
            transitions += 1
            guard relation.violations(of: move, of: peer, in: cluster).isEmpty else { return false }
            _ = table.insert(relation.successor(after: move, of: peer, in: cluster), parent: number)
        }
        return true
    }
}
