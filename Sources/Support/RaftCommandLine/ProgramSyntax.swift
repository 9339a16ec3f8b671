/// The command line of a program: its syntax and its help.
///
/// A program has commands (`raftctl state`), or flags alone (`raftd --id 1`), or both; flags may
/// stand anywhere on the line.
package struct ProgramSyntax: Sendable {
    /// A section of the help, such as `Exit status`.
    package struct Section: Sendable {
        let title: String
        let text: String

        package init(_ title: String, _ text: String) {
            self.title = title
            self.text = text
        }
    }

    package let name: String

    /// Its purpose, in a few words.
    let summary: String

    /// Its description, in paragraphs.
    let explanation: String

    /// The flags of the program; every command accepts them too, unless it excludes some.
    let flags: [Flag]

    /// The flags that are accepted only without a command.
    let flagsWithoutCommand: [Flag]

    let commands: [CommandSyntax]

    /// The command to suggest for a word that other programs use, such as `state` for `status`.
    let suggestedCommands: [String: String]

    /// Whether the program cannot run without a command.
    let needsCommand: Bool

    /// The name and the purpose of the words after `--`; `nil` if there cannot be any.
    let rest: Section?

    let sections: [Section]

    /// Sections that only the manual page has, in which an indented line explains the one above.
    let reference: [Section]

    let examples: [String]

    /// The section of its manual page: 1 for a command, 8 for a daemon.
    let manualSection: Int

    package init(
        _ name: String, _ summary: String, explanation: String, flags: [Flag],
        withoutCommand flagsWithoutCommand: [Flag] = [], commands: [CommandSyntax] = [],
        suggestedCommands: [String: String] = [:], needsCommand: Bool = false,
        rest: Section? = nil, sections: [Section], examples: [String], manualSection: Int = 1,
        reference: [Section] = []
    ) {
        self.name = name
        self.summary = summary
        self.explanation = explanation
        self.flags = flags
        self.flagsWithoutCommand = flagsWithoutCommand
        self.commands = commands
        self.suggestedCommands = suggestedCommands
        self.needsCommand = needsCommand
        self.rest = rest
        self.sections = sections
        self.reference = reference
        self.examples = examples
        self.manualSection = manualSection
    }

    /// The version of all programs of this project: that of the next release, as in the first line
    /// of `.packaging/changelog`.
    package static let version = "0.5.0"

    func command(_ name: String?) -> CommandSyntax? { commands.first { $0.name == name } }

    /// The flags that are accepted with a command, or without one.
    func flags(of command: CommandSyntax?) -> [Flag] {
        guard let command else { return flagsWithoutCommand + flags }
        return command.flags
            + flags.filter { flag in !command.excluded.contains { $0.name == flag.name } }
    }

    func shownFlags(of command: CommandSyntax?) -> [Flag] {
        flags(of: command).filter { !$0.isHidden }
    }

    /// The flags that the help shows, and those that every program has.
    func listedFlags(of command: CommandSyntax?) -> [Flag] { shownFlags(of: command) + Self.common }

    /// The flags that every program has.
    private static let common: [Flag] = [.help, .version]

    /// All flags that can be typed.
    var everyFlag: [Flag] {
        flagsWithoutCommand + flags + commands.flatMap(\.flags) + Self.common
            + [.manualPage, .completions]
    }

    /// Whether the words after `--` are a command to run, and no operands.
    func takesRest(in command: String?) -> Bool { (rest ?? self.command(command)?.rest) != nil }

    /// Whether a word is one of the program's flags, or the `--` that ends them.
    func isOwn(_ word: String, in command: String? = nil) -> Bool {
        let name = word.prefix { $0 != "=" }
        return word == "--" ? takesRest(in: command) : everyFlag.contains { $0.name == name }
    }
}
