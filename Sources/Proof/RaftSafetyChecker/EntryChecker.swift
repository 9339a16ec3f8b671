package import Raft

/// All entries that were ever on a disk or committed; each check returns its violations.
package struct EntryChecker: Sendable {
    /// The command of each entry that was seen, and the term of its predecessor.
    private var known: [LogPosition: (previous: Term, command: [UInt8])] = [:]

    /// The committed entries, from index 1 on.
    package private(set) var committed: [LogEntry] = []

    /// In which term each of them was first known to be committed.
    private var terms: [Term] = []

    /// The last entry that each peer has applied since it started.
    private var applied: [Int: LogIndex] = [:]

    /// The highest term that was known when each peer's disk was last replaced.
    private var wipes: [NodeID: Term] = [:]

    package init() {}

    /// Checks a change against Log Matching and the committed entries.
    ///
    /// "If two logs contain an entry with the same index and term, then the logs are
    /// identical in all entries up through the given index" (Figure 3). It is enough that such
    /// entries have the same command and follow an entry of the same term.
    package mutating func note(_ change: LogChange, to log: Log) -> [String] {
        guard change.start <= log.last.index.next else {
            return ["it writes entry \(change.start), but its disk ends at \(log.last) (§5.3)"]
        }
        var previous = log.term(at: change.start.previous) ?? .zero
        var broken = deletions(change, from: log)
        for entry in change.entries {
            let other = known[entry.position] ?? (previous, entry.command)
            known[entry.position] = other
            if other != (previous, entry.command) {
                broken.append(
                    "two different logs contain \(entry.position) (log matching, Figure 3)")
            }
            previous = entry.term
        }
        return broken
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
    /// `node` is the peer after the step, and `base` ends the snapshot that it restores first.
    package mutating func noteApplied(
        _ entries: [LogEntry], by index: Int, _ node: RaftNode, after base: LogPosition? = nil
    ) -> [String] {
        if let base {
            guard committedTerm(at: base.index) == base.term else {
                return ["it restores a snapshot up to \(base), which is not committed (§7)"]
            }
            applied[index] = base.index
        }
        var broken = entries.flatMap { noteApplied($0, by: index, in: node.durable.term) }
        let last = applied[index] ?? .zero
        if last != node.commitIndex {
            broken.append(
                "it has applied entries up to \(last), but its commit index is "
                    + "\(node.commitIndex) (Figure 2)")
        }
        return broken
    }

    private mutating func noteApplied(_ entry: LogEntry, by index: Int, in term: Term) -> [String] {
        let last = applied.updateValue(entry.index, forKey: index) ?? .zero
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

    private func committedTerm(at index: LogIndex) -> Term? {
        index == .zero ? .zero : committed.dropFirst(Int(index.previous.number)).first?.term
    }

    /// Resets a starting peer's applied index to that of its snapshot.
    package mutating func noteStart(of index: Int, after base: LogIndex = .zero) {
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
