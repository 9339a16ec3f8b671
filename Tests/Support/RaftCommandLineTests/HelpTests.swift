import Testing

@testable import RaftCommandLine

@Suite("Help, manual pages and completions come from one declaration")
struct HelpTests {
    private func text(_ line: [String], _ syntax: ProgramSyntax = Example.commands) throws -> String
    {
        guard case .print(let text) = try syntax.parse(line) else {
            throw UsageError("it prints nothing")
        }
        return text
    }

    @Test("the help of a program lists its commands and flags, and fits 80 columns")
    func program() throws {
        #expect(
            try text(["--help"]) == """
                usage: tool [--file FILE] [--quiet] COMMAND

                Does things.

                  paint  paint it
                  open   open it
                  count  count them

                  --file FILE  the file
                  --quiet      print nothing
                  --help       print this help
                  --version    print the version

                Exit status:
                  0  done

                Example:
                  tool paint

                """)
        #expect(try text(["-h"]) == text(["help"]))
    }

    @Test("groups get headings and share their columns, and a flag without a group stays listed")
    func groups() throws {
        let syntax = ProgramSyntax(
            "daemon", "run", explanation: "Runs.",
            flags: [Example.file, Example.count, Example.quiet, Example.worker],
            trailingArguments: .init("COMMAND", "run this"),
            helpGroups: [
                .init("Work", withTrailingArguments: true, flags: [Example.count, Example.file]),
                .init("Hidden", flags: [Example.worker]),
                .init("Other", flags: [.help, .version]),
            ], sections: [], examples: ["daemon"])
        let expected = """
            Runs.

              --quiet      print nothing

            Work:
              -- COMMAND   run this
              --count N    how many
              --file FILE  the file

            Other:
              --help       print this help
              --version    print the version

            Example:
            """
        #expect(try text(["--help"], syntax).contains(expected))
    }

    @Test("the help for a command lists its flags, and is the same for each way of requesting it")
    func command() throws {
        let expected = """
            usage: tool paint [--colour red|blue] [--here [ID]] [--count N] [--file FILE]
                              [--quiet]

            Paints it.

              --colour red|blue  which colour
              --here [ID]        only here
              --count N          how many

            Example:
              tool paint --colour red

            """
        #expect(try text(["paint", "--help"]) == expected)
        #expect(try text(["--help", "paint", "--count", "x"]) == expected)
        #expect(try text(["help", "paint"]) == expected)
        #expect(try text(["help", "paint", "--help"]) == expected)
    }

    @Test("a usage line that is too long is wrapped between flags")
    func brokenLine() {
        let flags = (1...9).map { Flag("--flag-number-\($0)", .required("VALUE"), "") }
        let syntax = ProgramSyntax(
            "tool", "", explanation: "", flags: flags, sections: [], examples: [])
        let lines = syntax.usage().split(separator: "\n")
        #expect(lines.count == 5)
        #expect(lines.allSatisfy { $0.count <= 80 })
        #expect(lines.dropFirst().allSatisfy { $0.hasPrefix("            [--flag") })
    }

    @Test("a hidden flag is accepted, but not shown in help, manual page or completions")
    func hidden() throws {
        #expect(try Example.daemon.parse(["--worker"]) != .print(""))
        for flag in ["--help", "--man-page", "--completions=bash", "--completions=fish"] {
            #expect(try !text([flag], Example.daemon).contains("worker"))
        }
    }

    @Test("every program prints the same version")
    func version() throws {
        #expect(try text(["--version"]) == "tool \(ProgramSyntax.version)\n")
        #expect(try text(["--version"], Example.daemon) == "daemon \(ProgramSyntax.version)\n")
    }

    @Test("help text reflows paragraphs but keeps the line breaks of tables")
    func table() throws {
        let help = try text(["open", "--help"])
        #expect(help.contains("\n\nOpens it.\n\n  front  first\n  back   last\n\n"))
    }

    @Test(
        "the manual page documents commands and flags, and escapes hyphens so that flags can be copied"
    )
    func manual() throws {
        let page = try text(["--man-page"])
        #expect(page.hasPrefix(".TH TOOL 1 \"\" \"raft \(ProgramSyntax.version)\"\n.SH NAME\n"))
        for line in [
            ".SS paint", ".TP\n\\fB\\-\\-colour\\fR \\fIred|blue\\fR\nwhich colour",
            ".SH EXIT STATUS\n0  done", "\\fB\\-\\-help\\fR",
        ] { #expect(page.contains(line)) }
        #expect(try text(["--man-page"], Example.daemon).contains("\\fB\\-\\-\\fR COMMAND ARG..."))
    }

    @Test("reference sections appear in the manual page as tagged paragraphs, but not in the help")
    func reference() throws {
        let syntax = ProgramSyntax(
            "tool", "does", explanation: "Does.", flags: [], sections: [], examples: [],
            referenceSections: [
                .init("Fields", "Each has a name.\n\nid\n  the id\n  of it\nkey\n  a key")
            ])
        #expect(
            try text(["--man-page"], syntax).contains(
                ".SH FIELDS\nEach has a name.\n.PP\n.TP\n.B id\nthe id\nof it\n.TP\n.B key\na key\n"
            ))
        #expect(try !text(["--help"], syntax).contains("Each has a name"))
    }

    @Test(
        "the completion script for each shell contains the commands, flags and allowed values",
        arguments: Shell.allCases)
    func completions(_ shell: Shell) throws {
        let script = try text(["--completions", shell.rawValue])
        for word in ["paint", "open", "file", "quiet", "colour", "here", "count", "front", "blue"] {
            #expect(script.contains(word))
        }
    }

    @Test("bash completes paths only for a flag that takes a file")
    func paths() throws {
        let lines = try text(["--completions", "bash"]).split(separator: "\n")
        let paths = lines.filter { $0.contains("-o filenames") }
        #expect(paths.map { $0.drop { $0 == " " }.prefix { $0 != ")" } } == ["--file"])
        #expect(lines.last == "complete -F _tool tool")
    }
}
