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

    package func replacing(text: String, with replacement: String) -> String {
        parts(around: text).joined(separator: replacement)
    }
}
