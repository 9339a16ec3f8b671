internal import Raft

// Messages about old files and old disks.
extension LogLine {
    /// The peer does not vote, because its `cluster.json` may be outdated.
    static func otherMembers(
        _ known: [NodeID], _ node: RaftNode, _ doubt: MembersDoubt
    ) -> LogLine {
        let configured = node.membership.members.listed
        let vouching = "\"raftctl vouch \(node.id) --current-file\""
        let remedy =
            switch doubt {
            case .settledByAll: "when all of them have answered, or after \(vouching)"
            case .settledByLeader: "or after \(vouching)"
            }
        return LogLine(
            .warning, "otherMembers", [.text("known", known.listed), .text("peers", configured)],
            "may not vote yet: cluster.json names peers \(configured), but this peer last knew a "
                + "leader of peers \(known.listed). If the file is old, replace it and restart. "
                + "Otherwise this peer votes when it hears a leader of these peers, \(remedy)")
    }

    init(_ rollback: MemoryKeeper.Rollback) {
        switch rollback {
        case .own(let restored, let peer, let term):
            self = .rolledBack(to: restored, peer, remembers: term)
        case .termLedTwice(let term, let first, let second):
            self = .termLedTwice(term, by: first, and: second)
        }
    }

    /// Another peer remembers a later answer of this peer than this peer's disk does.
    static func rolledBack(
        to restored: Term, _ peer: NodeID, remembers remembered: Term
    ) -> LogLine {
        LogLine(
            .error, "rolledBack",
            [.term(restored), .other(peer), .number("remembered", remembered.number)],
            "the data directory was rolled back to a snapshot or a backup: it was at term \(restored), "
                + "and peer \(peer) remembers an answer of this peer in term \(remembered). This peer "
                + "goes on as if the directory were empty, and votes when all others have answered")
    }

    /// The peer waits until a promise of this span has run out; `nil` if it assumes the longest.
    static func earlierPromise(_ saved: Duration?) -> LogLine {
        let span = (saved ?? Timing.longestPromise).milliseconds
        let reason =
            saved == nil
            ? "an earlier version wrote the data directory. It votes sooner if it hears a leader, "
                + "or all other peers"
            : "its configuration had that timeout before"
        return LogLine(
            .info, "earlierPromise", [],
            "does not vote for \(span) ms, because a leader may rely on a longer election timeout: "
                + "\(reason)")
    }

    /// Two leaderships had the same fencing token.
    static func termLedTwice(_ term: Term, by first: NodeID, and second: NodeID) -> LogLine {
        LogLine(
            .error, "termLedTwice", [.term(term), .leader(second), .other(first)],
            "two leaders had term \(term), first peer \(first) and then peer \(second): the "
                + "data directory of a peer was rolled back to a snapshot or a backup. RAFT_TERM "
                + "\(term) was given out twice; run \"raftctl transfer\" for a new one")
    }

    /// No peer remembers anything, so the first term is term 1.
    static var tokenBegins: LogLine {
        LogLine(
            .warning, "tokenBegins", [],
            "RAFT_TERM begins at 1, because no peer remembers an earlier term. If this cluster has run "
                + "before, its data directories are lost (containers need a volume), and a store that "
                + "checks the token refuses every write")
    }

    /// The peer cannot write its memory of the others.
    package static func memoryUnsaved(_ reason: String) -> LogLine {
        LogLine(
            .warning, "memoryUnsaved", [.detail(reason)],
            "cannot save what this peer remembers of the others, which would show an old cluster.json "
                + "or a rolled-back disk: \(reason)")
    }
}
