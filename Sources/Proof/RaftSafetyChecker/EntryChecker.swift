package import Raft

/// All entries that were ever on a disk or committed; each check returns its violations.
package struct EntryChecker: Sendable {
    /// The command of each entry that was seen, and the term of its predecessor.
    private var known: [LogPosition: (previous: Term, command: [UInt8])] = [:]

    /// The committed entries, and in which term each was first known to be committed.
    private var commits: [LogIndex: (entry: LogEntry, term: Term)] = [:]

    /// The last of them.
    package private(set) var lastCommitted: LogPosition?

    /// Whether the history began with a recovery, so that a snapshot may end with an unknown entry.
    private let isContinuation: Bool

    /// The last entry that each peer has applied since it started.
    private var applied: [Int: LogIndex] = [:]

    /// The highest term that was known when each peer's disk was last replaced.
    private var wipes: [NodeID: Term] = [:]

    package init(isContinuation: Bool = false) { self.isContinuation = isContinuation }

    package var committed: [LogEntry] { commits.values.map(\.entry).sorted { $0.index < $1.index } }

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
        for number in stride(from: change.start.number, through: log.last.index.number, by: 1) {
            guard let entry = commits[LogIndex(number)]?.entry, log[entry.index] == entry else {
                continue
            }
            guard change.entries.dropFirst(Int(number - change.start.number)).first == entry else {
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
            let term = committedTerm(at: base.index)
            guard term == base.term || term == nil && isContinuation else {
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
        let known = commits[entry.index]?.entry
        if known == nil {
            commits[entry.index] = (entry, term)
            lastCommitted = max(lastCommitted ?? .zero, entry.position)
        }
        return known == nil || known == entry
            ? [] : ["entry \(entry.index) is committed with two different contents (Figure 3)"]
    }

    private func committedTerm(at index: LogIndex) -> Term? {
        index == .zero ? .zero : commits[index]?.entry.term
    }

    /// Resets a starting peer's applied index to that of its snapshot.
    package mutating func noteStart(of index: Int, after base: LogIndex = .zero) {
        applied[index] = base
    }

    /// Leader Completeness: "if a log entry is committed in a given term, then that entry will be
    /// present in the logs of the leaders for all higher-numbered terms" (Figure 3).
    package func missing(in leader: RaftNode) -> [String] {
        let lacking = commits.values.filter { entry, term in
            term < leader.durable.term && entry.index > leader.log.base.index
                && leader.log[entry.index] != entry
        }
        guard let (entry, term) = lacking.min(by: { $0.entry.index < $1.entry.index }) else {
            return []
        }
        return [
            """
            it leads term \(leader.durable.term) without \(entry.position), which was \
            committed in term \(term) (leader completeness, Figure 3)
            """
        ]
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
            term(in: log) != term(in: leader.log),
            !isContinuation || term(in: leader.log) != nil && match >= log.base.index
        else { return [] }
        return ["it assumes that entry \(match) is on peer \(peer)'s disk, but it is not"]
    }
}
