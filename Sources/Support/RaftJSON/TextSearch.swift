// The standard library's searches for a text would link a megabyte of regular expressions into each
// program.
extension StringProtocol {
    /// The texts before, between and after the occurrences of a separator, the empty ones included.
    package func parts(around separator: String) -> [SubSequence] {
        precondition(!separator.isEmpty, "a separator has a character")
        var (parts, start, rest) = ([SubSequence](), startIndex, self[...])
        while !rest.isEmpty {
            guard rest.starts(with: separator) else {
                rest = rest.dropFirst()
                continue
            }
            parts.append(self[start..<rest.startIndex])
            rest = rest.dropFirst(separator.count)
            start = rest.startIndex
        }
        return parts + [self[start...]]
    }

    package func contains(text: String) -> Bool { parts(around: text).count > 1 }

    /// Replaces every occurrence of the text's bytes, which makes it safe for escaping.
    ///
    /// A search by `Character` would miss an apostrophe that is followed by a combining accent,
    /// because Swift counts the two as one character. A shell still sees the apostrophe.
    package func replacing(text: String, with replacement: String) -> String {
        precondition(!text.isEmpty, "the text to replace has a character")
        var result: [UInt8] = []
        var rest = Array(utf8)[...]
        while !rest.isEmpty {
            if rest.starts(with: text.utf8) {
                result += replacement.utf8
                rest.removeFirst(text.utf8.count)
            } else {
                result.append(rest.removeFirst())
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
