/// A text colour, whose raw value is its parameter in the terminal's SGR escape sequence.
package enum Colour: String {
    case plain = "0"
    case faint = "2"
    case good = "1;32"
    case doubtful = "33"
    case bad = "31"
}

/// Wraps text in ANSI colour codes, or leaves it unchanged if colours are turned off.
package struct TextPainter {
    let isOn: Bool

    package func callAsFunction(_ text: String, _ colour: Colour) -> String {
        guard isOn, !text.isEmpty, colour != .plain else { return text }
        return "\u{1B}[\(colour.rawValue)m\(text)\u{1B}[0m"
    }
}
