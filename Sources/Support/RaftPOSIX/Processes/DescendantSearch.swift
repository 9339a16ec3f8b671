/// A search for the descendants of a process, which proceeds in small steps.
///
/// Each step lists the children of one process. The caller can therefore act on a process as soon
/// as it is found, and can interrupt a long search. Parents are found before their children.
///
/// A descendant becomes an orphan if its parent exits during the search. It is still found,
/// provided that the ancestor adopts orphans (``ThisProcess/adoptOrphans()``).
package struct DescendantSearch: Sequence, IteratorProtocol {
    private let ancestor: ProcessID
    private let listChildren: (ProcessID) -> [ProcessID]
    private var seen: Set<ProcessID>

    /// The descendants that have been found so far.
    package private(set) var found: [ProcessID] = []

    /// How many processes at the beginning of `found` have had their children listed.
    private var listedCount = 0

    /// How many more times the ancestor's children may be listed.
    ///
    /// The limit protects against a service that never stops starting processes.
    private var remainingRounds = 16

    /// Begins a search that leaves out the processes in `spared`, together with their descendants.
    package init(below ancestor: ProcessID, except spared: [ProcessID] = []) {
        var table: [ProcessID: [ProcessID]] = [:]
        self.init(below: ancestor, except: spared) { process in
            if ProcessID.areChildrenListed { return process.children }
            if process == ancestor { table = ProcessID.childrenByParent() }
            return table[process] ?? []
        }
    }

    /// Begins a search that gets the children of each process from `listChildren`.
    package init(
        below ancestor: ProcessID, except spared: [ProcessID] = [],
        listChildren: @escaping (ProcessID) -> [ProcessID]
    ) {
        self.ancestor = ancestor
        self.listChildren = listChildren
        seen = Set(spared)
    }

    /// Takes one step, and returns the processes that it has found, which may be none.
    ///
    /// The result is `nil` once the search is complete.
    package mutating func next() -> [ProcessID]? {
        guard listedCount < found.count else { return beginRound() }
        listedCount += 1
        return addChildren(of: found[listedCount - 1])
    }

    /// Lists the ancestor's children, and completes the search if none of them is new.
    ///
    /// One round is not enough. When a descendant exits, its children move to the ancestor,
    /// possibly after the ancestor's children were listed.
    private mutating func beginRound() -> [ProcessID]? {
        guard remainingRounds > 0 else { return nil }
        let children = addChildren(of: ancestor)
        remainingRounds = children.isEmpty ? 0 : remainingRounds - 1
        return children.isEmpty ? nil : children
    }

    private mutating func addChildren(of parent: ProcessID) -> [ProcessID] {
        let children = listChildren(parent).filter { seen.insert($0).inserted }
        found += children
        return children
    }
}
