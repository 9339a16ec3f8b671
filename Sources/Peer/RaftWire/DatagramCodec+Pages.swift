internal import RaftJSON
package import Raft

extension DatagramCodec {
    /// Encodes one page of the reply to ``Query/leaderChanges(after:thenOutages:)``, with as many of the oldest
    /// changes as fit.
    ///
    /// - Parameters:
    ///   - changes: All changes that the client asked for, oldest first.
    ///   - offersOutages: Whether the client should go on to ask for the outages.
    ///   - from: The id of the replying peer.
    ///   - sequence: The sequence number of the query.
    ///   - maximumBytes: The length of the query, which the reply must not exceed.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if not even the first change fits.
    package func encodeLeaderChangePage(
        _ changes: [LeaderChange], offersOutages: Bool = false, from: NodeID, sequence: UInt64,
        maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        func makeReply(_ page: LeaderChangePage) -> Datagram {
            var page = page
            page.offersOutages = offersOutages
            return .reply(.leaderChanges(page), from: from, sequence: sequence)
        }
        let frame = try bytes(of: makeReply(LeaderChangePage(changes: [], hasMore: false)))
        var count = try countThatFits(changes[...], in: maximumBytes - frame.count) {
            change throws(WireError) in try change.encoded().count + ",".utf8.count
        }
        // Ages are comparable only within one page. So a change that records the loss of a leader
        // goes on the same page as the next leader.
        if count > 1, count < changes.count, changes[count - 1].leader == nil { count -= 1 }
        let page = LeaderChangePage(
            changes: Array(changes.prefix(count)), hasMore: count < changes.count)
        return try encode(makeReply(page), maximumBytes: maximumBytes)
    }

    /// Encodes as much of `all` as fits, after skipping the items that the client has.
    ///
    /// The first item is the current outage, even if there is none, and the records follow.
    package func encodeOutagePage(
        _ all: OutagePage, after: UInt64, from: NodeID, sequence: UInt64, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        var page = all
        var reply: Datagram { .reply(.outages(page), from: from, sequence: sequence) }
        let rest = all.records.dropFirst(Int(max(after, 1) - 1))
        if after > 0 { page.current = nil }
        page.records = []
        page.next = UInt64(all.records.count)
        if page.current == nil {
            let count = try countThatFits(rest, in: maximumBytes - bytes(of: reply).count) {
                record throws(WireError) in try record.encoded().count + ",".utf8.count
            }
            page.records = Array(rest.prefix(count))
            if count == 1, try bytes(of: reply).count > maximumBytes {
                page.records[0].addresses = [:]
            }
        }
        let end = rest.startIndex + page.records.count
        page.next = end < all.records.count ? UInt64(end + 1) : nil
        return try encode(reply, maximumBytes: maximumBytes)
    }

    /// Encodes one page of the reply to ``Query/metrics(after:)``, with as many lines as fit.
    ///
    /// - Parameters:
    ///   - lines: All lines of the peer's metrics, without line feeds.
    ///   - after: The number of lines that the client already has.
    ///   - from: The id of the replying peer.
    ///   - sequence: The sequence number of the query.
    ///   - maximumBytes: The length of the query, which the reply must not exceed.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if not even one line fits.
    package func encodeMetricsPage(
        _ lines: [String], after: UInt64, from: NodeID, sequence: UInt64, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        func makeReply(_ text: String, _ next: UInt64?) -> Datagram {
            .reply(.metrics(MetricsPage(text: text, next: next)), from: from, sequence: sequence)
        }
        let rest = lines.dropFirst(Int(min(after, UInt64(lines.count))))
        let frame = try bytes(of: makeReply("", UInt64(lines.count)))
        // An escaped line feed takes two bytes in JSON. The two quotation marks that `quoted` adds
        // account for them.
        let count = countThatFits(rest, in: maximumBytes - frame.count) { $0.quoted.utf8.count }
        let end = rest.startIndex + count
        let text = rest.prefix(count).map { $0 + "\n" }.joined()
        return try encode(
            makeReply(text, end < lines.count ? UInt64(end) : nil), maximumBytes: maximumBytes)
    }

    /// Returns how many of the leading elements fit into `room` bytes.
    ///
    /// Each element is measured only once, because anybody may request pages and the work must stay
    /// cheap. The result is at least 1 unless there are no elements, so that the client makes
    /// progress.
    private func countThatFits<Element, Failure: Error>(
        _ elements: ArraySlice<Element>, in room: Int, bytes: (Element) throws(Failure) -> Int
    ) throws(Failure) -> Int {
        var count = 0
        var room = room
        for element in elements {
            room -= try bytes(element)
            guard room >= 0 || count == 0 else { break }
            count += 1
        }
        return count
    }
}
