/// An error that describes what is wrong with a command line.
package struct UsageError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// The subcommand whose usage line should accompany the error.
    ///
    /// It is `nil` if the subcommand is not known.
    package let command: String?

    package init(_ description: String, command: String? = nil) {
        self.description = description
        self.command = command
    }
}

extension ProgramSyntax {
    /// Returns the text to print on standard error, which is the error followed by the usage line.
    package func message(for error: UsageError) -> String {
        "\(name): \(error)\n\(usage(error.command))\n"
    }
}

extension String {
    /// Suggests a correction for this mistyped word, such as `; did you mean state?`, to append to
    /// an error message.
    ///
    /// The most similar of `words` is suggested, and the result is `nil` if none is similar enough.
    /// Case is ignored, and a prefix of a word counts as similar to that word.
    package func didYouMeanHint(from words: [String]) -> String? {
        let typed = lowercased()
        let distances = words.map { word in
            let other = word.lowercased()
            let isPrefix = count > 2 && (typed.hasPrefix(other) || other.hasPrefix(typed))
            return (word: word, distance: isPrefix ? 1 : typed.editDistance(to: other))
        }
        guard let best = distances.min(by: { $0.distance < $1.distance }),
            best.distance <= max(1, best.word.count / 4)
        else { return nil }
        return "; did you mean \(best.word)?"
    }

    /// Returns the Levenshtein distance to another string.
    private func editDistance(to other: String) -> Int {
        let letters = Array(other)
        var row = Array(0...letters.count)
        for (line, letter) in enumerated() {
            var diagonal = row[0]
            row[0] = line + 1
            for (column, otherLetter) in letters.enumerated() {
                let substitution = diagonal + (letter == otherLetter ? 0 : 1)
                diagonal = row[column + 1]
                row[column + 1] = Swift.min(substitution, diagonal + 1, row[column] + 1)
            }
        }
        return row[letters.count]
    }
}

extension String {
    /// A warning with advice if this path looks mistyped, and otherwise `nil`.
    ///
    /// Paths often contain characters that the user did not intend. For example, `~` and `$HOME`
    /// are not expanded after `--data-dir=`, inside quotes, in a file, or under systemd. Docker
    /// keeps the quotation marks around a value in an environment file. A script with Windows line
    /// endings adds a carriage return to the last word of a line.
    ///
    /// However odd a name is, it is no mistake if `exists` finds a file or directory with it.
    package func pathWarning(where exists: (String) -> Bool) -> String? {
        guard !exists(self) else { return nil }
        if looksLikeSecretKey { return "this is a key, not a path" }
        let parent = indices.last { self[$0] == "/" && exists(String(self[...$0])) }
        if let part = String(self[(parent ?? startIndex)...]).unexpandedShellSyntax {
            return "no shell replaced \(part); write the whole path"
        }
        guard let first, let last else { return nil }
        if count > 1, first == last, "\"'".contains(first) {
            return "the quotation marks are part of the name; leave them out"
        }
        guard (first.isWhitespace && parent == nil) || last.isWhitespace else { return nil }
        return
            "white space at its \(last.isWhitespace ? "end" : "start") belongs to the name; leave it out"
    }

    /// The part of a path that a shell would have expanded, such as `~`, `~user`, `$HOME` or
    /// `${HOME}`.
    ///
    /// It is `nil` if the path has no such part.
    private var unexpandedShellSyntax: String? {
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
