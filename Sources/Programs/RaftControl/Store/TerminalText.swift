internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftStore

// Keys and values are escaped on a terminal. Otherwise anybody who can write to the store could
// control the reader's terminal, or make two different keys look alike.
extension Console {
    /// Returns the bytes to print for a value from the store.
    ///
    /// A pipe gets the exact bytes. On a terminal, invisible characters are escaped, except for
    /// those in `kept`.
    func displayBytes(for value: [UInt8], keeping kept: String) -> [UInt8] {
        guard isTerminal else { return value }
        return String(systemBytes: value).unicodeScalars.flatMap { scalar in
            (kept.unicodeScalars.contains(scalar) ? String(scalar) : String(scalar).withEscapes)
                .utf8
        }
    }

    /// Returns the text to print for a store key.
    ///
    /// A pipe gets the exact key. On a terminal, invisible characters, backslashes and a trailing
    /// space are escaped.
    func displayText(for key: StoreKey) -> String {
        guard isTerminal else { return "\(key)" }
        let scalars = Array("\(key)".unicodeScalars)
        return scalars.indices.map { index in
            switch scalars[index] {
            case "\\": #"\\"#
            case " " where index == scalars.count - 1: #"\u0020"#
            case let scalar: String(scalar).withEscapes
            }
        }.joined()
    }
}
