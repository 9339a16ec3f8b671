public import Raft

/// Lets tests write a term as an integer literal.
extension Term: ExpressibleByIntegerLiteral {
    /// Creates the term with this number.
    public init(integerLiteral number: UInt64) { self.init(number) }
}

/// Lets tests write a log index as an integer literal.
extension LogIndex: ExpressibleByIntegerLiteral {
    /// Creates the index with this number.
    public init(integerLiteral number: UInt64) { self.init(number) }
}

extension LogPosition {
    static func at(_ index: LogIndex, term: Term) -> LogPosition {
        LogPosition(term: term, index: index)
    }
}

extension Log {
    init(terms: [Term]) {
        self.init(LogEntry.of(terms, after: .zero))
    }

    /// The terms of all entries, in order.
    var terms: [Term] { entries.map(\.term) }
}

extension LogEntry {
    /// Entries with these terms, starting after `index`.
    static func of(_ terms: [Term], after index: LogIndex) -> [LogEntry] {
        var index = index
        return terms.map { term in
            index = index.next
            return LogEntry(term: term, index: index, command: [UInt8(index.number)])
        }
    }
}

extension DurableState {
    /// The durable state of a peer that has the right to vote.
    static func remembering(_ term: Term, vote: NodeID? = nil) -> DurableState {
        DurableState(term: term, vote: vote, votingRights: .unlimited)
    }
}

extension Timing {
    /// The default timing, except that followers do not probe.
    static let withoutProbes = Timing(isProbing: false)
}

extension ReplicationLimits {
    /// Limits under which a request has room for one command of 462 bytes, or for a few short
    /// commands.
    static let small = ReplicationLimits(requestBytes: 526, entryBytes: 64)
}

/// A role without its associated data.
enum State: String, Hashable, Sendable, CaseIterable {
    case follower, candidate, leader
}

extension RaftNode {
    var state: State {
        switch role {
        case .follower: .follower
        case .candidate: .candidate
        case .leader: .leader
        }
    }
}
