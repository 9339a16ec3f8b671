/// The syntax and the help of one command.
package struct CommandSyntax: Hashable, Sendable {
    /// An argument that is not a flag.
    package struct Operand: Hashable, Sendable {
        /// Its name in the help.
        package let name: String

        /// Whether it may be left out.
        package let isOptional: Bool

        /// The allowed words; empty for any.
        package let choices: [String]

        package init(_ name: String, isOptional: Bool = false, choices: [String] = []) {
            self.name = name
            self.isOptional = isOptional
            self.choices = choices
        }

        /// The operand as the usage line writes it.
        var spelling: String {
            let words = choices.isEmpty ? name : choices.joined(separator: "|")
            return isOptional ? "[\(words)]" : words
        }
    }

    /// The word that selects it, after the name of the program.
    package let name: String

    /// Its purpose, in a few words.
    package let summary: String

    /// Its description, in paragraphs.
    package let explanation: String

    /// The flags that it accepts besides those of the program.
    package let flags: [Flag]

    /// Its own flags that the help shows.
    var shownFlags: [Flag] { flags.filter { !$0.isHidden } }

    /// The arguments after its name.
    package let operands: [Operand]

    /// The flags of the program that it rejects, because they would have no effect.
    package let excluded: [Flag]

    /// Command lines as examples.
    package let examples: [String]

    package init(
        _ name: String, _ summary: String, explanation: String, flags: [Flag] = [],
        operands: [Operand] = [], excluding excluded: [Flag] = [], examples: [String]
    ) {
        self.name = name
        self.summary = summary
        self.explanation = explanation
        self.flags = flags
        self.operands = operands
        self.excluded = excluded
        self.examples = examples
    }
}
