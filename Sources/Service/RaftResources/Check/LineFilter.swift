internal import RaftPOSIX

/// The lines that a `grep` in a health check lets through.
struct LineFilter {
    /// The files that `grep` reads instead of its standard input.
    private(set) var files: [String] = []

    /// Whether the filter drops the lines that match, as `grep -v` does.
    private(set) var isInverted = false

    private let patterns: [RegularExpression]

    /// Parses a call of `grep`, or of an `awk` whose program begins with a pattern.
    ///
    /// The result is `nil` for any other command.
    init?(_ words: [String]) {
        switch words.first {
        case "grep": self.init(grep: Array(words.dropFirst()))
        case "egrep": self.init(grep: ["-E"] + words.dropFirst())
        case "fgrep": self.init(grep: ["-F"] + words.dropFirst())
        case "awk" where words.count == 2 && words[1].hasPrefix("/"):
            let parts = words[1].split(separator: "/")
            guard let pattern = parts.first,
                parts.dropFirst().joined().prefix(while: { $0 != "{" }).allSatisfy(\.isWhitespace)
            else { return nil }
            self.init(grep: ["-E", "-e", String(pattern)])
        default: return nil
        }
    }

    private init(grep words: [String]) {
        let arguments = ToolArguments(words, valued: ["-e", "--regexp", "-m", "-A", "-B", "-C"])
        let flagged = arguments.values(of: "-e", "--regexp")
        files = Array(arguments.operands.dropFirst(flagged.isEmpty ? 1 : 0))
        isInverted = arguments.has("-v", "--invert-match")
        let texts = flagged.isEmpty ? Array(arguments.operands.prefix(1)) : flagged
        patterns = texts.filter(\.isKnownPattern).map { Self.pattern($0, arguments) }
    }

    private static func pattern(_ text: String, _ arguments: ToolArguments) -> RegularExpression {
        var text = text
        if arguments.has("-F", "--fixed-strings") {
            text = text.map { #".*[\^$"#.contains($0) ? "\\\($0)" : "\($0)" }.joined()
        }
        let isExtended = arguments.has("-E", "--extended-regexp", "-P", "--perl-regexp")
        let group = isExtended ? "(\(text))" : #"\(\#(text)\)"#
        if arguments.has("-w", "--word-regexp") { text = #"\b\#(group)\b"# }
        if arguments.has("-x", "--line-regexp") { text = "^\(group)$" }
        return RegularExpression(
            text, isExtended: isExtended, ignoresCase: arguments.has("-i", "--ignore-case"))
    }

    func keeps(_ line: String) -> Bool { patterns.contains { $0.matches(line) } != isInverted }
}

extension String {
    /// Whether this word of a script is a pattern without a variable whose value is unknown.
    var isKnownPattern: Bool {
        !isEmpty && !zip(self, dropFirst()).contains { $0 == "$" && !"|)\\".contains($1) }
    }
}
