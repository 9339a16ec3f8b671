internal import RaftCommandLine
internal import RaftJSON

/// A value of the configuration, or a missing one, with its place in the file for errors.
struct Item {
    let file: String
    /// Its place, such as `peers[1].address`; empty for the whole file.
    let key: String
    /// The value; `nil` if the key is missing.
    let value: JSONValue?
    /// Whether the key is missing, and this is the default value.
    var isDefault = false

    /// The error for an unexpected value.
    func refusal(expecting expected: String, found: String? = nil) -> ConfigurationError {
        ConfigurationError(
            file: file, key: key.isEmpty ? nil : key, expected: expected,
            found: found ?? whatIsThere)
    }

    private var whatIsThere: String {
        guard let value else { return "nothing" }
        let text = "\(value)".printable
        let short = text.count > 60 ? text.prefix(60) + "…" : text[...]
        return isDefault ? "\(short) (the default)" : short + foreignCharacter
    }

    /// Names a character that may be invisible, or that looks like one on the keyboard.
    private var foreignCharacter: String {
        guard !key.isEmpty, case .string(let text) = value,
            let name = text.unicodeScalars.compactMap(\.inWords).first
        else { return "" }
        return ", with \(name) in it"
    }

    /// The error for a string in place of a number or a Boolean, as some template tools write it.
    private func refusalOfText(expecting expected: String) -> ConfigurationError {
        guard case .string(let text) = value, UInt64(text) != nil || Bool(text) != nil else {
            return refusal(expecting: expected)
        }
        return refusal(expecting: expected, found: "\(whatIsThere); leave out the quotation marks")
    }
}

extension Item {
    func wholeNumber(
        in range: ClosedRange<UInt64>, expecting expected: String? = nil
    ) throws(ConfigurationError) -> UInt64 {
        guard case .number(let spelling) = value, let number = UInt64(spelling),
            range.contains(number)
        else {
            let lowest = range.lowerBound
            let highest = range.upperBound
            throw refusalOfText(
                expecting: expected ?? "a whole number from \(lowest) to \(highest)")
        }
        return number
    }

    func flag() throws(ConfigurationError) -> Bool {
        guard case .bool(let isTrue) = value else {
            throw refusalOfText(expecting: "true or false")
        }
        return isTrue
    }

    func text(expecting expected: String) throws(ConfigurationError) -> String {
        guard case .string(let text) = value else { throw refusal(expecting: expected) }
        return text
    }

    func list(expecting expected: String) throws(ConfigurationError) -> [Item] {
        guard case .list(let values) = value else { throw refusal(expecting: expected) }
        return values.enumerated().map { index, value in
            Item(file: file, key: "\(key)[\(index)]", value: value, isDefault: isDefault)
        }
    }

    /// One of the words that are the raw values of a type.
    func word<Word: RawRepresentable<String>>(expecting expected: String) throws(ConfigurationError)
        -> Word
    {
        guard let word = Word(rawValue: try text(expecting: expected)) else {
            throw refusal(expecting: expected)
        }
        return word
    }

    /// The field with this key; if there is none, the default value.
    ///
    /// A null counts as a missing field, because templates write it for a variable that is not set.
    subscript(key: String, default fallback: JSONValue? = nil) -> Item {
        var value = members?.first { $0.key == key }?.value
        if value == .null, fallback != nil { value = nil }
        return Item(
            file: file, key: path(to: key), value: value ?? fallback,
            isDefault: value == nil && fallback != nil)
    }

    /// Checks that this is an object in which each key is known and appears once.
    ///
    /// Keys that begin with `_` or `$` are notes.
    func checkKeys(_ keys: [String], expecting expected: String) throws(ConfigurationError) {
        guard let members else { throw refusal(expecting: expected) }
        var seen: [String] = []
        for member in members where !["_", "$"].contains(member.key.first) {
            let field = Item(file: file, key: path(to: member.key), value: member.value)
            guard keys.contains(member.key) else {
                let hint = member.key.suggestion(from: keys) ?? "; begin the key of a note with _"
                throw field.refusal(
                    expecting: "one of the keys " + keys.joined(separator: ", "),
                    found: "an unknown key" + hint)
            }
            guard !seen.contains(member.key) else {
                throw field.refusal(expecting: "each key once", found: "it twice")
            }
            seen.append(member.key)
        }
    }

    private var members: [JSONValue.Member]? {
        if case .object(let members) = value { members } else { nil }
    }

    private func path(to key: String) -> String {
        let isPlain = !key.isEmpty && key.utf8.allSatisfy { $0.isLetter || $0.isDigit }
        let step = (isPlain ? key : key.quoted).printable
        return self.key.isEmpty ? step : "\(self.key).\(step)"
    }
}

/// A mistake in a configuration, in one line.
package struct ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file, as the user named it.
    package let file: String

    /// The place in the file; `nil` for the whole file.
    ///
    /// It is a key such as `peers[1].address`, or a line and a column if the JSON is invalid.
    package var key: String?

    /// The text that should be there; `nil` if `found` says what to do.
    package var expected: String?

    /// The text that is there.
    package let found: String

    package var description: String {
        let name = file.printable
        let place = key.map { "\(name): \($0)" } ?? name
        return expected.map { "\(place): expected \($0), found \(found)" } ?? "\(place): \(found)"
    }
}
