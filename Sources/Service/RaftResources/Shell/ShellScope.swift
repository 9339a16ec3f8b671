internal import RaftPOSIX

/// What a shell passes on to the commands that it starts, as far as that can be known beforehand.
struct ShellScope {
    private(set) var directory = "/"
    var variables: [String: String] = [:]

    /// Whether a program such as `systemd-run --uid=app` has switched to a user other than root.
    var hasDroppedRoot = false

    /// The number of script files within which the commands run.
    var scriptDepth = 0

    /// The longest value of a variable, because each `A=$A$A` would double it.
    private static let maximumValueBytes = 4_096

    /// Returns the absolute form of a path, or `nil` if it begins with an unknown value.
    func resolve(_ path: String) -> String? {
        path.isEmpty || path.hasPrefix("$") ? nil : path.resolved(in: directory)
    }

    /// Returns the paths at which the shell looks for a program, in order.
    func candidates(forProgram name: String) -> [String] {
        guard !name.contains("/"), resolve(name) != nil else {
            return [resolve(name)].compactMap(\.self)
        }
        let directories = variables["PATH"]?.split(separator: ":", omittingEmptySubsequences: false)
        return (directories ?? []).compactMap { resolve($0.isEmpty ? name : "\($0)/\(name)") }
    }

    mutating func changeDirectory(to path: String) {
        directory = resolve(path) ?? "/" + ShellLexer.unknownValue
    }

    // MARK: Variables

    static func isAssignment(_ word: String) -> Bool {
        let name = word.prefix(while: \.isPartOfVariableName)
        return !name.isEmpty && word.dropFirst(name.count).first == "="
    }

    /// Sets a variable for each word that has the form `NAME=VALUE`.
    mutating func assign(_ words: some Sequence<String>) {
        for word in words where Self.isAssignment(word) {
            let name = word.prefix { $0 != "=" }
            let isTooLong = word.utf8.count > Self.maximumValueBytes
            variables[String(name)] = isTooLong ? nil : String(word.dropFirst(name.count + 1))
        }
    }

    /// Sets `$0` to `$9`.
    mutating func setArguments(_ words: [String]) {
        for position in 0...9 { variables["\(position)"] = words.dropFirst(position).first }
    }

    /// Expands a leading `~` and the known variables in a word, and leaves the others as they are.
    ///
    /// A word that starts with a variable can expand to several words.
    func expand(_ word: String) -> [String] {
        let parts = word.split(separator: "$", omittingEmptySubsequences: false)
        let text = expandingHome(in: parts[0]) + parts.dropFirst().map(expandingVariable).joined()
        guard word.hasPrefix("$"), !text.hasPrefix("$") else { return [text] }
        return text.split(separator: " ").map(String.init)
    }

    private func expandingHome(in text: Substring) -> String {
        guard text.hasPrefix("~"), let slash = text.firstIndex(of: "/") else { return String(text) }
        let user = String(text[..<slash].dropFirst())
        guard !user.isEmpty, case .found(let home?) = Account.user(user).lookUp() else {
            return (user.isEmpty ? variables["HOME"] ?? "$HOME" : "$") + text[slash...]
        }
        return home + text[slash...]
    }

    /// Expands the `NAME`, `{NAME}` or `{NAME:-DEFAULT}` at the start of a text that follows a `$`.
    private func expandingVariable(in text: Substring) -> String {
        let hasBraces = text.hasPrefix("{")
        let name = text.dropFirst(hasBraces ? 1 : 0).prefix { $0.isPartOfVariableName || $0 == "@" }
        var value = variables[String(name)]
        var tail = text[name.endIndex...]
        if hasBraces {
            guard let end = tail.firstIndex(of: "}") else { return "$" + text }
            if tail.hasPrefix(":-") {
                value = value ?? String(tail[..<end].dropFirst(2))
            } else if end != tail.startIndex {
                value = nil
            }
            tail = tail[end...].dropFirst()
        }
        return value.map { $0 + tail } ?? "$" + text
    }
}

extension Character {
    var isPartOfVariableName: Bool { isLetter || isNumber || self == "_" }
}
