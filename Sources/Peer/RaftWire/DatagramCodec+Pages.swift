internal import RaftJSON
package import Raft

extension DatagramCodec {
    /// The reply to ``Query/leaderChanges(after:)``: the oldest of these changes, as many as fit.
    ///
    /// - Parameters:
    ///   - changes: All changes that the client asked for, oldest first.
    ///   - from: The peer that answers.
    ///   - sequence: The sequence number of the query.
    ///   - maximumBytes: The length of the query.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if not even the first change fits.
    package func encode(
        _ changes: [LeaderChange], from: NodeID, sequence: UInt64, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        func reply(_ page: LeaderChangePage) -> Datagram {
            .reply(.leaderChanges(page), from: from, sequence: sequence)
        }
        let frame = try bytes(of: reply(LeaderChangePage(changes: [], hasMore: false)))
        var count = try fitting(changes[...], in: maximumBytes - frame.count) {
            change throws(WireError) in
            var fields = FieldWriter()
            try change.write(to: &fields)
            return fields.finish().count + ",".utf8.count
        }
        // Ages are comparable only within a page, so a loss stays with the leader that follows it.
        if count > 1, count < changes.count, changes[count - 1].leader == nil { count -= 1 }
        var taken = Array(changes.prefix(count))
        var page: LeaderChangePage { .init(changes: taken, hasMore: count < changes.count) }
        while count == 1, !taken[0].gaps.isEmpty, try bytes(of: reply(page)).count > maximumBytes {
            taken[0].gaps.removeFirst()
        }
        return try encode(reply(page), maximumBytes: maximumBytes)
    }

    /// The reply to ``Query/metrics(after:)``: as many lines as fit.
    ///
    /// - Parameters:
    ///   - lines: All lines that the peer has, without line feeds.
    ///   - after: How many of them the client already has.
    ///   - from: The peer that answers.
    ///   - sequence: The sequence number of the query.
    ///   - maximumBytes: The length of the query.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if not even one line fits.
    package func encode(
        metrics lines: [String], after: UInt64, from: NodeID, sequence: UInt64, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        func reply(_ text: String, _ next: UInt64?) -> Datagram {
            .reply(.metrics(MetricsPage(text: text, next: next)), from: from, sequence: sequence)
        }
        let rest = lines.dropFirst(Int(min(after, UInt64(lines.count))))
        let frame = try bytes(of: reply("", UInt64(lines.count)))
        // In JSON, a line feed takes two bytes, like the two quotation marks that are counted here.
        let count = fitting(rest, in: maximumBytes - frame.count) { $0.quoted.utf8.count }
        let end = rest.startIndex + count
        let text = rest.prefix(count).map { $0 + "\n" }.joined()
        return try encode(
            reply(text, end < lines.count ? UInt64(end) : nil), maximumBytes: maximumBytes)
    }

    /// How many elements fit into a page.
    ///
    /// Each element is measured only once, because anybody may ask for pages. The result is at
    /// least one if there are any elements, so that the client makes progress.
    private func fitting<Element, Failure: Error>(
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
