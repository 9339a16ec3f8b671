internal import RaftJSON

extension ProgramSyntax {
    static let helpWidth = 80

    /// Returns the usage line of the named subcommand, or of the whole program if `name` is `nil`.
    ///
    /// A line that is too long is wrapped.
    package func usage(_ name: String? = nil) -> String {
        let command = command(named: name)
        let words = command.map(usageWords(of:)) ?? usageWords
        let names = [self.name, command?.name].compactMap(\.self)
        let start = "usage: " + names.joined(separator: " ")
        let margin = String(repeating: " ", count: start.count)
        let lines = words.wrappedLines(width: Self.helpWidth - start.count - 1)
        return start + lines.map { " \($0)" }.joined(separator: "\n" + margin)
    }

    private var usageWords: [String] {
        let command = commands.isEmpty ? [] : [needsCommand ? "COMMAND" : "[COMMAND]"]
        return visibleFlags(of: nil).map(\.bracketedSynopsis) + command
            + (trailingArguments.map { ["[-- \($0.title)]"] } ?? [])
    }

    private func usageWords(of command: CommandSyntax) -> [String] {
        command.operands.map(\.synopsis) + visibleFlags(of: command).map(\.bracketedSynopsis)
            + (command.trailingArguments.map { ["[-- \($0.title)]"] } ?? [])
    }

    /// The text that `--help` prints for the whole program.
    var helpText: String {
        let names =
            commands.isEmpty ? [] : [Self.formatTwoColumns(commands.map { ($0.name, $0.summary) })]
        let parts =
            [usage(), explanation.reflowed] + names + [
                Self.formatFlags(flagsInHelp(of: nil), trailingArguments)
            ]
            + sections.map { "\($0.title):\n\($0.text.indented)" } + [Self.formatExamples(examples)]
        return ([introduction].compactMap(\.self) + parts).joined(separator: "\n\n") + "\n"
    }

    /// Returns the text that `--help` prints for a subcommand.
    func helpText(_ command: CommandSyntax) -> String {
        let flags =
            command.shownFlags.isEmpty
            ? [] : [Self.formatFlags(command.shownFlags, command.trailingArguments)]
        let parts =
            [usage(command.name), command.explanation.reflowed] + flags
            + [Self.formatExamples(command.examples)]
        return parts.joined(separator: "\n\n") + "\n"
    }

    private static func formatExamples(_ lines: [String]) -> String {
        "\(lines.count == 1 ? "Example" : "Examples"):\n"
            + lines.map { "  \($0)" }.joined(separator: "\n")
    }

    private static func formatFlags(_ flags: [Flag], _ rest: HelpSection? = nil) -> String {
        formatTwoColumns(
            flags.map { ($0.synopsis, $0.summary) }
                + (rest.map { [("-- \($0.title)", $0.text)] } ?? []))
    }

    /// Formats names and their descriptions as two columns, and wraps the descriptions.
    ///
    /// A name that is too wide for the first column gets a line of its own.
    private static func formatTwoColumns(_ pairs: [(String, String)]) -> String {
        let width = min(pairs.map(\.0.count).max() ?? 0, 24)
        let margin = String(repeating: " ", count: width + 4)
        return pairs.map { name, text in
            let body = text.wrappedLines(width: helpWidth - width - 4).joined(
                separator: "\n" + margin)
            guard name.count <= width else { return "  \(name)\n\(margin)\(body)" }
            return "  \(name.padded(to: -width))  \(body)"
        }.joined(separator: "\n")
    }
}

extension Flag {
    /// The flag as it appears in the usage line, where brackets show that it is optional.
    fileprivate var bracketedSynopsis: String { "[\(synopsis)]" }
}

extension String {
    /// The text with each paragraph wrapped to the width of the help.
    ///
    /// An indented paragraph, such as a table, is left unchanged.
    fileprivate var reflowed: String {
        parts(separatedBy: "\n\n").filter { !$0.isEmpty }.map { paragraph in
            guard !paragraph.hasPrefix(" ") else { return String(paragraph) }
            return String(paragraph).wrappedLines(width: ProgramSyntax.helpWidth).joined(
                separator: "\n")
        }.joined(separator: "\n\n")
    }

    fileprivate func wrappedLines(width: Int) -> [String] {
        split { $0 == " " || $0 == "\n" }.map(String.init).wrappedLines(width: width)
    }

    fileprivate var indented: String {
        split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? "" : "  \($0)" }.joined(separator: "\n")
    }
}

extension [String] {
    /// Joins the words into lines of at most the given width.
    ///
    /// A word that is longer than the width gets a line of its own.
    fileprivate func wrappedLines(width: Int) -> [String] {
        var lines: [String] = []
        for word in self {
            if let last = lines.last, last.count + 1 + word.count <= width {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append(word)
            }
        }
        return lines
    }
}
