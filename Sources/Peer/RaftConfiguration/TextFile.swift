package import RaftAuthentication
internal import RaftCommandLine
internal import RaftPOSIX

/// The contents of a hand-edited text file.
///
/// UTF-16 is converted to UTF-8, and a byte-order mark is removed.
struct TextFile {
    /// The text in UTF-8.
    let bytes: [UInt8]

    let permissions: UInt32

    /// Whether the file exceeds the size limit, so that only its beginning was read.
    let isTruncated: Bool

    /// Reads a text file up to a size limit.
    ///
    /// The error includes `advice` if the file does not exist, and `remedy` if permission is
    /// denied.
    init(
        _ path: String, atMost maximumBytes: Int, ifMissing advice: String,
        ifDenied remedy: String? = nil
    ) throws(ConfigurationError) {
        let content: FileUtilities.BytesAndPermissions
        do {
            content = try FileUtilities.bytesAndPermissions(of: path, atMost: maximumBytes + 1)
        } catch {
            let found =
                switch error.number {
                case .notFound:
                    "no such file; \(path.pathWarning(where: FileUtilities.exists) ?? advice)"
                case .accessDenied: "permission denied" + (remedy.map { "; \($0)" } ?? "")
                case .isADirectory: "it is a directory"
                case _: "cannot be read: \(error.number)"
                }
            throw ConfigurationError(file: path, found: found)
        }
        isTruncated = content.bytes.count > maximumBytes
        permissions = content.permissions
        guard let bytes = Self.decode(content.bytes.prefix(maximumBytes)) else {
            throw ConfigurationError(
                file: path, found: "the file is not in UTF-8: save it as UTF-8")
        }
        self.bytes = bytes
    }

    /// Converts a file's bytes to UTF-8 without a byte-order mark.
    ///
    /// Returns `nil` for UTF-32 and for invalid UTF-16.
    ///
    /// UTF-16 is detected even without a byte-order mark. A cluster file or key file begins with an
    /// ASCII character, such as a bracket, a digit or `#`. In UTF-16, one of that character's two
    /// bytes is zero.
    static func decode(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
        let start = Array(bytes.prefix(4))
        if start.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
        if start == [0xFF, 0xFE, 0, 0] || start == [0, 0, 0xFE, 0xFF] { return nil }
        guard start.count >= 2 else { return Array(bytes) }
        switch (start[0], start[1]) {
        case (0xFF, 0xFE): return decodeUTF16(bytes.dropFirst(2)) { $0 | $1 << 8 }
        case (0xFE, 0xFF): return decodeUTF16(bytes.dropFirst(2)) { $0 << 8 | $1 }
        case (1..., 0): return decodeUTF16(bytes) { $0 | $1 << 8 }
        case (0, 1...): return decodeUTF16(bytes) { $0 << 8 | $1 }
        case _: return Array(bytes)
        }
    }

    private static func decodeUTF16(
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
    /// Reads and parses the key file at a path.
    ///
    /// - Throws: An error that says why the file cannot be read, or describes the first problem in
    ///   it. The error gives the line number, but never quotes the file.
    package static func load(_ path: String) throws(ConfigurationError) -> KeyRing {
        let file = try TextFile(
            path, atMost: maximumBytes,
            ifMissing:
                "copy it from another machine of the cluster, or make the first one with raftctl keygen",
            ifDenied: "let this user's group read it, or add SupplementaryGroups=raft to the unit"
        )
        guard !file.isTruncated else {
            throw ConfigurationError(
                file: path, expected: "a key file of at most \(maximumBytes) bytes",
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

    /// Reads and parses the key file at a path, or returns `nil` if the current user has no
    /// permission to read it.
    package static func loadIfReadable(_ path: String) throws(ConfigurationError) -> KeyRing? {
        do throws(SystemError) {
            _ = try FileUtilities.read(path, atMost: 1)
        } catch  where error.number == .accessDenied {
            return nil
        } catch {
            // The call of `load` below runs into the same error, and reports it.
        }
        return try load(path)
    }
}
