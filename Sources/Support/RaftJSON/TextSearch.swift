// These replace the standard library's substring searches, which would link a megabyte of regular
// expression code into each program.
extension StringProtocol {
    /// Splits the text at every occurrence of a separator, and keeps the empty parts.
    package func parts(separatedBy separator: String) -> [SubSequence] {
        precondition(!separator.isEmpty, "a separator has a character")
        var parts: [SubSequence] = []
        var start = startIndex
        var rest = self[...]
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

    package func contains(text: String) -> Bool { parts(separatedBy: text).count > 1 }

    /// Replaces every occurrence of a substring, comparing bytes instead of characters.
    ///
    /// Comparing bytes matters when text is escaped for a shell. Swift counts an apostrophe and a
    /// following combining accent as one `Character`, so a search by character would miss that
    /// apostrophe. The shell would still see it.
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
