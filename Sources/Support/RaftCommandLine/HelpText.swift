internal import RaftJSON

extension ProgramSyntax {
    static let helpWidth = 80

    /// Returns the usage line of the named subcommand, or of the whole program if `name` is `nil`.
    ///
    /// A line that is too long is wrapped.
    package func usage(_ name: String? = nil) -> String {
        let command = command(named: name)
        let words = usageWords(of: command)
        let names = [self.name, command?.name].compactMap(\.self)
        let start = "usage: " + names.joined(separator: " ")
        let margin = String(repeating: " ", count: start.count)
        let lines = words.wrappedLines(width: Self.helpWidth - start.count - 1)
        return start + lines.map { " \($0)" }.joined(separator: "\n" + margin)
    }

    private func usageWords(of command: CommandSyntax?) -> [String] {
        var words = command?.operands.map(\.synopsis) ?? []
        words += visibleFlags(of: command).map { "[\($0.synopsis)]" }
        if command == nil, !commands.isEmpty { words += [needsCommand ? "COMMAND" : "[COMMAND]"] }
        let rest = command == nil ? trailingArguments : command?.trailingArguments
        return words + (rest.map { ["[-- \($0.title)]"] } ?? [])
    }

    /// The text that `--help` prints for the whole program.
    var helpText: String {
        let commandRows = commands.map {
            HelpRow(name: $0.name, synopsis: $0.name, summary: $0.summary)
        }
        let flagRows = Self.rows(of: flagsInHelp(of: nil), trailingArguments)
        let parts =
            [usage(), explanation.reflowed] + formatGroups(commandRows) + formatGroups(flagRows)
            + sections.map { "\($0.title):\n\($0.text.indented)" } + [Self.formatExamples(examples)]
        return ([introduction].compactMap(\.self) + parts).joined(separator: "\n\n") + "\n"
    }

    /// Returns the text that `--help` prints for a subcommand.
    func helpText(_ command: CommandSyntax) -> String {
        let rows = Self.rows(of: command.shownFlags, command.trailingArguments)
        let flags = command.shownFlags.isEmpty ? [] : [Self.formatColumns(rows, alignedWith: rows)]
        let parts =
            [usage(command.name), command.explanation.reflowed] + flags
            + [Self.formatExamples(command.examples)]
        return parts.joined(separator: "\n\n") + "\n"
    }

    private static func formatExamples(_ lines: [String]) -> String {
        "\(lines.count == 1 ? "Example" : "Examples"):\n"
            + lines.map { "  \($0)" }.joined(separator: "\n")
    }

    /// A command or a flag in one of the help's lists.
    private struct HelpRow {
        let name: String
        let synopsis: String
        let summary: String
    }

    private static func rows(of flags: [Flag], _ rest: HelpSection?) -> [HelpRow] {
        flags.map { HelpRow(name: $0.name, synopsis: $0.synopsis, summary: $0.summary) }
            + (rest.map { [HelpRow(name: "--", synopsis: "-- \($0.title)", summary: $0.text)] }
                ?? [])
    }

    /// Returns a paragraph for the rows without a group, and one for each group that has rows.
    private func formatGroups(_ rows: [HelpRow]) -> [String] {
        let groupedNames = helpGroups.flatMap(\.names)
        let ungrouped = rows.filter { !groupedNames.contains($0.name) }
        var paragraphs = ungrouped.isEmpty ? [] : [Self.formatColumns(ungrouped, alignedWith: rows)]
        for group in helpGroups {
            let members = group.names.compactMap { name in rows.first { $0.name == name } }
            guard !members.isEmpty else { continue }
            paragraphs.append("\(group.title):\n" + Self.formatColumns(members, alignedWith: rows))
        }
        return paragraphs
    }

    /// Formats rows as two columns, and wraps their summaries.
    ///
    /// A synopsis that is too wide for the first column gets a line of its own.
    private static func formatColumns(_ rows: [HelpRow], alignedWith all: [HelpRow]) -> String {
        let width = min(all.map(\.synopsis.count).max() ?? 0, 24)
        let margin = String(repeating: " ", count: width + 4)
        return rows.map { row in
            let lines = row.summary.wrappedLines(width: helpWidth - width - 4)
            let body = lines.joined(separator: "\n" + margin)
            guard row.synopsis.count <= width else { return "  \(row.synopsis)\n\(margin)\(body)" }
            return "  \(row.synopsis.padded(to: -width))  \(body)"
        }.joined(separator: "\n")
    }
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
