internal import RaftJSON

extension ProgramSyntax {
    /// The program's page for `man`, in the `man(7)` macros.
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

    /// Paragraphs, in which each line above an indented one is a term that the indented lines explain.
    private static func definitions(_ text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return zip(lines, lines.dropFirst() + [""]).flatMap { line, next in
            let words = String(line.drop { $0 == " " }).roff
            if line.isEmpty { return [".PP"] }
            return !line.hasPrefix(" ") && next.hasPrefix(" ") ? [".TP", ".B \(words)"] : [words]
        }
    }

    private static func verbatim(_ lines: [String]) -> [String] {
        [".PP", ".nf", ".RS"]
            + lines.joined(separator: "\n").split(separator: "\n").map { String($0).roff }
            + [".RE", ".fi"]
    }
}

extension Flag {
    /// The flag and its purpose, as an indented paragraph.
    fileprivate var roff: [String] {
        let value = valueName.map { " \\fI\($0.roff)\\fR" } ?? ""
        return [".TP", "\\fB\(name.roff)\\fR\(value)", summary.roff]
    }
}

extension String {
    /// The text with escapes, so that roff finds no commands in it.
    fileprivate var roff: String {
        let text = replacing(text: "\\", with: "\\e").replacing(text: "-", with: "\\-")
        return text.hasPrefix(".") || text.hasPrefix("'") ? "\\&\(text)" : text
    }
}
