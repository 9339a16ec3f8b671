internal import RaftJSON

extension ProgramSyntax {
    /// The program's manual page, written with the roff macros of `man(7)`.
    var manualPage: String {
        let header = ".TH \(name.uppercased()) \(manualSection) \"\" \"raft \(Self.version)\""
        let synopsis = usage().replacing(text: "usage: ", with: "")
        var lines = [
            header, ".SH NAME", "\(name.escapedForRoff) \\- \(summary.escapedForRoff)",
            ".SH SYNOPSIS",
        ]
        lines += Self.roffCodeBlock([synopsis])
        lines += [".SH DESCRIPTION"] + Self.roffParagraphs(explanation)
        if !commands.isEmpty { lines += [".SH COMMANDS"] + commands.flatMap(manualEntry) }
        lines += [".SH OPTIONS"]
        lines += (flagsInHelp(of: nil) + [.manualPage, .completions]).flatMap(\.manualEntry)
        lines += Self.manualEntry(forTrailingArguments: trailingArguments)
        for section in sections {
            lines +=
                [".SH \(section.title.uppercased().escapedForRoff)"]
                + Self.roffParagraphs(section.text)
        }
        for section in referenceSections {
            lines +=
                [".SH \(section.title.uppercased().escapedForRoff)"]
                + Self.roffDefinitions(section.text)
        }
        lines += [".SH EXAMPLES"] + Self.roffCodeBlock(examples)
        return lines.map { $0 + "\n" }.joined()
    }

    private func manualEntry(for command: CommandSyntax) -> [String] {
        [".SS \(command.name.escapedForRoff)", "\(command.summary.escapedForRoff)."]
            + Self.roffCodeBlock([usage(command.name).replacing(text: "usage: ", with: "")])
            + Self.roffParagraphs(command.explanation) + command.shownFlags.flatMap(\.manualEntry)
            + Self.manualEntry(forTrailingArguments: command.trailingArguments)
            + Self.roffCodeBlock(command.examples)
    }

    private static func manualEntry(forTrailingArguments rest: HelpSection?) -> [String] {
        rest.map { [".TP", "\\fB\\-\\-\\fR \($0.title.escapedForRoff)", $0.text.escapedForRoff] }
            ?? []
    }

    private static func roffParagraphs(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? ".PP" : String($0).escapedForRoff }
    }

    /// Converts a list of definitions to roff.
    ///
    /// An unindented line that is followed by indented lines is a term, and the indented lines are
    /// its definition.
    private static func roffDefinitions(_ text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return zip(lines, lines.dropFirst() + [""]).flatMap { line, next in
            let words = String(line.drop { $0 == " " }).escapedForRoff
            if line.isEmpty { return [".PP"] }
            let isTerm = !line.hasPrefix(" ") && next.hasPrefix(" ")
            return isTerm ? [".TP", ".B \(words)"] : [words]
        }
    }

    private static func roffCodeBlock(_ lines: [String]) -> [String] {
        [".PP", ".nf", ".RS"]
            + lines.joined(separator: "\n").split(separator: "\n").map { String($0).escapedForRoff }
            + [".RE", ".fi"]
    }
}

extension Flag {
    /// The roff lines that describe the flag in the manual page.
    fileprivate var manualEntry: [String] {
        let value = valueName.map { " \\fI\($0.escapedForRoff)\\fR" } ?? ""
        return [".TP", "\\fB\(name.escapedForRoff)\\fR\(value)", summary.escapedForRoff]
    }
}

extension String {
    /// The text with escapes that keep roff from interpreting any part of it as a command.
    fileprivate var escapedForRoff: String {
        let text = replacing(text: "\\", with: "\\e").replacing(text: "-", with: "\\-")
        return text.hasPrefix(".") || text.hasPrefix("'") ? "\\&\(text)" : text
    }
}
