/// A flag of a program, declared once for the parser, the help and the completions.
package struct Flag: Sendable {
    package enum Value: Hashable, Sendable {
        case none
        /// A value that must follow, under this name in the help.
        case required(String)
        /// A value that may follow, under this name in the help.
        case optional(String)
        /// One of these words.
        case choice([String])
        case file
        case directory
    }

    /// The flag as it is typed, such as `--config`.
    package let name: String

    let value: Value

    /// Its purpose, in a few words; the help wraps the text.
    let summary: String

    /// Whether the help leaves it out, because only the program itself passes it.
    let isHidden: Bool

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

    package init(_ name: String, _ summary: String) { self.init(name, .none, summary) }

    package static let help = Flag("--help", "print this help")

    package static let version = Flag("--version", "print the version")

    static let manualPage = Flag("--man-page", "print this as a manual page, for man(1)")

    static let completions = Flag(
        "--completions", .choice(Shell.allCases.map(\.rawValue)),
        "print a script that completes command lines in that shell")

    package var takesValue: Bool { value != .none }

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
