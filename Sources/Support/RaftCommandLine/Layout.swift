extension String {
    /// The number of terminal columns that the text occupies, not counting colour escape sequences.
    package var visibleWidth: Int {
        var width = 0
        var isInEscape = false
        for character in self {
            if character == "\u{1B}" { isInEscape = true }
            if !isInEscape { width += 1 }
            if character == "m" { isInEscape = false }
        }
        return width
    }

    /// Returns the text right-aligned in the given width, or left-aligned if the width is negative.
    package func padded(to width: Int) -> String {
        let gap = String(repeating: " ", count: max(0, abs(width) - visibleWidth))
        return width < 0 ? self + gap : gap + self
    }
}

extension [String] {
    /// Joins the words into lines of at most the given width, and indents all but the first.
    ///
    /// A word that is longer than the width gets a line of its own.
    package func wrappedLines(width: Int, indent: String = "") -> [String] {
        var lines: [String] = []
        for word in self {
            if let last = lines.last, last.visibleWidth + 1 + word.visibleWidth <= width {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(lines.isEmpty ? word : indent + word)
            }
        }
        return lines
    }
}
