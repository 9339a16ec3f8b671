internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftStore

// Anybody who writes to the store could otherwise control the reader's terminal, or make two keys
// look alike.
extension Console {
    /// A value: exact in a pipe; on a terminal with escapes, except for these characters.
    func shown(_ value: [UInt8], keeping kept: String) -> [UInt8] {
        guard isTerminal else { return value }
        return String(systemBytes: value).unicodeScalars.flatMap { scalar in
            (kept.unicodeScalars.contains(scalar) ? String(scalar) : String(scalar).withEscapes)
                .utf8
        }
    }

    /// A key: exact in a pipe; on a terminal with escapes, also for a backslash and a last space.
    func shown(_ key: StoreKey) -> String {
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
