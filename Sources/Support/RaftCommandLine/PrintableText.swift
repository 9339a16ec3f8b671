internal import RaftJSON
internal import RaftText

extension String {
    /// The text in a form that is safe to include in a message.
    ///
    /// It fits on one line, secret keys are redacted, and invisible characters are escaped.
    package var printable: String {
        Self.keyDigits.contains(digitsIfHexadecimal)
            ? Self.keyPlaceholder : withKeysRedacted.withEscapes
    }

    /// The text with its invisible characters escaped.
    ///
    /// A byte that is not valid UTF-8 is written in the form `\xff`.
    package var withEscapes: String {
        unicodeScalars.map { scalar in
            scalar.invalidByte.map { "\\x" + String($0, radix: 16) }
                ?? String(scalar).withInvisibleCharactersEscaped
        }.joined()
    }

    /// Whether the whole text looks like a cluster's secret key, or like several.
    package var looksLikeSecretKey: Bool { digitsIfHexadecimal >= Self.keyDigits.lowerBound }

    /// How many hexadecimal digits a long text consists of, or 0 if it has other characters.
    ///
    /// Spaces, colons, hyphens and quotation marks are ignored, because people copy them along with
    /// a key.
    private var digitsIfHexadecimal: Int {
        guard utf8.count >= Self.keyDigits.lowerBound else { return 0 }
        let digits = utf8.filter { !" :-\"'\t\r\n".utf8.contains($0) }
        return digits.allSatisfy(\.isHexadecimalDigit) ? digits.count : 0
    }

    /// How many consecutive hexadecimal digits it takes for a text to count as a secret key.
    ///
    /// A key has 64 digits. The range also catches a key that is slightly cut off or has a few
    /// digits attached, but no token or hash of another usual length, such as 48, 56, 96 or 128.
    private static let keyDigits = 57...72

    private static let keyPlaceholder = "(a key)"

    /// The text with everything that looks like a secret key replaced by a placeholder.
    ///
    /// A component of a path is not treated as a key, because Docker names its volumes with 64
    /// hexadecimal digits. Nor is the digest of an image, which follows `sha256:`.
    package var withKeysRedacted: String {
        // Every log line comes through here, and hardly any has enough digits for a key.
        guard utf8.count(where: { $0.isHexadecimalDigit }) >= Self.keyDigits.lowerBound else {
            return self
        }
        var shown: [UInt8] = []
        var rest = Array(utf8)[...]
        while !rest.isEmpty {
            let digits = rest.prefix(while: \.isHexadecimalDigit)
            rest = rest.dropFirst(digits.count)
            let isInPath = shown.last == UInt8(ascii: "/") || rest.first == UInt8(ascii: "/")
            let isDigest = shown.suffix(7).elementsEqual("sha256:".utf8)
            let isHidden = Self.keyDigits.contains(digits.count) && !isInPath && !isDigest
            shown += isHidden ? Array(Self.keyPlaceholder.utf8) : Array(digits)
            shown += rest.prefix(1)
            rest = rest.dropFirst()
        }
        return String(decoding: shown, as: UTF8.self)
    }
}

extension Unicode.Scalar {
    /// The byte that is not valid UTF-8, if RaftPOSIX has mapped one to this scalar.
    var invalidByte: UInt8? { 0x10FF80...0x10FFFF ~= value ? UInt8(value & 0xFF) : nil }
}

extension [String] {
    /// Joins the words into a list for a sentence, such as `a`, `a or b` or `a, b or c`.
    package func joinedAsList(with conjunction: String) -> String {
        guard let last, count > 1 else { return joined() }
        return "\(dropLast().joined(separator: ", ")) \(conjunction) \(last)"
    }
}

/// The output of `raftd --check` or `raftctl check`, with one marked line for each item that was
/// checked.
package struct Checklist: Hashable, Sendable {
    /// The symbol at the start of a line, which shows a success, a warning or a failure.
    package enum Mark: String, Hashable, Sendable {
        case good = "✓"
        case doubtful = "!"
        case bad = "✗"
    }

    package private(set) var lines: [String] = []

    /// Whether no check has failed.
    package private(set) var hasPassed = true

    package init() {}

    /// Adds a line, after redacting secret keys and escaping invisible characters in its text.
    package mutating func addLine(_ mark: Mark, _ text: String) {
        lines.append("\(mark.rawValue) \(text.printable)")
        if mark == .bad { hasPassed = false }
    }

    /// Appends a summary of another checklist: its warnings, its failures and its last line.
    ///
    /// Each line is prefixed with `name`.
    package mutating func add(summaryOf other: Checklist, _ name: String) {
        let notable = other.lines.dropLast().filter { !$0.hasPrefix(Mark.good.rawValue) }
        lines += (notable + other.lines.suffix(1)).map {
            "\($0.prefix(2))\(name): \($0.dropFirst(2))"
        }
        hasPassed = hasPassed && other.hasPassed
    }
}
