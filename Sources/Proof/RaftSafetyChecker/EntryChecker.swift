package import Raft

/// Checks the safety of log replication by remembering every entry that any peer has ever saved or
/// applied.
///
/// The simulator keeps one checker for each cluster, and reports every write to a log and every
/// applied entry to it. The checker enforces these rules from Figure 3 of the Raft paper:
///
/// - Log Matching, whenever a peer writes entries to its disk.
/// - State Machine Safety, whenever a peer applies entries.
/// - Leader Completeness, for any leader that the caller asks about.
///
/// It also checks that a leader does not overestimate what its followers have saved. An entry
/// counts as committed from the moment at which the first peer applies it.
///
/// The methods that check a rule return one sentence for each violation, and an empty array if all
/// is well.
package struct EntryChecker: Sendable {
    /// Every entry that any peer has ever saved, keyed by its index and term.
    ///
    /// The value holds the entry's command and the term of the preceding entry, which is what the
    /// Log Matching check compares.
    private var knownEntries: [LogPosition: (previous: Term, command: [UInt8])] = [:]

    /// The committed entries, keyed by index.
    ///
    /// `term` is the current term of the first peer that applied the entry.
    private var commits: [LogIndex: (entry: LogEntry, term: Term)] = [:]

    /// The position of the last committed entry, or `nil` if no entry has been committed yet.
    package private(set) var lastCommitted: LogPosition?

    /// Whether the cluster was created by disaster recovery from an earlier cluster.
    ///
    /// Such a cluster can inherit a snapshot from the earlier one. This checker has then never seen
    /// the snapshot's last entry.
    private let isRecoveredCluster: Bool

    /// For each peer, the index of the last entry that the peer has applied since it started.
    private var lastApplied: [Int: LogIndex] = [:]

    /// For each peer that has lost its disk, the highest term known in the cluster at the time of
    /// the latest loss.
    private var termsAtDiskLoss: [NodeID: Term] = [:]

    package init(isRecoveredCluster: Bool = false) { self.isRecoveredCluster = isRecoveredCluster }

    /// All committed entries, in the order of their indexes.
    package var committedEntries: [LogEntry] {
        commits.values.map(\.entry).sorted { $0.index < $1.index }
    }

    /// Records a write to a peer's log, and checks that it satisfies Log Matching and deletes no
    /// committed entry.
    ///
    /// "If two logs contain an entry with the same index and term, then the logs are identical in
    /// all entries up through the given index" (Figure 3). By induction, it is enough to check that
    /// such entries have the same command, and that the entries before them have the same term.
    package mutating func checkWrite(_ change: LogChange, to log: Log) -> [String] {
        guard change.start <= log.last.index.next else {
            return ["it writes entry \(change.start), but its disk ends at \(log.last) (§5.3)"]
        }
        var previous = log.term(at: change.start.previous) ?? .zero
        var broken = checkKeepsCommittedEntries(change, in: log)
        for entry in change.entries {
            let other = knownEntries[entry.position] ?? (previous, entry.command)
            knownEntries[entry.position] = other
            if other != (previous, entry.command) {
                broken.append(
                    "two different logs contain \(entry.position) (log matching, Figure 3)")
            }
            previous = entry.term
        }
        return broken
    }

    /// Returns a violation if the change would remove a committed entry from the log, or replace it
    /// with a different entry.
    private func checkKeepsCommittedEntries(_ change: LogChange, in log: Log) -> [String] {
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

    /// Records the entries that a peer has just applied, and checks them against the entries that
    /// any peer has applied before.
    ///
    /// State Machine Safety: "if a server has applied a log entry at a given index to its state
    /// machine, no other server will ever apply a different log entry for the same index" (Figure
    /// 3). The peer must also apply the entries in order, and all the way up to its commit index.
    ///
    /// `node` is the peer's state after it applied the entries. If the peer restored a snapshot
    /// first, `base` is the position of the snapshot's last entry.
    package mutating func checkAppliedEntries(
        _ entries: [LogEntry], by peerIndex: Int, _ node: RaftNode, after base: LogPosition? = nil
    ) -> [String] {
        if let base {
            let term = committedTerm(at: base.index)
            let isFromEarlierCluster = term == nil && isRecoveredCluster
            guard term == base.term || isFromEarlierCluster else {
                return ["it restores a snapshot up to \(base), which is not committed (§7)"]
            }
            lastApplied[peerIndex] = base.index
        }
        var broken = entries.flatMap { checkAppliedEntry($0, by: peerIndex, in: node.durable.term) }
        let last = lastApplied[peerIndex] ?? .zero
        if last != node.commitIndex {
            broken.append(
                "it has applied entries up to \(last), but its commit index is "
                    + "\(node.commitIndex) (Figure 2)")
        }
        return broken
    }

    /// Records and checks one applied entry.
    ///
    /// The entry must directly follow the peer's previous entry, and must match the committed entry
    /// at its index.
    private mutating func checkAppliedEntry(_ entry: LogEntry, by peerIndex: Int, in term: Term)
        -> [String]
    {
        let last = lastApplied.updateValue(entry.index, forKey: peerIndex) ?? .zero
        guard entry.index == last.next else {
            return ["it applies entry \(entry.index) after entry \(last) (Figure 2)"]
        }
        let committedEntry = commits[entry.index]?.entry
        if committedEntry == nil {
            commits[entry.index] = (entry, term)
            lastCommitted = max(lastCommitted ?? .zero, entry.position)
        }
        return committedEntry == nil || committedEntry == entry
            ? [] : ["entry \(entry.index) is committed with two different contents (Figure 3)"]
    }

    private func committedTerm(at index: LogIndex) -> Term? {
        index == .zero ? .zero : commits[index]?.entry.term
    }

    /// Records that a peer has started or restarted.
    ///
    /// `base` is the last index in the peer's snapshot, so the peer must next apply the entry after
    /// `base`.
    package mutating func recordPeerStart(of peerIndex: Int, snapshotIndex base: LogIndex = .zero) {
        lastApplied[peerIndex] = base
    }

    /// Returns a violation if the leader lacks an entry that was committed in an earlier term.
    ///
    /// Leader Completeness: "if a log entry is committed in a given term, then that entry will be
    /// present in the logs of the leaders for all higher-numbered terms" (Figure 3).
    package func checkLeaderCompleteness(of leader: RaftNode) -> [String] {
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

    /// Records that a peer has lost its disk.
    ///
    /// `term` is the highest term known so far.
    ///
    /// A leader of `term` or an earlier term may not know about the loss. Its match index for the
    /// peer can then be too high without any bug, so `checkMatchIndex` skips such leaders.
    package mutating func recordLostDisk(of peer: NodeID, upTo term: Term) {
        termsAtDiskLoss[peer] = term
    }

    /// Checks that a follower has really saved the entry at the leader's match index for it.
    ///
    /// "Index of highest log entry known to be replicated on server" (Figure 2, matchIndex).
    package func checkMatchIndex(
        _ match: LogIndex, of peer: NodeID, by leader: RaftNode, _ disk: DurableState, _ log: Log
    ) -> [String] {
        func termAtMatchIndex(in log: Log) -> Term? {
            match < log.base.index ? committedTerm(at: match) : log.term(at: match)
        }
        let isDiskOlderThanTerm = termsAtDiskLoss[peer].map { $0 < disk.term } ?? true
        guard disk.term == leader.durable.term, isDiskOlderThanTerm,
            termAtMatchIndex(in: log) != termAtMatchIndex(in: leader.log)
        else { return [] }
        if isRecoveredCluster {
            // The terms of entries that were inherited in a snapshot may be unknown.
            guard termAtMatchIndex(in: leader.log) != nil, match >= log.base.index else {
                return []
            }
        }
        return ["it assumes that entry \(match) is on peer \(peer)'s disk, but it is not"]
    }
}
