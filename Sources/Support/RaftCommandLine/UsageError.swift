/// A mistake on the command line.
package struct UsageError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// The name of the command that was meant, if that is clear.
    package let command: String?

    package init(_ description: String, command: String? = nil) {
        self.description = description
        self.command = command
    }
}

extension ProgramSyntax {
    /// The message for standard error: the mistake, and the usage line.
    package func message(for error: UsageError) -> String {
        "\(name): \(error)\n\(usage(error.command))\n"
    }
}

extension String {
    /// The end of a message that asks whether one of these words was meant; `nil` if none is similar.
    ///
    /// Case is ignored, and a prefix of a word counts as similar to the word.
    package func suggestion(from words: [String]) -> String? {
        let one = lowercased()
        let distances = words.map { word in
            let other = word.lowercased()
            let isBeginning = count > 2 && (one.hasPrefix(other) || other.hasPrefix(one))
            return (word: word, distance: isBeginning ? 1 : one.distance(to: other))
        }
        guard let best = distances.min(by: { $0.distance < $1.distance }),
            best.distance <= max(1, best.word.count / 4)
        else { return nil }
        return "; did you mean \(best.word)?"
    }

    /// The Levenshtein distance to another string.
    private func distance(to other: String) -> Int {
        let letters = Array(other)
        var row = Array(0...letters.count)
        for (line, letter) in enumerated() {
            var diagonal = row[0]
            row[0] = line + 1
            for (column, otherLetter) in letters.enumerated() {
                let exchange = diagonal + (letter == otherLetter ? 0 : 1)
                diagonal = row[column + 1]
                row[column + 1] = Swift.min(exchange, diagonal + 1, row[column] + 1)
            }
        }
        return row[letters.count]
    }
}

extension String {
    /// Why this is probably not the intended path, and how to fix it; `nil` if it looks right.
    ///
    /// No shell expands `~` or `$HOME` after `--data-dir=`, in quotation marks, in a file, or under
    /// systemd. Docker keeps the quotation marks in an environment file. A script with Windows line
    /// endings adds a carriage return to the last word of a line.
    package var pathMistake: String? {
        if isKey { return "this is a key, not a path" }
        if let part = unreplacedPart { return "no shell replaced \(part); write the whole path" }
        guard let first, let last else { return nil }
        if count > 1, first == last, "\"'".contains(first) {
            return "the quotation marks are part of the name; leave them out"
        }
        guard first.isWhitespace || last.isWhitespace else { return nil }
        return
            "white space at its \(last.isWhitespace ? "end" : "start") belongs to the name; leave it out"
    }

    /// The part that a shell would have expanded: `~`, `~user`, `$HOME` or `${HOME}`.
    private var unreplacedPart: String? {
        let parts = split(separator: "/", omittingEmptySubsequences: false)
        if let home = parts.first(where: { $0 == "~" }) { return String(home) }
        if parts.count > 1, parts[0].hasPrefix("~") { return String(parts[0]) }
        for part in parts {
            guard let sign = part.firstIndex(of: "$") else { continue }
            let name = part[part.index(after: sign)...]
            let isBraced = name.first == "{"
            let letters = name.dropFirst(isBraced ? 1 : 0)
                .prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            guard let first = letters.first, !first.isNumber else { continue }
            return isBraced ? "${\(letters)}" : "$\(letters)"
        }
        return nil
    }
}
