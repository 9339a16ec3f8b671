/// A mistake on the command line.
package struct UsageError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The mistake, in one line.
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
    /// The word that was probably meant, if one of these is similar.
    ///
    /// Case is ignored, and a prefix of a word counts as similar to the word.
    package func nearest(of words: [String]) -> String? {
        let one = lowercased()
        let distances = words.map { word in
            let other = word.lowercased()
            let isBeginning = count > 2 && (one.hasPrefix(other) || other.hasPrefix(one))
            return (word: word, distance: isBeginning ? 1 : one.distance(to: other))
        }
        guard let best = distances.min(by: { $0.distance < $1.distance }),
            best.distance <= max(1, best.word.count / 4)
        else { return nil }
        return best.word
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
