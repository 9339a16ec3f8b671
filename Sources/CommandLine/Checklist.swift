/// The results of `--check`, a line for each thing that was checked.
package struct Checklist: Hashable, Sendable {
    /// The result of one check.
    package enum Mark: String, Hashable, Sendable {
        /// The check passed.
        case good = "✓"
        /// The check passed with a warning.
        case doubtful = "!"
        /// The check failed.
        case bad = "✗"
    }

    /// The lines so far.
    package private(set) var lines: [String] = []

    /// Whether no check has failed.
    package private(set) var isGood = true

    package init() {}

    /// Adds a line; the text is made printable.
    package mutating func add(_ mark: Mark, _ text: String) {
        lines.append("\(mark.rawValue) \(text.printable)")
        if mark == .bad { isGood = false }
    }
}
