/// The syntax and the help text of one subcommand, such as `state` in `raftctl state`.
package struct CommandSyntax: Sendable {
    /// A positional argument of a subcommand.
    package struct Operand: Sendable {
        let name: String
        let isOptional: Bool

        /// Whether the operand consumes all remaining arguments.
        ///
        /// Only the last operand may do so.
        let isRepeated: Bool

        /// The values that the operand accepts.
        ///
        /// An empty list allows any value.
        let choices: [String]

        package init(
            _ name: String, isOptional: Bool = false, isRepeated: Bool = false,
            choices: [String] = []
        ) {
            self.name = name
            self.isOptional = isOptional
            self.isRepeated = isRepeated
            self.choices = choices
        }

        /// The operand as it appears in the usage line, such as `[NAME...]`.
        var synopsis: String {
            let words =
                (choices.isEmpty ? name : choices.joined(separator: "|"))
                + (isRepeated ? "..." : "")
            return isOptional ? "[\(words)]" : words
        }
    }

    /// The word that selects the subcommand on the command line.
    package let name: String

    /// The subcommand's purpose in a few words, for the list of commands.
    let summary: String

    /// The full description of the subcommand, with empty lines between paragraphs.
    let explanation: String

    /// The flags that the subcommand accepts in addition to the program's global flags.
    package let flags: [Flag]

    let operands: [Operand]

    /// The help text for the arguments after `--`, if they form a command to run.
    ///
    /// The value is `nil` if the arguments after `--` are ordinary operands.
    let trailingArguments: ProgramSyntax.HelpSection?

    /// The program's global flags that this subcommand rejects, because they would have no effect.
    let excludedFlags: [Flag]

    let examples: [String]

    package init(
        _ name: String, _ summary: String, explanation: String, flags: [Flag] = [],
        operands: [Operand] = [], trailingArguments: ProgramSyntax.HelpSection? = nil,
        excluding excludedFlags: [Flag] = [], examples: [String]
    ) {
        self.name = name
        self.summary = summary
        self.explanation = explanation
        self.flags = flags
        self.operands = operands
        self.trailingArguments = trailingArguments
        self.excludedFlags = excludedFlags
        self.examples = examples
    }

    var shownFlags: [Flag] { flags.filter { !$0.isHidden } }
}
