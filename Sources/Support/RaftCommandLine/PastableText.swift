extension String {
    /// The text as one argument of a command that a message tells the user to run.
    ///
    /// A message passes through ``printable``, which would make `shellQuoted` another argument if
    /// it had a line break or a long token. This form has neither, and a shell reads the original
    /// text from it. So use it only for a value that the user has typed, and never for a key.
    package var quotedForPasting: String {
        guard withEscapes != self else { return shellQuoted.withLongTokensSplit }
        // A shell drops the line feeds at the end of a command's output, but IFS ends with one.
        let finalLineFeeds = unicodeScalars.reversed().prefix { $0 == "\n" }.count
        let escaped = unicodeScalars.dropLast(finalLineFeeds).map(\.escapedForPrintf).joined()
        return "\"$(printf %b \(escaped.shellQuoted.withLongTokensSplit))"
            + String(repeating: "${IFS#??}", count: finalLineFeeds) + "\""
    }

    /// This shell word with empty quotation marks inside each token that would be taken for a key.
    package var withLongTokensSplit: String {
        guard withKeysRedacted != self else { return self }
        var digits = 0
        return map { character in
            digits = character.isHexDigit ? digits + 1 : 0
            return digits % 40 == 0 && digits > 0 ? "\(character)''" : "\(character)"
        }.joined()
    }
}

extension Unicode.Scalar {
    /// The character as `printf %b` reads it, in visible characters.
    fileprivate var escapedForPrintf: String {
        let text = String(self)
        switch self {
        case "\\": return #"\\"#
        case "\n": return #"\n"#
        case "\t": return #"\t"#
        case _ where text.withEscapes == text: return text
        default:
            let bytes = invalidByte.map { [$0] } ?? Array(text.utf8)
            return bytes.map { #"\0"# + String(0o1000 + Int($0), radix: 8).dropFirst() }.joined()
        }
    }
}
