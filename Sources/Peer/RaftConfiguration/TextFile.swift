package import RaftAuthentication
internal import RaftCommandLine
internal import RaftPOSIX

/// A hand-edited text file: a byte-order mark is removed, and UTF-16 is converted.
struct TextFile {
    /// The text in UTF-8.
    let bytes: [UInt8]

    let permissions: UInt32

    /// Whether the file is longer than the limit, so that the rest was not read.
    let isCutOff: Bool

    /// Reads a file; if there is none, the error gives the advice.
    init(
        _ path: String, atMost greatest: Int, ifMissing advice: String,
        ifDenied remedy: String? = nil
    ) throws(ConfigurationError) {
        let content: WholeFile.Content
        do {
            content = try WholeFile.content(of: path, atMost: greatest + 1)
        } catch {
            let found =
                switch error.number {
                case .notFound: "no such file; \(path.pathMistake ?? advice)"
                case .accessDenied: "permission denied" + (remedy.map { "; \($0)" } ?? "")
                case .isADirectory: "it is a directory"
                case _: "cannot be read: \(error.number)"
                }
            throw ConfigurationError(file: path, found: found)
        }
        isCutOff = content.bytes.count > greatest
        permissions = content.permissions
        guard let bytes = Self.decode(content.bytes.prefix(greatest)) else {
            throw ConfigurationError(
                file: path, found: "the file is not in UTF-8: save it as UTF-8")
        }
        self.bytes = bytes
    }

    /// Converts the bytes to UTF-8 without a byte-order mark; `nil` for UTF-32 and for damaged
    /// UTF-16.
    ///
    /// The text begins with a bracket, a digit or a `#`. So in UTF-16, one of the first two bytes
    /// is zero, even if there is no mark.
    static func decode(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
        let start = Array(bytes.prefix(4))
        if start.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
        if start == [0xFF, 0xFE, 0, 0] || start == [0, 0, 0xFE, 0xFF] { return nil }
        guard start.count >= 2 else { return Array(bytes) }
        switch (start[0], start[1]) {
        case (0xFF, 0xFE): return utf16(bytes.dropFirst(2)) { $0 | $1 << 8 }
        case (0xFE, 0xFF): return utf16(bytes.dropFirst(2)) { $0 << 8 | $1 }
        case (1..., 0): return utf16(bytes) { $0 | $1 << 8 }
        case (0, 1...): return utf16(bytes) { $0 << 8 | $1 }
        case _: return Array(bytes)
        }
    }

    private static func utf16(
        _ bytes: ArraySlice<UInt8>, _ unit: (UInt16, UInt16) -> UInt16
    ) -> [UInt8]? {
        guard bytes.count.isMultiple(of: 2) else { return nil }
        let units = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map {
            unit(UInt16(bytes[$0]), UInt16(bytes[$0 + 1]))
        }
        return String(validating: units, as: UTF16.self).map { Array($0.utf8) }
    }
}

extension KeyFile {
    /// Loads the keys from a file.
    ///
    /// - Throws: The reason why the file cannot be read, or the first mistake in it: with its line,
    ///   but never with a byte of the file.
    package static func load(_ path: String) throws(ConfigurationError) -> KeyRing {
        let file = try TextFile(
            path, atMost: greatestBytes,
            ifMissing:
                "copy it from another machine of the cluster, or make the first one with raftctl keygen",
            ifDenied: "let this user's group read it, or add SupplementaryGroups=raft to the unit"
        )
        guard !file.isCutOff else {
            throw ConfigurationError(
                file: path, expected: "a key file of at most \(greatestBytes) bytes",
                found: "a longer one")
        }
        do throws(KeyFileError) {
            return try keys(in: file.bytes, mode: file.permissions)
        } catch {
            throw ConfigurationError(
                file: path, key: error.line.map { "line \($0)" }, expected: error.expected,
                found: error.found)
        }
    }

    /// Loads the keys from a file; `nil` if this user may not read it.
    package static func loadIfReadable(_ path: String) throws(ConfigurationError) -> KeyRing? {
        do throws(SystemError) {
            _ = try WholeFile.read(path, atMost: 1)
        } catch  where error.number == .accessDenied {
            return nil
        } catch {
            // The next attempt reports the problem.
        }
        return try load(path)
    }
}
