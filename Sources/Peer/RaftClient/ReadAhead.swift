internal import RaftWire

/// Lets a client ask a distant peer for many pages at once, and puts the pages back in order.
///
/// Only a page says where the next one begins, so the client has to guess. Suppose that the first
/// page of the metrics has 20 lines. The client then asks for the pages after the lines 20, 30, 40
/// and so on. Most of them overlap, and lose the lines that the client already has. If the page
/// after line 30 ends with line 38, the next round of requests fills that gap.
struct ReadAhead: Sendable {
    private struct Page {
        /// The position for which the client has asked.
        let start: UInt64
        let received: PeerQuery.ReceivedReply

        var end: UInt64? { received.reply.endOfPage }

        func contains(_ position: UInt64) -> Bool { start <= position && position < end ?? .max }
    }

    /// The pages that have arrived before their turn.
    private var pages: [Page] = []

    /// The distance between two guesses, or 0 if there is nothing to go by.
    private var step: UInt64 = 0

    mutating func add(_ received: PeerQuery.ReceivedReply, answering query: Query) {
        let page = Page(start: query.position, received: received)
        pages.append(page)
        // Half a page leaves no gap even if later items are twice as long.
        if page.end != nil { step = UInt64(received.reply.itemCount + 1) / 2 }
    }

    /// Removes and returns the reply to `query`, if a page has the items for which it asks.
    mutating func takeReply(to query: Query) -> PeerQuery.ReceivedReply? {
        let position = query.position
        guard let index = pages.firstIndex(where: { $0.start == position || $0.contains(position) })
        else { return nil }
        let page = pages.remove(at: index)
        pages.removeAll { $0.end ?? .max <= position }
        var received = page.received
        received.reply.dropItems(from: page.start, to: position)
        return received
    }

    /// Returns `query`, followed by guesses for the later pages that are still missing.
    func queries(beginningWith query: Query, atMost limit: Int) -> [Query] {
        var queries = [query]
        while step > 0, queries.count < limit, let last = queries.last,
            let position = missingPosition(after: last.position), position <= Limits.maximumNumber
        {
            queries.append(query.moved(to: position))
        }
        return queries
    }

    /// Returns the next position to ask for, or `nil` if the pages reach to the end from there.
    private func missingPosition(after previous: UInt64) -> UInt64? {
        var position = pages.map(\.start).filter { $0 > previous }.reduce(previous + step, min)
        while let page = pages.first(where: { $0.contains(position) }) {
            guard let end = page.end else { return nil }
            position = end
        }
        return position
    }
}

extension Query {
    /// The number of the last item that the client does not want, or 0 if the reply is no list.
    fileprivate var position: UInt64 {
        switch self {
        case .metrics(let position), .outages(let position), .leaderChanges(let position, _):
            position
        default: 0
        }
    }

    fileprivate func moved(to position: UInt64) -> Query {
        switch self {
        case .metrics: .metrics(after: position)
        case .outages: .outages(after: position)
        case .leaderChanges(_, let thenOutages):
            .leaderChanges(after: position, thenOutages: thenOutages)
        default: self
        }
    }
}

extension Reply {
    /// The position at which the same list goes on, or `nil` if it ends here.
    var endOfPage: UInt64? {
        switch self {
        case .metrics(let page): page.next
        case .outages(let page): page.next
        case .leaderChanges(let page): page.hasMore ? page.changes.last?.number : nil
        default: nil
        }
    }

    fileprivate var itemCount: Int {
        switch self {
        case .metrics(let page): page.lines.count
        case .outages(let page): page.records.count
        case .leaderChanges(let page): page.changes.count
        default: 0
        }
    }

    /// Makes a page that begins at `start` begin at the later `position`.
    fileprivate mutating func dropItems(from start: UInt64, to position: UInt64) {
        guard position > start else { return }
        let count = Int(position - start)
        switch self {
        case .metrics(var page):
            page.text = page.lines.dropFirst(count).map { "\(Substring($0))\n" }.joined()
            self = .metrics(page)
        case .outages(var page):
            page.records = Array(page.records.dropFirst(count))
            self = .outages(page)
        case .leaderChanges(var page):
            page.changes.removeAll { $0.number <= position }
            self = .leaderChanges(page)
        default: break
        }
    }
}

extension MetricsPage {
    fileprivate var lines: [Substring.UTF8View] { text.utf8.split(separator: UInt8(ascii: "\n")) }
}
