internal import RaftJSON

extension ProgramSyntax {
    /// The program's manual page, written with the roff macros of `man(7)`.
    var manualPage: String {
        let header = ".TH \(name.uppercased()) \(manualSection) \"\" \"raft \(Self.version)\""
        let synopsis = usage().replacing(text: "usage: ", with: "")
        var lines = [header, ".SH NAME", "\(name.roff) \\- \(summary.roff)", ".SH SYNOPSIS"]
        lines += Self.verbatim([synopsis])
        lines += [".SH DESCRIPTION"] + Self.paragraphs(explanation)
        if !commands.isEmpty { lines += [".SH COMMANDS"] + commands.flatMap(entry) }
        lines += [".SH OPTIONS"]
        lines += (listedFlags(of: nil) + [.manualPage, .completions]).flatMap(\.roff)
        lines += Self.entry(rest)
        for section in sections {
            lines += [".SH \(section.title.uppercased().roff)"] + Self.paragraphs(section.text)
        }
        for section in reference {
            lines += [".SH \(section.title.uppercased().roff)"] + Self.definitions(section.text)
        }
        lines += [".SH EXAMPLES"] + Self.verbatim(examples)
        return lines.map { $0 + "\n" }.joined()
    }

    private func entry(_ command: CommandSyntax) -> [String] {
        [".SS \(command.name.roff)", "\(command.summary.roff)."]
            + Self.verbatim([usage(command.name).replacing(text: "usage: ", with: "")])
            + Self.paragraphs(command.explanation) + command.shownFlags.flatMap(\.roff)
            + Self.entry(command.rest) + Self.verbatim(command.examples)
    }

    private static func entry(_ rest: Section?) -> [String] {
        rest.map { [".TP", "\\fB\\-\\-\\fR \($0.title.roff)", $0.text.roff] } ?? []
    }

    private static func paragraphs(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? ".PP" : String($0).roff }
    }

    /// Converts a list of definitions to roff.
    ///
    /// An unindented line that is followed by indented lines is a term, and the indented lines are
    /// its definition.
    private static func definitions(_ text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return zip(lines, lines.dropFirst() + [""]).flatMap { line, next in
            let words = String(line.drop { $0 == " " }).roff
            if line.isEmpty { return [".PP"] }
            let isTerm = !line.hasPrefix(" ") && next.hasPrefix(" ")
            return isTerm ? [".TP", ".B \(words)"] : [words]
        }
    }

    private static func verbatim(_ lines: [String]) -> [String] {
        [".PP", ".nf", ".RS"]
            + lines.joined(separator: "\n").split(separator: "\n").map { String($0).roff }
            + [".RE", ".fi"]
    }
}

extension Flag {
    /// The roff lines that describe the flag in the manual page.
    fileprivate var roff: [String] {
        let value = valueName.map { " \\fI\($0.roff)\\fR" } ?? ""
        return [".TP", "\\fB\(name.roff)\\fR\(value)", summary.roff]
    }
}

extension String {
    /// The text with escapes that keep roff from interpreting any part of it as a command.
    fileprivate var roff: String {
        let text = replacing(text: "\\", with: "\\e").replacing(text: "-", with: "\\-")
        return text.hasPrefix(".") || text.hasPrefix("'") ? "\\&\(text)" : text
    }
}
