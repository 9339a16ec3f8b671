/// A flag of a program, declared once for the parser, the help and the completions.
package struct Flag: Hashable, Sendable {
    /// The value of a flag.
    package enum Value: Hashable, Sendable {
        /// No value.
        case none
        /// A value that must follow, under this name in the help.
        case required(String)
        /// A number that may follow, under this name in the help.
        case optional(String)
        /// One of these words.
        case choice([String])
        /// The path of a file.
        case file
        /// The path of a directory.
        case directory
    }

    /// The flag as it is typed, such as `--config`.
    package let name: String

    package let value: Value

    /// Its purpose, in a few words; the help wraps the text.
    package let summary: String

    /// Whether the help leaves it out, because only the program itself passes it.
    package let isHidden: Bool

    /// Whether an empty value is valid: a script may pass on a variable that is not set.
    let mayBeEmpty: Bool

    package init(
        _ name: String, _ value: Value, _ summary: String, isHidden: Bool = false,
        mayBeEmpty: Bool = false
    ) {
        self.name = name
        self.value = value
        self.summary = summary
        self.isHidden = isHidden
        self.mayBeEmpty = mayBeEmpty
    }

    /// Whether two flags are typed in the same way; two commands may have the same flag with
    /// different descriptions.
    package static func == (one: Flag, other: Flag) -> Bool {
        one.name == other.name && one.value == other.value
    }

    /// Equal flags have equal names.
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }

    package static let help = Flag("--help", "print this help")

    package static let version = Flag("--version", "print the version")

    static let manualPage = Flag("--man-page", "print this as a manual page, for man(1)")

    static let completions = Flag(
        "--completions", .choice(Shell.allCases.map(\.rawValue)),
        "print a script that completes command lines in that shell")

    package init(_ name: String, _ summary: String) { self.init(name, .none, summary) }

    /// The placeholder for its value in the help; `nil` for a flag without one.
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

    /// The flag with its value, as the help writes it.
    var spelling: String { valueName.map { "\(name) \($0)" } ?? name }
}
