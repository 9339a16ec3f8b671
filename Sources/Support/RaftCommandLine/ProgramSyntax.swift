/// The declaration of a program's command line, from which the parser and all help texts are
/// derived.
///
/// A program has subcommands (`raftctl state`), only flags (`raftd --id 1`), or both. Flags may
/// appear anywhere on the command line. Each subcommand is a ``CommandSyntax``, and each flag is a
/// ``Flag``.
///
/// A program declares its syntax once, and calls ``parse(_:)`` at startup. The result is either a
/// text to print or the ``ParsedArguments`` to run with. An invalid command line throws a
/// ``UsageError``, which ``message(for:)`` formats for standard error.
///
/// The usage line, `--help`, the manual page and the completion scripts for bash, zsh and fish are
/// all generated from the same declaration, so they always match what the parser accepts. This
/// module only returns text, and never prints or exits.
package struct ProgramSyntax: Sendable {
    /// A section of the help, such as `Exit status`.
    package struct HelpSection: Sendable {
        let title: String
        let text: String

        package init(_ title: String, _ text: String) {
            self.title = title
            self.text = text
        }
    }

    /// A heading in the program's `--help`, and the commands or flags that are listed under it.
    package struct HelpGroup: Sendable {
        let title: String

        /// The names of the commands or flags, where `--` stands for the trailing arguments.
        let names: [String]

        package init(_ title: String, commands: [CommandSyntax]) {
            self.title = title
            names = commands.map(\.name)
        }

        package init(_ title: String, withTrailingArguments: Bool = false, flags: [Flag]) {
            self.title = title
            names = (withTrailingArguments ? ["--"] : []) + flags.map(\.name)
        }
    }

    package let name: String

    /// The program's purpose in a few words, for the title of the manual page.
    let summary: String

    /// The text that `-h` prints, exactly as it is written, or `nil` if `-h` is the same as `--help`.
    ///
    /// It is for a program whose whole help does not fit one screen.
    let shortHelp: String?

    /// A text that `--help` prints first, exactly as it is written, or `nil` if there is none.
    let introduction: String?

    /// The full description of the program, with empty lines between paragraphs.
    let explanation: String

    /// The program's global flags, which every subcommand accepts unless it excludes them.
    let flags: [Flag]

    /// The flags that are accepted only if no subcommand is given.
    let flagsWithoutCommand: [Flag]

    let commands: [CommandSyntax]

    /// The subcommand to suggest when the user types a word that is familiar from other programs.
    ///
    /// For example, `status` maps to `state`.
    let suggestedCommands: [String: String]

    /// Whether the program requires a subcommand.
    let needsCommand: Bool

    /// The help text for the arguments after `--`, if they form a command to run.
    ///
    /// The value is `nil` if the program does not accept a command to run.
    let trailingArguments: HelpSection?

    /// The headings in the lists of commands and flags.
    ///
    /// A command or flag that is in no group is listed before the groups, without a heading.
    let helpGroups: [HelpGroup]

    let sections: [HelpSection]

    /// Additional sections that appear only in the manual page.
    ///
    /// Each is a list of definitions, in which indented lines explain the term above them.
    let referenceSections: [HelpSection]

    let examples: [String]

    /// The manual section that the program's page belongs to, which is 1 for a user command and 8
    /// for a daemon.
    let manualSection: Int

    package init(
        _ name: String, _ summary: String, shortHelp: String? = nil, introduction: String? = nil,
        explanation: String, flags: [Flag], withoutCommand flagsWithoutCommand: [Flag] = [],
        commands: [CommandSyntax] = [],
        suggestedCommands: [String: String] = [:], needsCommand: Bool = false,
        trailingArguments: HelpSection? = nil, helpGroups: [HelpGroup] = [],
        sections: [HelpSection], examples: [String], manualSection: Int = 1,
        referenceSections: [HelpSection] = []
    ) {
        self.name = name
        self.summary = summary
        self.shortHelp = shortHelp
        self.introduction = introduction
        self.explanation = explanation
        self.flags = flags
        self.flagsWithoutCommand = flagsWithoutCommand
        self.commands = commands
        self.suggestedCommands = suggestedCommands
        self.needsCommand = needsCommand
        self.trailingArguments = trailingArguments
        self.helpGroups = helpGroups
        self.sections = sections
        self.referenceSections = referenceSections
        self.examples = examples
        self.manualSection = manualSection
    }

    /// The version that all programs of this project report.
    ///
    /// It is the version of the next release, and matches the first line of `.packaging/changelog`.
    package static let version = "0.12.0"

    package func command(named name: String?) -> CommandSyntax? {
        commands.first { $0.name == name }
    }

    /// Returns the flags that a subcommand accepts.
    ///
    /// If `command` is `nil`, the result is the flags that are accepted without a subcommand.
    func flags(of command: CommandSyntax?) -> [Flag] {
        guard let command else { return flagsWithoutCommand + flags }
        return command.flags
            + flags.filter { flag in !command.excludedFlags.contains { $0.name == flag.name } }
    }

    func visibleFlags(of command: CommandSyntax?) -> [Flag] {
        flags(of: command).filter { !$0.isHidden }
    }

    /// Returns the flags to list in the help and in completions, which are the visible flags plus
    /// `--help` and `--version`.
    func flagsInHelp(of command: CommandSyntax?) -> [Flag] {
        visibleFlags(of: command) + Self.standardFlags
    }

    /// The flags that every program has.
    private static let standardFlags: [Flag] = [.help, .version]

    /// Every flag that the program recognizes with any subcommand, including hidden and built-in
    /// flags.
    var allFlags: [Flag] {
        flagsWithoutCommand + flags + commands.flatMap(\.flags) + Self.standardFlags
            + [.manualPage, .completions]
    }

    /// Returns whether the arguments after `--` form a command to run, as opposed to being
    /// operands.
    func acceptsTrailingArguments(in command: String?) -> Bool {
        (trailingArguments ?? self.command(named: command)?.trailingArguments) != nil
    }

    /// Returns whether an argument is one of the program's flags, or the `--` that ends the flags.
    func isFlagOrSeparator(_ word: String, in command: String? = nil) -> Bool {
        let name = word.prefix { $0 != "=" }
        return word == "--"
            ? acceptsTrailingArguments(in: command) : allFlags.contains { $0.name == name }
    }
}
