/// The syntax and the help of one command.
package struct CommandSyntax: Sendable {
    /// An argument that is not a flag.
    package struct Operand: Sendable {
        let name: String
        let isOptional: Bool

        /// Whether it takes all further words; only the last operand may.
        let isRepeated: Bool

        /// The allowed words; empty for any.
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

        /// The operand as the usage line writes it.
        var spelling: String {
            let words =
                (choices.isEmpty ? name : choices.joined(separator: "|"))
                + (isRepeated ? "..." : "")
            return isOptional ? "[\(words)]" : words
        }
    }

    /// The word that selects it, after the name of the program.
    package let name: String

    /// Its purpose, in a few words.
    let summary: String

    /// Its description, in paragraphs.
    let explanation: String

    /// The flags that it accepts besides those of the program.
    let flags: [Flag]

    let operands: [Operand]

    /// The name and the purpose of the words after `--`; `nil` if they are operands.
    let rest: ProgramSyntax.Section?

    /// The flags of the program that it rejects, because they would have no effect.
    let excluded: [Flag]

    let examples: [String]

    package init(
        _ name: String, _ summary: String, explanation: String, flags: [Flag] = [],
        operands: [Operand] = [], rest: ProgramSyntax.Section? = nil,
        excluding excluded: [Flag] = [], examples: [String]
    ) {
        self.name = name
        self.summary = summary
        self.explanation = explanation
        self.flags = flags
        self.operands = operands
        self.rest = rest
        self.excluded = excluded
        self.examples = examples
    }

    var shownFlags: [Flag] { flags.filter { !$0.isHidden } }
}
