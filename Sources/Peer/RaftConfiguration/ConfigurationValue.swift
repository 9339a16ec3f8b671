internal import RaftCommandLine
internal import RaftJSON
internal import RaftText

/// A JSON value in the cluster file, together with its location for use in error messages.
///
/// It can also stand for a value that is missing.
struct ConfigurationValue {
    let file: String
    /// The location of the value, such as `peers[1].address`.
    ///
    /// It is empty for the top-level object.
    let keyPath: String
    /// The JSON value.
    ///
    /// It is `nil` if the key is missing and has no default.
    let value: JSONValue?
    /// Whether `value` is a default that stands in for a missing key.
    var isDefault = false

    /// Returns an error that reports this value's location, what was expected there, and what was
    /// found.
    func invalidValueError(expecting expected: String, found: String? = nil) -> ConfigurationError {
        ConfigurationError(
            file: file, key: keyPath.isEmpty ? nil : keyPath, expected: expected,
            found: found ?? foundDescription)
    }

    private var foundDescription: String {
        guard let value else { return "nothing" }
        let short = "\(value)".printable.excerpt
        return isDefault ? "\(short) (the default)" : short + unusualCharacterHint
    }

    /// A hint for error messages that names an invisible or look-alike character in this string.
    ///
    /// Only the first such character is named. The hint is empty if there is none.
    private var unusualCharacterHint: String {
        guard !keyPath.isEmpty, case .string(let text) = value,
            let name = text.unicodeScalars.compactMap(\.nameWithArticle).first
        else { return "" }
        return ", with \(name) in it"
    }

    /// Returns the error for an invalid number or Boolean.
    ///
    /// If the value is merely in quotation marks, as some template tools write it, the error says
    /// to remove them.
    private func invalidScalarError(expecting expected: String) -> ConfigurationError {
        guard case .string(let text) = value, UInt64(text) != nil || Bool(text) != nil else {
            return invalidValueError(expecting: expected)
        }
        return invalidValueError(
            expecting: expected, found: "\(foundDescription); leave out the quotation marks")
    }
}

extension ConfigurationValue {
    func wholeNumber(in range: ClosedRange<UInt64>) throws(ConfigurationError) -> UInt64 {
        guard let number = value?.number, range.contains(number) else {
            throw invalidScalarError(
                expecting: "a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// Parses a time in milliseconds, whose error explains the limit that the value has crossed.
    func milliseconds(in range: ClosedRange<UInt64>, ifTooShort: String, ifTooLong: String)
        throws(ConfigurationError) -> UInt64
    {
        let expected =
            "a whole number of milliseconds from \(range.lowerBound) to \(range.upperBound)"
        guard let number = value?.number else { throw invalidScalarError(expecting: expected) }
        guard range.contains(number) else {
            let reason = number < range.lowerBound ? ifTooShort : ifTooLong
            throw invalidValueError(expecting: expected, found: "\(foundDescription); \(reason)")
        }
        return number
    }

    func boolean() throws(ConfigurationError) -> Bool {
        guard case .bool(let isTrue) = value else {
            throw invalidScalarError(expecting: "true or false")
        }
        return isTrue
    }

    func text(expecting expected: String) throws(ConfigurationError) -> String {
        guard case .string(let text) = value else { throw invalidValueError(expecting: expected) }
        return text
    }

    func list(expecting expected: String) throws(ConfigurationError) -> [ConfigurationValue] {
        guard case .list(let values) = value else { throw invalidValueError(expecting: expected) }
        return values.enumerated().map { index, value in
            ConfigurationValue(
                file: file, keyPath: "\(keyPath)[\(index)]", value: value, isDefault: isDefault)
        }
    }

    /// Parses this value as a string, and returns the enum case that has it as its raw value.
    func enumCase<Word: RawRepresentable<String>>(expecting expected: String)
        throws(ConfigurationError)
        -> Word
    {
        guard let word = Word(rawValue: try text(expecting: expected)) else {
            throw invalidValueError(expecting: expected)
        }
        return word
    }

    /// Returns the field of this object with the given key, or `fallback` if the field is missing.
    ///
    /// If there is a fallback, `null` counts as missing, because templates write it for a variable
    /// that is not set.
    subscript(key: String, default fallback: JSONValue? = nil) -> ConfigurationValue {
        var value = members?.first { $0.key == key }?.value
        if value == .null, fallback != nil { value = nil }
        return ConfigurationValue(
            file: file, keyPath: path(to: key), value: value ?? fallback,
            isDefault: value == nil && fallback != nil)
    }

    /// Checks that this value is an object whose keys are all known and appear only once.
    ///
    /// Keys that begin with `_` or `$` serve as comments, and are ignored.
    func requireKnownKeys(_ keys: [String], expecting expected: String) throws(ConfigurationError) {
        guard let members else { throw invalidValueError(expecting: expected) }
        var seen: [String] = []
        for member in members where !["_", "$"].contains(member.key.first) {
            let field = ConfigurationValue(
                file: file, keyPath: path(to: member.key), value: member.value)
            guard keys.contains(member.key) else {
                let hint =
                    member.key.didYouMeanHint(from: keys)
                    ?? "; begin the key of a note with an underscore."
                throw ConfigurationError(
                    file: file, key: field.keyPath,
                    found: "unknown key\(hint) The known keys are \(keys.joined(separator: ", "))")
            }
            guard !seen.contains(member.key) else {
                throw field.invalidValueError(expecting: "each key once", found: "it twice")
            }
            seen.append(member.key)
        }
    }

    private var members: [JSONValue.Member]? {
        if case .object(let members) = value { members } else { nil }
    }

    private func path(to key: String) -> String {
        let isPlain = !key.isEmpty && key.utf8.allSatisfy { $0.isLetterOrDigit }
        let step = (isPlain ? key : key.quoted).printable.excerpt
        return self.keyPath.isEmpty ? step : "\(self.keyPath).\(step)"
    }
}

/// An error in a cluster file or a key file, which is printed as a single line.
package struct ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The path of the file, as the user gave it.
    package let file: String

    /// The location of the error in the file, or `nil` if the error concerns the whole file.
    ///
    /// It is a key path such as `peers[1].address`, or a line and a column if the JSON is invalid.
    package var key: String?

    /// A description of what the file should contain at this location.
    ///
    /// It is `nil` if ``found`` holds the whole message.
    package var expected: String?

    /// A description of what the file contains instead, or the whole message if ``expected`` is
    /// `nil`.
    package let found: String

    package var description: String {
        let name = file.printable
        let location = key.map { "\(name): \($0)" } ?? name
        return expected.map { "\(location): expected \($0), found \(found)" }
            ?? "\(location): \(found)"
    }
}
