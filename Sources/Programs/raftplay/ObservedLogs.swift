import Raft
import RaftJSON
import RaftStore
import RaftWire

/// The peers' logs, as far as their reports and their datagrams reveal them.
///
/// A peer reports only the index and the term of its last entry. That is enough, because two logs
/// with the same last entry are identical (the Log Matching Property, §5.3). The entries of one term
/// follow each other without a gap, so it suffices to know where each term begins. Suppose that a
/// peer's log ends with entry 5 of term 3, and that the leader of term 3 began after entry 2 of
/// term 1. The peer's entries then have the terms 1, 1, 3, 3 and 3.
struct ObservedLogs {
    /// What a peer has last said about its log.
    struct Summary: Equatable {
        var last = LogPosition.zero
        var commit = LogIndex.zero
    }

    /// What an entry is for.
    enum Content: Equatable {
        /// The entry with which a new leader begins its term.
        case empty

        /// The write that ``Writer`` has sent with this number.
        case write(UInt64)
    }

    /// How many of a log's last entries the page gets.
    private static let shownEntries: UInt64 = 4

    /// How many contents are remembered.
    private static let rememberedContents = 256

    private var summaries: [NodeID: Summary] = [:]

    /// For each term, the entry after which its leader has begun to append.
    private var termStarts: [Term: LogPosition] = [:]

    /// The last entry that any peer has ever reported as committed.
    ///
    /// A peer forgets its commit index when it restarts, but its entries stay committed.
    private var lastCommitted = LogPosition.zero

    private var contents: [(position: LogPosition, content: Content)] = []

    subscript(peer: NodeID) -> Summary { summaries[peer, default: Summary()] }

    // MARK: Observing

    mutating func update(with report: StateReport) {
        summaries[report.id] = Summary(last: report.lastLog, commit: report.commitIndex)
        guard report.commitIndex > lastCommitted.index,
            let term = term(at: report.commitIndex, inLogEndingAt: report.lastLog)
        else { return }
        lastCommitted = LogPosition(term: term, index: report.commitIndex)
    }

    /// Learns what a datagram says about the log of its sender.
    ///
    /// A write is over long before the next report, so only the datagrams show its steps.
    mutating func update(with datagram: PeerDatagram) {
        switch datagram.message {
        case .appendEntries(let request):
            // A leader's first request follows the last entry of its log.
            if termStarts[request.term] == nil, request.previous.term < request.term {
                termStarts[request.term] = request.previous
            }
            for entry in request.entries { rememberContent(of: entry) }
            if let last = request.entries.last { extendLog(of: datagram.sender, to: last.position) }
        case .appendEntriesReply(let reply):
            guard reply.isSuccess, let match = reply.match else { return }
            // The leader's log continues in its own term, so any index after `match` will do.
            let leadersLog = LogPosition(term: reply.term, index: LogIndex(.max))
            guard let term = term(at: match, inLogEndingAt: leadersLog) else { return }
            extendLog(of: datagram.sender, to: LogPosition(term: term, index: match))
        default: return
        }
    }

    private mutating func extendLog(of peer: NodeID, to position: LogPosition) {
        guard position.index > .zero, !log(of: peer, contains: position) else { return }
        summaries[peer, default: Summary()].last = position
    }

    private mutating func rememberContent(of entry: LogEntry) {
        guard let content = Content(entry), self.content(at: entry.position) == nil else { return }
        contents.append((entry.position, content))
        if contents.count > Self.rememberedContents { contents.removeFirst() }
    }

    // MARK: Reading

    func log(of peer: NodeID, contains position: LogPosition) -> Bool {
        term(at: position.index, inLogEndingAt: self[peer].last) == position.term
    }

    /// Returns the term of the committed entry with this index, if any peer has reported one.
    func committedTerm(at index: LogIndex) -> Term? {
        term(at: index, inLogEndingAt: lastCommitted)
    }

    func position(of content: Content) -> LogPosition? {
        contents.last { $0.content == content }?.position
    }

    private func content(at position: LogPosition) -> Content? {
        contents.last { $0.position == position }?.content
    }

    /// Returns the term of an entry, or `nil` if the log has no such entry or its term is unknown.
    private func term(at index: LogIndex, inLogEndingAt last: LogPosition) -> Term? {
        var last = last
        while index < last.index {
            guard let start = termStarts[last.term] else { return nil }
            if index > start.index { return last.term }
            last = start
        }
        return index == last.index ? last.term : nil
    }

    /// Writes a peer's commit index and its last entries as the field `log`.
    ///
    /// An entry's `isCommitted` says whether any peer has reported it as committed.
    func writeLog(of peer: NodeID, to json: inout JSONWriter) {
        let summary = self[peer]
        let end = summary.last.index.number
        let positions = (end - min(end, Self.shownEntries)..<end).compactMap { number in
            let index = LogIndex(number + 1)
            return term(at: index, inLogEndingAt: summary.last).map {
                LogPosition(term: $0, index: index)
            }
        }
        json.writeObject("log") { json in
            json.write(summary.commit.number, "commit")
            json.writeList(of: positions, "entries") { position, json in
                json.write(position.index.number, "index")
                json.write(position.term.number, "term")
                json.write(committedTerm(at: position.index) == position.term, "isCommitted")
                switch content(at: position) {
                case .empty: json.write(true, "isEmpty")
                case .write(let number): json.write(number, "write")
                case nil: break
                }
            }
        }
    }
}

extension ObservedLogs.Content {
    /// Recognizes an entry, and fails for one that another client has caused.
    init?(_ entry: LogEntry) {
        if entry.command.first == EntryKind.empty.rawValue {
            self = .empty
        } else if let transaction = StoreTransaction(Array(entry.command.dropFirst())),
            let number = Writer.number(of: transaction)
        {
            self = .write(number)
        } else {
            return nil
        }
    }
}
