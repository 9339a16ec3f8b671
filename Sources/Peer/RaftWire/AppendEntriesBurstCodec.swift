internal import RaftJSON
package import Raft

/// A fast encoder and decoder for a burst of similar AppendEntries requests.
///
/// The requests may differ only in their entries and their previous log position.
///
/// A large value takes 150 datagrams to replicate. ``DatagramCodec`` handles the first of them.
/// This type uses that datagram as a template, and handles the rest at a fifth of the cost. It
/// produces exactly the bytes that ``DatagramCodec`` would.
package struct AppendEntriesBurstCodec {
    private let firstDatagram: [UInt8]

    /// The length of the prefix that all datagrams of the burst share.
    ///
    /// The prefix ends just before the value of `prevLogTerm`.
    private let headCount: Int
    /// The range of the suffix that all datagrams of the burst share, within the first datagram.
    ///
    /// The suffix begins after the entries, and excludes the signature.
    private let tail: Range<Int>

    private let signatureBytes: Int

    /// Creates a codec that uses the first AppendEntries datagram of a burst as its template.
    ///
    /// Returns `nil` if the datagram is not laid out the way ``DatagramCodec`` writes it. The last
    /// `signatureBytes` bytes are left out of the template, because each datagram has its own
    /// signature.
    package init?(of datagram: [UInt8], signatureBytes: Int = 0) {
        let text = datagram.span
        guard
            let head = text.indices.first(where: { text.matches(JSONFragment.previousTerm, at: $0) }
            ),
            let tail = text.indices.last(where: { text.matches(JSONFragment.commit, at: $0) }),
            head < tail,
            tail < text.count - signatureBytes
        else { return nil }
        firstDatagram = datagram
        headCount = head + JSONFragment.previousTerm.utf8CodeUnitCount
        self.tail = tail..<text.count - signatureBytes
        self.signatureBytes = signatureBytes
    }

    /// Encodes another request of this burst with the given entries.
    ///
    /// Returns `nil` if the datagram would exceed `limit` bytes, or if a term or index is too large
    /// for the protocol.
    package func datagram(with entries: [LogEntry], after previous: LogPosition, limit: Int)
        -> [UInt8]?
    {
        let last = entries.last?.position ?? previous
        guard max(last.term.number, last.index.number) <= Limits.maximumNumber else { return nil }
        var text = TextBuffer()
        text.add(firstDatagram.span.extracting(first: headCount))
        text.add(previous.term.number)
        text.add(JSONFragment.previousIndex)
        text.add(previous.index.number)
        text.add(JSONFragment.entries)
        for position in entries.indices {
            if position > 0 { text.add(JSONFragment.comma) }
            text.add(JSONFragment.term)
            text.add(entries[position].term.number)
            text.add(JSONFragment.index)
            text.add(entries[position].index.number)
            text.add(JSONFragment.command)
            text.add(base64: entries[position].command)
            text.add(JSONFragment.endOfEntry)
        }
        text.add(firstDatagram.span.extracting(tail))
        let bytes = text.finish()
        return bytes.count <= limit ? bytes : nil
    }

    /// Decodes a datagram of this burst, and appends its log entries to `entries`.
    ///
    /// The new entries must directly follow the last one in `entries`, and none may have a term
    /// above `term`. This method never traps, whatever the input.
    ///
    /// - Returns: Whether the entries were appended. If not, `entries` is unchanged, and the caller
    ///   must decode the datagram with ``DatagramCodec``.
    package func decodeEntries(_ datagram: [UInt8], into entries: inout [LogEntry], in term: Term)
        -> Bool
    {
        let text = datagram.span
        let frame = firstDatagram.span
        let end = text.count - signatureBytes - tail.count
        guard end > headCount, var last = entries.last?.position,
            text.matches(frame.extracting(first: headCount), at: 0),
            text.matches(frame.extracting(tail), at: end)
        else { return false }
        let count = entries.count
        var offset = headCount
        func skip(_ word: StaticString) -> Bool {
            guard text.matches(word, at: offset) else { return false }
            offset += word.utf8CodeUnitCount
            return true
        }
        guard text.readDecimalNumber(at: &offset) == last.term.number,
            skip(JSONFragment.previousIndex),
            text.readDecimalNumber(at: &offset) == last.index.number, skip(JSONFragment.entries)
        else { return false }
        repeat {
            guard skip(JSONFragment.term),
                let entryTerm = text.readDecimalNumber(at: &offset).map({ Term($0) }),
                entryTerm >= last.term, entryTerm <= term, skip(JSONFragment.index),
                text.readDecimalNumber(at: &offset) == last.index.next.number,
                skip(JSONFragment.command),
                let command = Base64.decodeJSONString(in: text, at: &offset),
                skip(JSONFragment.endOfEntry)
            else { break }
            last = LogPosition(term: entryTerm, index: last.index.next)
            entries.append(LogEntry(term: entryTerm, index: last.index, command: command))
            if offset == end { return true }
        } while skip(JSONFragment.comma)
        entries.removeSubrange(count...)
        return false
    }
}

/// The constant pieces of JSON between the numbers and the commands of an AppendEntries datagram.
private enum JSONFragment {
    static let previousTerm: StaticString = #""prevLogTerm":"#
    static let previousIndex: StaticString = #","prevLogIndex":"#
    static let entries: StaticString = #","entries":["#
    static let term: StaticString = #"{"term":"#
    static let index: StaticString = #","index":"#
    static let command: StaticString = #","command":""#
    static let endOfEntry: StaticString = #""}"#
    static let comma: StaticString = ","
    static let commit: StaticString = #"],"leaderCommit":"#
}

extension Span<UInt8> {
    /// Reads a decimal number as ``DatagramCodec`` writes it, and advances `offset` past it.
    ///
    /// Returns `nil` if there is no digit, if the number has a leading zero, or if it is too large.
    fileprivate func readDecimalNumber(at offset: inout Int) -> UInt64? {
        let start = offset
        var number: UInt64 = 0
        while offset < count, number <= Limits.maximumNumber, case let digit = self[offset] &- 48,
            digit < 10
        {
            number = number * 10 + UInt64(digit)
            offset = offset + 1
        }
        let digitCount = offset - start
        let hasLeadingZero = digitCount > 1 && self[start] == UInt8(ascii: "0")
        guard digitCount > 0, !hasLeadingZero, number <= Limits.maximumNumber else { return nil }
        return number
    }
}
