package import RaftAuthentication
internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftText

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
        guard let bytes = Array(content.bytes.prefix(maximumBytes)).decodedText else {
            throw ConfigurationError(
                file: path, found: "the file is not in UTF-8: save it as UTF-8")
        }
        self.bytes = bytes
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
