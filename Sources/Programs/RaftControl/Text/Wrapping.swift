extension String {
    /// The number of columns that the text takes on a terminal, where colours take none.
    var visibleWidth: Int {
        var width = 0
        var isInEscape = false
        for character in self {
            if character == "\u{1B}" { isInEscape = true }
            if !isInEscape { width += 1 }
            if character == "m" { isInEscape = false }
        }
        return width
    }

    /// The text broken between words, with `indent` before each line after the first.
    ///
    /// A word that is longer than a line stays whole, so that a path can still be copied.
    func wrapped(to width: Int, indent: String = "") -> [String] {
        guard visibleWidth > width else { return [self] }
        var lines: [String] = []
        for word in split(separator: " " as Character).map(String.init) {
            if let last = lines.last, last.visibleWidth + 1 + word.visibleWidth <= width {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(lines.isEmpty ? word : indent + word)
            }
        }
        return lines
    }
}

extension [String] {
    /// The sentences wrapped for a terminal; without a width, as in a pipe, each keeps its line.
    func wrapped(to width: Int?) -> [String] {
        guard let width else { return self }
        return flatMap { $0.wrapped(to: width, indent: "  ") }
    }
}
