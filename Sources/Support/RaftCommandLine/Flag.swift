/// A command-line flag, declared once for the parser, the help, the manual page and the shell
/// completions.
package struct Flag: Sendable {
    /// The kind of value that a flag takes.
    package enum ValueSyntax: Hashable, Sendable {
        /// The flag takes no value.
        case none
        /// The flag requires a value, for which the help shows the given placeholder.
        case required(String)
        /// The flag takes an optional value, for which the help shows the given placeholder.
        case optional(String)
        /// The flag requires one of the given words.
        case choice([String])
        /// The flag requires the path of a file.
        case file
        /// The flag requires the path of a directory.
        case directory
    }

    /// The flag as it is typed, such as `--config`.
    package let name: String

    let value: ValueSyntax

    /// The flag's purpose in a few words, which the help wraps to fit.
    let summary: String

    /// Whether the flag is left out of the help.
    ///
    /// Such a flag is either internal to this project's programs, or accepted for compatibility.
    let isHidden: Bool

    /// Whether the flag accepts an empty value.
    ///
    /// A script may pass an empty value by expanding a shell variable that is not set.
    let mayBeEmpty: Bool

    package init(
        _ name: String, _ value: ValueSyntax, _ summary: String, isHidden: Bool = false,
        mayBeEmpty: Bool = false
    ) {
        self.name = name
        self.value = value
        self.summary = summary
        self.isHidden = isHidden
        self.mayBeEmpty = mayBeEmpty
    }

    package init(_ name: String, _ summary: String) { self.init(name, .none, summary) }

    package static let help = Flag("--help", "print this help")

    package static let version = Flag("--version", "print the version")

    static let manualPage = Flag("--man-page", "print this as a manual page, for man(1)")

    static let completions = Flag(
        "--completions", .choice(Shell.allCases.map(\.rawValue)),
        "print a script that completes command lines in that shell")

    package var takesValue: Bool { value != .none }

    /// The placeholder for the flag's value in the help, such as `FILE`.
    ///
    /// It is `nil` if the flag takes no value.
    var valueName: String? {
        switch value {
        case .none: nil
        case .required(let name): name
        case .optional(let name): "[\(name)]"
        case .choice(let words): words.joined(separator: "|")
        case .file: "FILE"
        case .directory: "DIR"
        }
    }

    /// The flag and the placeholder for its value as they appear in the help, such as `--config
    /// FILE`.
    var synopsis: String { valueName.map { "\(name) \($0)" } ?? name }
}
