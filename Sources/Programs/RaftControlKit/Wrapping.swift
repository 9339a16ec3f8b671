internal import RaftCommandLine
internal import RaftJSON

extension String {
    /// Wraps the text at spaces to the given width, and puts `indent` before each line after the
    /// first.
    ///
    /// A word that is longer than a line is not split, so that a path can still be copied. Nor is
    /// any of the `commands`, because its first half alone could do something else.
    package func wrapped(to width: Int, indent: String = "", keepingWhole commands: [String] = [])
        -> [String]
    {
        guard visibleWidth > width else { return [self] }
        let unbreakableSpace = "\u{0}"
        let text = commands.sorted { $0.count > $1.count }.reduce(self) {
            $0.replacing(text: $1, with: $1.replacing(text: " ", with: unbreakableSpace))
        }
        return text.split(separator: " " as Character).map(String.init)
            .wrappedLines(width: width, indent: indent)
            .map { $0.replacing(text: unbreakableSpace, with: " ") }
    }
}

extension [String] {
    /// Wraps each string to the width of the terminal, and indents the continuation lines.
    ///
    /// If `width` is `nil`, as it is for a pipe, the strings are returned unchanged.
    package func wrapped(to width: Int?, keepingWhole commands: [String] = []) -> [String] {
        guard let width else { return self }
        return flatMap { $0.wrapped(to: width, indent: "  ", keepingWhole: commands) }
    }
}
