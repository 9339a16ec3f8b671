package import Raft

/// All entries that were ever on a disk, and those that were ever committed.
package struct EntryChecker: Sendable {
    /// An entry and the term of its predecessor.
    private struct Known: Sendable {
        let term: Term
        let previous: Term
        let command: [UInt8]
    }

    /// The entries seen at each index, one per term.
    private var known: [[Known]] = []

    /// The committed entries, from index 1 on.
    package private(set) var committed: [LogEntry] = []

    /// In which term each of them was first known to be committed.
    private var terms: [Term] = []

    /// The last entry that each peer has applied since it started.
    private var applied: [LogIndex] = []

    /// The highest term that was known when each peer's disk was last replaced.
    private var wipes: [NodeID: Term] = [:]

    package init() {}

    /// Checks a change against Log Matching and the committed entries.
    ///
    /// "If two logs contain an entry with the same index and term, then the logs are
    /// identical in all entries up through the given index" (Figure 3). It is enough that such
    /// entries have the same command and follow an entry of the same term.
    package mutating func note(_ change: LogChange, to log: Log) -> [String] {
        var previous = log.term(at: change.start.previous) ?? .zero
        var broken = deletions(change, from: log)
        for entry in change.entries {
            broken += note(entry, after: previous)
            previous = entry.term
        }
        return broken
    }

    private mutating func note(_ entry: LogEntry, after previous: Term) -> [String] {
        let index = Int(entry.index.number)
        while known.count <= index { known.append([]) }
        guard let other = known[index].first(where: { $0.term == entry.term }) else {
            known[index].append(
                Known(term: entry.term, previous: previous, command: entry.command))
            return []
        }
        if other.command == entry.command && other.previous == previous { return [] }
        return ["two different logs contain \(entry.position) (log matching, Figure 3)"]
    }

    /// Reports a committed entry that a change would delete from the log.
    private func deletions(_ change: LogChange, from log: Log) -> [String] {
        let first = Int(change.start.number) - 1
        for entry in committed.dropFirst(first).prefix(Int(log.last.index.number) - first)
        where log[entry.index] == entry {
            let next = change.entries.dropFirst(Int(entry.index.number) - 1 - first).first
            guard next == entry else {
                return ["it deletes \(entry.position), which is committed (§5.3)"]
            }
        }
        return []
    }

    /// Checks the entries that a peer applies against those that any peer has applied.
    ///
    /// State Machine Safety: "if a server has applied a log entry at a given index to its state
    /// machine, no other server will ever apply a different log entry for the same index" (Figure
    /// 3). Each peer must also apply, in order, all entries that it knows to be committed.
    ///
    /// - Parameters:
    ///   - entries: The entries that the peer applies in this step.
    ///   - index: The peer.
    ///   - node: The peer's state after the step.
    ///   - base: The last entry of a snapshot that the peer restores first, if any.
    /// - Returns: Any violations.
    package mutating func noteApplied(
        _ entries: [LogEntry], by index: Int, _ node: RaftNode, after base: LogPosition? = nil
    ) -> [String] {
        while applied.count <= index { applied.append(.zero) }
        if let base {
            guard committedTerm(at: base.index) == base.term else {
                return ["it restores a snapshot up to \(base), which is not committed (§7)"]
            }
            applied[index] = base.index
        }
        var broken = entries.flatMap { noteApplied($0, by: index, in: node.durable.term) }
        if applied[index] != node.commitIndex {
            broken.append(
                "it has applied entries up to \(applied[index]), but its commit index is "
                    + "\(node.commitIndex) (Figure 2)")
        }
        return broken
    }

    private mutating func noteApplied(
        _ entry: LogEntry, by index: Int, in term: Term
    ) -> [String] {
        let last = applied[index]
        applied[index] = entry.index
        guard entry.index == last.next else {
            return ["it applies entry \(entry.index) after entry \(last) (Figure 2)"]
        }
        let known = committed.dropFirst(Int(last.number)).first
        if known == nil {
            committed.append(entry)
            terms.append(term)
        }
        return known == nil || known == entry
            ? [] : ["entry \(entry.index) is committed with two different contents (Figure 3)"]
    }

    /// The term of a committed entry.
    private func committedTerm(at index: LogIndex) -> Term? {
        index == .zero ? .zero : committed.dropFirst(Int(index.previous.number)).first?.term
    }

    /// Resets a starting peer's applied index to that of its snapshot.
    package mutating func noteStart(of index: Int, after base: LogIndex = .zero) {
        while applied.count <= index { applied.append(.zero) }
        applied[index] = base
    }

    /// Leader Completeness: "if a log entry is committed in a given term, then that entry will be
    /// present in the logs of the leaders for all higher-numbered terms" (Figure 3).
    package func missing(in leader: RaftNode) -> [String] {
        for (index, entry) in committed.enumerated() where terms[index] < leader.durable.term {
            guard entry.index <= leader.log.base.index || leader.log[entry.index] == entry else {
                return [
                    """
                    it leads term \(leader.durable.term) without \(entry.position), which was \
                    committed in term \(terms[index]) (leader completeness, Figure 3)
                    """
                ]
            }
        }
        return []
    }

    /// Records a disk replacement, which invalidates what leaders up to this term know of the peer.
    package mutating func noteWipe(of peer: NodeID, upTo term: Term) { wipes[peer] = term }

    /// Checks a leader's match index for a follower against the follower's disk.
    ///
    /// "Index of highest log entry known to be replicated on server" (Figure 2, matchIndex).
    ///
    /// - Returns: Any violations.
    package func check(
        _ match: LogIndex, of peer: NodeID, by leader: RaftNode, _ disk: DurableState, _ log: Log
    ) -> [String] {
        func term(in log: Log) -> Term? {
            match < log.base.index ? committedTerm(at: match) : log.term(at: match)
        }
        guard disk.term == leader.durable.term, wipes[peer].map({ $0 < disk.term }) ?? true,
            term(in: log) != term(in: leader.log)
        else { return [] }
        return ["it assumes that entry \(match) is on peer \(peer)'s disk, but it is not"]
    }
}
