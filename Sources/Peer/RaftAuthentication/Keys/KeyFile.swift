internal import RaftText

/// Parses and formats key files, which hold one key per line as 64 hexadecimal digits.
///
/// Blank lines and lines that begin with `#` are ignored.
package enum KeyFile {
    /// The maximum size of a key file in bytes.
    ///
    /// It is many times what four keys and their comments need.
    package static let maximumBytes = 1 << 16

    /// The advice that an error message gives when a key is missing or invalid.
    private static let remedy = "raftctl keygen prints one"

    /// Parses the one to four keys in the contents of a key file.
    ///
    /// `mode` holds the file's permission bits, and a world-readable or world-writable file is
    /// rejected.
    package static func keys(in text: [UInt8], mode: UInt32) throws(KeyFileError) -> KeyRing {
        guard mode & 0o006 == 0 else {
            throw KeyFileError(
                line: nil, expected: "a file that only its owner and group can read (chmod o-rw)",
                found: "mode \(String(mode & 0o7777, radix: 8))")
        }
        let keys = try keys(in: text)
        guard !keys.isEmpty else {
            throw KeyFileError(
                line: nil, expected: "1 to 4 lines with a key each (\(remedy))", found: "none")
        }
        return KeyRing(keys)
    }

    private static func keys(in text: [UInt8]) throws(KeyFileError) -> [Key] {
        var keys: [Key] = []
        for (index, line) in text.lines.enumerated() {
            let content = line.trimmed
            if content.isEmpty || content.first == UInt8(ascii: "#") { continue }
            guard keys.count < KeyRing.allowedCounts.upperBound else {
                throw KeyFileError(
                    line: index + 1, expected: "at most 4 keys (remove those that are not used)",
                    found: "a fifth")
            }
            keys.append(try parseKey(content, line: index + 1))
        }
        return keys
    }

    private static func parseKey(_ digits: ArraySlice<UInt8>, line: Int) throws(KeyFileError) -> Key
    {
        let expected = "a key of 64 hexadecimal digits (\(remedy))"
        if let other = digits.first(where: { !$0.isHexadecimalDigit }) {
            throw KeyFileError(
                line: line, expected: expected, found: Self.describeInvalidCharacter(other))
        }
        guard let bytes = Hexadecimal.parseBytes(digits), bytes.count == Key.byteCount else {
            throw KeyFileError(line: line, expected: expected, found: "\(digits.count) digits")
        }
        return Key(bytes: bytes)
    }

    /// Describes an invalid character for an error message, without revealing any content of the
    /// key file.
    private static func describeInvalidCharacter(_ byte: UInt8) -> String {
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "'"): "a quotation mark"
        case UInt8(ascii: " "), UInt8(ascii: "\t"): "a space"
        case 0x80...: "a character outside ASCII"
        case _: "another character"
        }
    }

    /// Formats a new key as a line of a key file, without the line feed.
    ///
    /// The caller must pass 32 bytes from the system's source of randomness.
    package static func formatKey(_ bytes: [UInt8]) -> String {
        precondition(bytes.count == Key.byteCount, "a key has 32 bytes")
        return Hexadecimal.text(of: bytes)
    }
}

/// An error in a key file.
///
/// Its message is a single line, and never quotes the file, which holds secrets.
package struct KeyFileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The number of the offending line, starting at 1.
    ///
    /// It is `nil` if the error concerns the whole file.
    package let line: Int?

    /// A description of what the file should contain, and of how to fix it.
    package let expected: String

    /// A description of what the file contains instead.
    package let found: String

    package var description: String {
        (line.map { "line \($0): " } ?? "") + "expected \(expected), found \(found)"
    }
}
