import Testing

@testable import RaftCommandLine

/// The syntax of two example programs: `tool`, which has subcommands, and `daemon`, which has none.
enum Example {
    static let file = Flag("--file", .file, "the file")
    static let count = Flag("--count", .required("N"), "how many")
    static let here = Flag("--here", .optional("ID"), "only here")
    static let colour = Flag("--colour", .choice(["red", "blue"]), "which colour")
    static let worker = Flag("--worker", .none, "used by itself", isHidden: true)
    static let quiet = Flag("--quiet", .none, "print nothing")

    static let commands = ProgramSyntax(
        "tool", "do things", explanation: "Does things.", flags: [file, quiet],
        commands: [
            CommandSyntax(
                "paint", "paint it", explanation: "Paints it.", flags: [colour, here, count],
                examples: ["tool paint --colour red"]),
            CommandSyntax(
                "open", "open it", explanation: "Opens\nit.\n\n  front  first\n  back   last",
                operands: [.init("a door", choices: ["front", "back"])], excluding: [quiet],
                examples: ["tool open back"]),
            CommandSyntax(
                "count", "count them", explanation: "Counts.",
                flags: [Flag("--count", .optional("N"), "so many at most")],
                examples: ["tool count"]),
        ], needsCommand: true, sections: [.init("Exit status", "0  done")],
        examples: ["tool paint"])

    static let daemon = ProgramSyntax(
        "daemon", "run", explanation: "Runs.", flags: [file, count, worker],
        trailingArguments: .init("COMMAND ARG...", "run this"), sections: [], examples: ["daemon"],
        manualSection: 8)
}

@Suite("Command lines")
struct ParsingTests {
    private func parse(
        _ line: String, _ syntax: ProgramSyntax = Example.commands
    ) throws -> ParsedArguments {
        let invocation = try syntax.parse(line.split(separator: " ").map(String.init))
        guard case .run(let arguments) = invocation else {
            throw UsageError("it prints something instead")
        }
        return arguments
    }

    private func errorMessage(
        of line: [String], _ syntax: ProgramSyntax = Example.commands
    ) -> String? {
        do throws(UsageError) {
            _ = try syntax.parse(line)
            return nil
        } catch {
            return error.description
        }
    }

    @Test(
        "flags may appear anywhere, with their values after a space or an equals sign",
        arguments: [
            "paint --colour red --file a", "--file=a paint --colour=red",
            "--colour red --file b paint --file a",
        ])
    func anywhere(_ line: String) throws {
        let arguments = try parse(line)
        #expect(arguments.command == "paint")
        #expect(arguments.value(Example.colour) == "red")
        #expect(arguments.value(Example.file) == "a")
        #expect(!arguments.has(Example.quiet))
        #expect(arguments.operands == [])
    }

    @Test("a repeated flag yields its last value, and all its values are also available")
    func repeated() throws {
        let arguments = try parse("paint --file b --count 2 --file=a --count 3")
        #expect(arguments.values(Example.file) == ["b", "a"])
        #expect(arguments.value(Example.file) == "a")
        #expect(try arguments.number(Example.count, in: 0...9) == 3)
        #expect(arguments.values(Example.here) == [])
        #expect(
            arguments.conflictingValueMessages(except: [Example.count]) == [
                "--file has several values: b and a"
            ])
        #expect(try parse("paint --file a --file=a").conflictingValueMessages() == [])
    }

    @Test(
        "a flag's optional value can be omitted, given as the next argument, or given after an equals sign",
        arguments: [
            ("paint --here", ""), ("paint --here 0", "0"), ("paint --here=3", "3"),
            ("--here paint", ""), ("paint --here db2", "db2"), ("paint --here --quiet", ""),
        ])
    func optional(_ line: String, _ value: String) throws {
        #expect(try parse(line).value(Example.here) == value)
    }

    @Test("two commands can define a flag of the same name differently")
    func sameName() throws {
        #expect(try parse("count --count").value(Example.count) == "")
        #expect(try parse("paint --count 3").value(Example.count) == "3")
        #expect(errorMessage(of: ["paint", "--count"]) == "--count needs a value, N")
    }

    @Test("arguments after -- are passed on unchanged")
    func rest() throws {
        let arguments = try parse("--count 2 -- run --file --help -- x", Example.daemon)
        #expect(arguments.trailingArguments == ["run", "--file", "--help", "--", "x"])
        #expect(try arguments.number(Example.count, in: 1...9) == 2)
        #expect(!arguments.has(Example.file))
    }

    private static let launcher = ProgramSyntax(
        "tool", "", explanation: "", flags: [Example.file, Example.quiet],
        commands: [
            CommandSyntax(
                "run", "", explanation: "", operands: [.init("HOST", isRepeated: true)],
                trailingArguments: .init("COMMAND", "run this"), examples: [])
        ], sections: [], examples: [])

    @Test("a command can take several operands, followed by trailing arguments after --")
    func repeatedOperand() throws {
        let arguments = try parse("run a b --quiet c -- ls --file", Self.launcher)
        #expect(arguments.operands == ["a", "b", "c"])
        #expect(arguments.trailingArguments == ["ls", "--file"])
        #expect(errorMessage(of: ["run", "--", "ls"], Self.launcher) == "run needs HOST")
        #expect(
            errorMessage(of: ["run", "a", "--file", "--", "ls"], Self.launcher)
                == "--file needs a value, FILE")
        #expect(
            Self.launcher.usage("run")
                == "usage: tool run HOST... [--file FILE] [--quiet] [-- COMMAND]")
    }

    @Test(
        "when a command line is rebuilt from parsed flags, a value that looks like a flag stays a value"
    )
    func words() throws {
        let arguments = try parse("run a --quiet --file=b --file=--quiet --file==c", Self.launcher)
        #expect(
            arguments.reconstructedArguments(for: [Example.file, Example.quiet, Example.count])
                == ["--file", "b", "--file=--quiet", "--file==c", "--quiet"])
    }

    @Test(
        "an invalid command line is rejected with the reason",
        arguments: [
            ([], "a command is missing; the commands are paint, open, count"),
            (["pant"], "there is no command pant; did you mean paint?"),
            (["dance"], "there is no command dance; the commands are paint, open, count"),
            (["paint", "--color"], "there is no flag --color; did you mean --colour?"),
            (["paint", "--x\u{1B}"], #"there is no flag --x\u001b"#),
            (["paint", "—colour", "red"], "there is no flag —colour; did you mean --colour?"),
            (["paint", "-colour"], "there is no flag -colour; did you mean --colour?"),
            (
                ["paint", "--colour red"],
                "there is no flag --colour red; --colour and its value must be two words"
            ),
            (["paint", "--file", "--quiet"], "--file needs a value, FILE"),
            (["paint", "--count", "=", "2"], "there is a space before =; write --count=VALUE"),
            (["paint", "--count", "=2"], "there is a space before =; write --count=VALUE"),
            (
                ["paint", "a.json"],
                "unexpected argument \"a.json\"; did you mean --file a.json?"
            ),
            (["paint", "--quiet=1"], "--quiet takes no value"),
            (["paint", "--file"], "--file needs a value, FILE"),
            (["paint", "--file="], "--file needs a value, FILE"),
            (["open", "back", "--colour", "red"], "open has no flag --colour"),
            (["open", "back", "--quiet"], "open has no flag --quiet"),
            (["paint", "5"], "unexpected argument \"5\"; did you mean --here 5?"),
            (["paint", "x"], "unexpected argument \"x\""),
            (["open"], "open needs a door: front or back"),
            (["open", "side"], "open needs a door: front or back, not side"),
            (["open", "back", "x"], "unexpected argument \"x\""),
            (["open", "-5"], "there is no flag -5; if it is a value, write -- before it"),
            (["open", "--", "--loud"], "open needs a door: front or back, not --loud"),
        ])
    func refusals(_ line: [String], _ reason: String) {
        #expect(errorMessage(of: line) == reason)
    }

    @Test(
        "if the -- before a command is missing, the error shows where it belongs",
        arguments: [
            ("--count 1 ./svc.sh", "the command comes after --: daemon --count 1 -- ./svc.sh"),
            (
                "--count=1 sleep --verbose 5",
                "the command comes after --: daemon --count=1 -- sleep --verbose 5"
            ),
            (
                "svc.sh it's $x", #"the command comes after --: daemon -- svc.sh 'it'\''s' '$x'"#
            ),
            (
                "svc.sh --count 1",
                "the command comes last, after --: daemon FLAG... -- COMMAND ARG..."
            ),
            ("a.json", "unexpected argument \"a.json\"; did you mean --file a.json?"),
            ("a&b.json", "unexpected argument \"a&b.json\"; did you mean --file 'a&b.json'?"),
            ("--file -- x", "--file needs a value, FILE"),
            ("--count 30 s -- x", "unexpected argument \"s\""),
        ])
    func commandWithoutDashes(_ line: String, _ reason: String) {
        #expect(
            errorMessage(of: line.split(separator: " ").map(String.init), Example.daemon) == reason)
    }

    @Test("a -- without a command after it is rejected")
    func withoutCommands() {
        #expect(errorMessage(of: ["--"], Example.daemon) == "there is no command after --")
        #expect(errorMessage(of: [], Example.daemon) == nil)
    }

    @Test(
        "reading a flag's value fails if the number is out of range or the word is not an allowed choice"
    )
    func values() throws {
        let arguments = try parse("paint --count 10 --colour green")
        let number = #expect(throws: UsageError.self) {
            try arguments.number(Example.count, in: 1...9)
        }
        #expect(number?.description == "--count takes a whole number from 1 to 9, not 10")
        let word = #expect(throws: UsageError.self) {
            try arguments.choice(Example.colour, of: Colour.self)
        }
        #expect(word?.description == "--colour takes one of red, blue, not green")
        #expect(try parse("paint --colour blue").choice(Example.colour, of: Colour.self) == .blue)
    }

    private enum Colour: String, CaseIterable { case red, blue }
}
