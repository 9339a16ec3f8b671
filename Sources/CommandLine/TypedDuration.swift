/// A unit in which people write times.
package enum TimeUnit: String, Hashable, Sendable, CaseIterable {
    case milliseconds = "ms"
    case seconds = "s"
    case minutes = "m"
    case hours = "h"

    fileprivate var microseconds: Int64 {
        switch self {
        case .milliseconds: 1_000
        case .seconds: 1_000_000
        case .minutes: 60_000_000
        case .hours: 3_600_000_000
        }
    }

    /// The unit that a word means; `min` and `sec` are those of systemd.
    fileprivate init?(word: some StringProtocol) {
        switch word {
        case "min": self = .minutes
        case "sec": self = .seconds
        case _: self.init(rawValue: String(word))
        }
    }
}

extension Duration {
    /// The longest time that can be typed: far more than any flag accepts.
    private static let greatestMicroseconds = 1e15

    /// Parses a time such as `5s`, `500ms`, `1.5s` or `1m30s`; `nil` for anything else.
    ///
    /// - Parameters:
    ///   - text: The typed text.
    ///   - unit: The unit of a number without one.
    package init?(typed text: String, inUnit unit: TimeUnit) {
        if let number = Double(text) {
            self.init(number, unit)
            return
        }
        var (total, rest) = (Duration.zero, text[...])
        while !rest.isEmpty {
            let number = rest.prefix { "0123456789.".contains($0) }
            let word = rest.dropFirst(number.count).prefix { $0.isLetter }
            guard let value = Double(number), let unit = TimeUnit(word: word),
                let part = Duration(value, unit)
            else { return nil }
            total += part
            rest = rest[word.endIndex...]
        }
        self = total
    }

    private init?(_ number: Double, _ unit: TimeUnit) {
        let microseconds = number * Double(unit.microseconds)
        guard 0...Self.greatestMicroseconds ~= microseconds else { return nil }
        self = .microseconds(Int64(microseconds.rounded()))
    }

    /// The time as it can be typed, in the greatest unit that needs no fraction.
    fileprivate var typed: String {
        let (seconds, attoseconds) = components
        let microseconds = seconds * 1_000_000 + attoseconds / 1_000_000_000_000
        let unit = TimeUnit.allCases.last { microseconds.isMultiple(of: $0.microseconds) }
        guard microseconds > 0, let unit else { return "\(microseconds / 1_000)ms" }
        return "\(microseconds / unit.microseconds)\(unit.rawValue)"
    }
}

extension ParsedArguments {
    /// The value of the flag as a time.
    ///
    /// - Parameters:
    ///   - flag: The flag.
    ///   - range: The allowed times.
    ///   - unit: The unit of a number without one.
    /// - Returns: The time; `nil` if the flag was not given.
    /// - Throws: ``UsageError`` for any other value.
    package func duration(
        _ flag: Flag, in range: ClosedRange<Duration>, unit: TimeUnit
    ) throws(UsageError) -> Duration? {
        guard let text = value(flag) else { return nil }
        guard let time = Duration(typed: text, inUnit: unit), range.contains(time) else {
            throw refusal(
                flag,
                "a time from \(range.lowerBound.typed) to \(range.upperBound.typed), where a number "
                    + "alone means \(unit)", text)
        }
        return time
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

extension Duration {
    /// Milliseconds, rounded to one decimal place, such as `61.3`.
    package var inMilliseconds: String {
        let rounded: Duration = self + .microseconds(50)
        let tenths = rounded.attoseconds / Duration.microseconds(100).attoseconds
        return "\(tenths / 10).\(tenths % 10)"
    }
}
