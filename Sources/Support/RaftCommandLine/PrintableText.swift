internal import RaftJSON

extension String {
    /// The text for a message: on one line, without keys, and with escapes for invisible
    /// characters.
    package var printable: String { isKey ? Self.hiddenKey : withoutKeys.withEscapes }

    /// The text with escapes for invisible characters; a byte that is not UTF-8 becomes `\xff`.
    package var withEscapes: String {
        unicodeScalars.map { scalar in
            // The module POSIX represents such a byte by this character.
            guard 0x10FF80...0x10FFFF ~= scalar.value else { return String(scalar).visible }
            return "\\x" + String(scalar.value & 0xFF, radix: 16)
        }.joined()
    }

    /// The text right-aligned in this width, or left-aligned if the width is negative.
    package func padded(to width: Int) -> String {
        let gap = String(repeating: " ", count: max(0, abs(width) - count))
        return width < 0 ? self + gap : gap + self
    }

    /// Whether this is a key of the cluster, or most of one, and nothing else.
    ///
    /// People copy keys with spaces, colons, hyphens and quotation marks.
    package var isKey: Bool {
        let digits = utf8.filter { !" :-\"'\t\r\n".utf8.contains($0) }
        return digits.count >= Self.keyDigits && digits.allSatisfy(\.isHexadecimalDigit)
    }

    /// The fewest digits in a row that count as a key: most of the 64 digits of a key, and more
    /// than a UUID or a commit has.
    private static let keyDigits = 48

    private static let hiddenKey = "(a key)"

    /// The text with its keys replaced.
    ///
    /// A part of a path does not count as a key: Docker gives volumes names of 64 digits.
    package var withoutKeys: String {
        var shown: [UInt8] = []
        var rest = Array(utf8)[...]
        while !rest.isEmpty {
            let digits = rest.prefix(while: \.isHexadecimalDigit)
            rest = rest.dropFirst(digits.count)
            let isInPath = shown.last == UInt8(ascii: "/") || rest.first == UInt8(ascii: "/")
            let isHidden = digits.count >= Self.keyDigits && !isInPath
            shown += isHidden ? Array(Self.hiddenKey.utf8) : Array(digits)
            shown += rest.prefix(1)
            rest = rest.dropFirst()
        }
        return String(decoding: shown, as: UTF8.self)
    }
}

extension UInt8 {
    fileprivate var isHexadecimalDigit: Bool { Unicode.Scalar(self).properties.isASCIIHexDigit }
}

extension [String] {
    /// The words as a list in a sentence: `a`, `a or b`, `a, b or c`.
    package func listed(with conjunction: String) -> String {
        guard let last, count > 1 else { return joined() }
        return "\(dropLast().joined(separator: ", ")) \(conjunction) \(last)"
    }
}

/// The results of `--check`, a line for each thing that was checked.
package struct Checklist: Hashable, Sendable {
    package enum Mark: String, Hashable, Sendable {
        case good = "✓"
        case doubtful = "!"
        case bad = "✗"
    }

    package private(set) var lines: [String] = []

    /// Whether no check has failed.
    package private(set) var isGood = true

    package init() {}

    /// Adds a line; the text is made printable.
    package mutating func add(_ mark: Mark, _ text: String) {
        lines.append("\(mark.rawValue) \(text.printable)")
        if mark == .bad { isGood = false }
    }

    /// Adds the last line of another list and all that are not good, with a name before each text.
    package mutating func add(summaryOf other: Checklist, _ name: String) {
        let notable = other.lines.dropLast().filter { !$0.hasPrefix(Mark.good.rawValue) }
        lines += (notable + other.lines.suffix(1)).map {
            "\($0.prefix(2))\(name): \($0.dropFirst(2))"
        }
        isGood = isGood && other.isGood
    }
}
