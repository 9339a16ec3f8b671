/// A unit in which a duration can be given on the command line.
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

    /// Parses a unit's suffix, such as `ms`.
    ///
    /// The systemd spellings `min` and `sec` are accepted too.
    fileprivate init?(suffix: some StringProtocol) {
        switch suffix {
        case "min": self = .minutes
        case "sec": self = .seconds
        case _: self.init(rawValue: String(suffix))
        }
    }
}

extension Duration {
    /// The longest duration that can be parsed, in microseconds.
    ///
    /// It is far longer than any flag accepts.
    private static let maximumMicroseconds = 1e15

    /// Parses a duration such as `5s`, `500ms`, `1.5s` or `1m30s`, or returns `nil` if the text is
    /// invalid.
    ///
    /// A number without a suffix is interpreted in the given unit.
    package init?(parsing text: String, defaultUnit unit: TimeUnit) {
        if let number = Double(text) {
            self.init(number, unit)
            return
        }
        var total = Duration.zero
        var rest = text[...]
        while !rest.isEmpty {
            let number = rest.prefix { "0123456789.".contains($0) }
            let word = rest.dropFirst(number.count).prefix { $0.isLetter }
            guard let value = Double(number), let unit = TimeUnit(suffix: word),
                let part = Duration(value, unit)
            else { return nil }
            total += part
            rest = rest[word.endIndex...]
        }
        self = total
    }

    private init?(_ number: Double, _ unit: TimeUnit) {
        let microseconds = number * Double(unit.microseconds)
        guard 0...Self.maximumMicroseconds ~= microseconds else { return nil }
        self = .microseconds(Int64(microseconds.rounded()))
    }

    /// The duration as a number of milliseconds with one decimal place, such as `61.3`.
    package var inMilliseconds: String {
        let rounded: Duration = self + .microseconds(50)
        let tenths = rounded.attoseconds / Duration.microseconds(100).attoseconds
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// The duration as a user would type it, in the largest unit that needs no fraction, such as
    /// `90s`.
    fileprivate var commandLineSpelling: String {
        let (seconds, attoseconds) = components
        let microseconds = seconds * 1_000_000 + attoseconds / 1_000_000_000_000
        let unit = TimeUnit.allCases.last { microseconds.isMultiple(of: $0.microseconds) }
        guard microseconds > 0, let unit else { return "\(microseconds / 1_000)ms" }
        return "\(microseconds / unit.microseconds)\(unit.rawValue)"
    }
}

extension ParsedArguments {
    /// Returns the value of a flag as a duration, or `nil` if the flag was not given.
    ///
    /// A number without a suffix is interpreted in `unit`. Any value other than a duration in the
    /// range is a usage error.
    package func durationValue(
        _ flag: Flag, in range: ClosedRange<Duration>, unit: TimeUnit
    ) throws(UsageError) -> Duration? {
        guard let text = value(flag) else { return nil }
        guard let time = Duration(parsing: text, defaultUnit: unit), range.contains(time) else {
            throw invalidValueError(
                for: flag,
                expected:
                    "a time from \(range.lowerBound.commandLineSpelling) to \(range.upperBound.commandLineSpelling), where a number "
                    + "alone means \(unit)", found: text)
        }
        return time
    }
}
