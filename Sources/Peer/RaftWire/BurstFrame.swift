internal import RaftJSON
package import Raft

/// The bytes that the AppendEntries of one burst share: all but the previous position and the entries.
///
/// A large value takes 150 datagrams. The codec handles the first one, and its frame all the others,
/// at a fifth of the cost. The bytes are those that the codec would write.
package struct BurstFrame {
    private let first: [UInt8]

    /// Where the value of `prevLogTerm` begins, and the bytes from the end of the entries on.
    private let headCount: Int
    private let tail: Range<Int>

    private let signatureBytes: Int

    /// The frame of an AppendEntries; `nil` if the codec would not have written it like this.
    ///
    /// The last `signatureBytes` of each datagram are its own.
    package init?(of datagram: [UInt8], signatureBytes: Int = 0) {
        let text = datagram.span
        guard let head = text.indices.first(where: { text.has(Word.previousTerm, at: $0) }),
            let tail = text.indices.last(where: { text.has(Word.commit, at: $0) }), head < tail,
            tail < text.count - signatureBytes
        else { return nil }
        first = datagram
        headCount = head + Word.previousTerm.utf8CodeUnitCount
        self.tail = tail..<text.count - signatureBytes
        self.signatureBytes = signatureBytes
    }

    /// Encodes the request of this burst with these entries; `nil` if it is too long.
    package func datagram(with entries: [LogEntry], after previous: LogPosition, limit: Int)
        -> [UInt8]?
    {
        let last = entries.last?.position ?? previous
        guard max(last.term.number, last.index.number) <= Limits.number else { return nil }
        var text = RawText()
        text.add(first.span.extracting(first: headCount))
        text.add(previous.term.number)
        text.add(Word.previousIndex)
        text.add(previous.index.number)
        text.add(Word.entries)
        for place in entries.indices {
            if place > 0 { text.add(Word.comma) }
            text.add(Word.term)
            text.add(entries[place].term.number)
            text.add(Word.index)
            text.add(entries[place].index.number)
            text.add(Word.command)
            text.add(base64: entries[place].command)
            text.add(Word.endOfEntry)
        }
        text.add(first.span.extracting(tail))
        let bytes = text.finish()
        return bytes.count <= limit ? bytes : nil
    }

    /// Adds the entries of a datagram if it belongs to this burst, and continues `entries` in `term`.
    ///
    /// Otherwise it changes nothing, and the codec has to judge the datagram. Never traps, whatever
    /// the input.
    package func read(_ datagram: [UInt8], into entries: inout [LogEntry], in term: Term) -> Bool {
        let text = datagram.span
        let frame = first.span
        let end = text.count - signatureBytes - tail.count
        guard end > headCount, var last = entries.last?.position,
            text.has(frame.extracting(first: headCount), at: 0),
            text.has(frame.extracting(tail), at: end)
        else { return false }
        let count = entries.count
        var place = headCount
        func take(_ word: StaticString) -> Bool {
            guard text.has(word, at: place) else { return false }
            place += word.utf8CodeUnitCount
            return true
        }
        guard text.number(at: &place) == last.term.number, take(Word.previousIndex),
            text.number(at: &place) == last.index.number, take(Word.entries)
        else { return false }
        repeat {
            guard take(Word.term), let own = text.number(at: &place).map({ Term($0) }),
                own >= last.term, own <= term, take(Word.index),
                text.number(at: &place) == last.index.next.number, take(Word.command),
                let command = Base64.bytes(in: text, at: &place), take(Word.endOfEntry)
            else { break }
            last = LogPosition(term: own, index: last.index.next)
            entries.append(LogEntry(term: own, index: last.index, command: command))
            if place == end { return true }
        } while take(Word.comma)
        entries.removeSubrange(count...)
        return false
    }
}

/// The fixed text between the numbers and the commands.
private enum Word {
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
    /// Reads a number as the codec writes it, and moves `place` past it.
    fileprivate func number(at place: inout Int) -> UInt64? {
        let start = place
        var number: UInt64 = 0
        while place < count, number <= Limits.number, case let digit = self[place] &- 48, digit < 10
        {
            number = number * 10 + UInt64(digit)
            place = place + 1
        }
        let isPlain = place == start + 1 || place > start && self[start] != UInt8(ascii: "0")
        return isPlain && number <= Limits.number ? number : nil
    }
}
