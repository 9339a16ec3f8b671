import Glibc

/// Simple blocking operations on files by path, such as reading or replacing a whole configuration
/// file.
///
/// A peer's durable state does not use these functions. It goes through ``FileSystem``, which tests
/// can replace.
package enum FileUtilities {
    /// The bytes that were read from a file, and the permissions of that file.
    package struct BytesAndPermissions: Hashable, Sendable {
        package let bytes: [UInt8]
        /// The permission bits, such as 0o640.
        package let permissions: UInt32
    }

    /// Reads up to `limit` bytes from the beginning of a file, together with the file's
    /// permissions.
    ///
    /// The permissions come from the open descriptor, so they are certain to belong to the file
    /// that was read.
    ///
    /// - Throws: ``SystemError``, if the file cannot be read or is a directory.
    package static func bytesAndPermissions(of path: String, atMost limit: Int) throws(SystemError)
        -> BytesAndPermissions
    {
        let file = try FileDescriptor(reading: path)
        var status = stat()
        try systemCall("fstat", path) { unsafe fstat(file.rawValue, &status) }
        let bytes = try file.readToEnd(atMost: limit, from: path)
        return BytesAndPermissions(bytes: bytes, permissions: status.st_mode & 0o7777)
    }

    /// Reads up to `limit` bytes from the beginning of the file at this path.
    package static func read(_ path: String, atMost limit: Int) throws(SystemError) -> [UInt8] {
        try bytesAndPermissions(of: path, atMost: limit).bytes
    }

    /// Reads a file as text, for example a file in `/proc`.
    package static func text(of path: String, atMost limit: Int = .max) throws(SystemError)
        -> String
    {
        String(systemBytes: try read(path, atMost: limit))
    }

    /// Returns the paths that match a shell pattern such as `/var/lib/raft/*`, in alphabetical
    /// order.
    package static func paths(matching pattern: String) -> [String] {
        var found = unsafe glob_t()
        defer { unsafe globfree(&found) }
        let status = unsafe glob(pattern.systemString, 0, nil, &found)
        guard status == 0 else { return [] }
        let count = unsafe Int(found.gl_pathc)
        return (0..<count).compactMap { index in
            unsafe found.gl_pathv[index].map { unsafe String(systemString: $0) }
        }
    }

    /// Returns the names in a directory in no particular order, leaving out those that begin with a
    /// dot.
    package static func names(in directory: String) throws(SystemError) -> [String] {
        _ = try LocalFileSystem().openDirectory(directory)
        return directoryEntries(directory)
    }

    /// Returns the absolute path with all symbolic links resolved, or the unchanged path if it
    /// cannot be resolved.
    package static func realPath(_ path: String) -> String {
        guard let found = unsafe realpath(path.systemString, nil) else { return path }
        defer { unsafe free(found) }
        return unsafe String(systemString: found)
    }

    /// Returns whether a file or directory exists at this path and is visible to this process.
    package static func exists(_ path: String) -> Bool {
        unsafe access(path.systemString, F_OK) == 0
    }

    /// Returns whether it is certain that nothing exists at this path.
    ///
    /// This is not the opposite of ``exists(_:)``. Both return false if the path is in a directory
    /// that this process may not search.
    package static func isMissing(_ path: String) -> Bool {
        unsafe access(path.systemString, F_OK) != 0 && errno == ENOENT
    }

    /// Returns the time at which a file or directory was last modified, as a time since 1970, or
    /// `nil` if it does not exist.
    package static func modificationTime(of path: String) -> Duration? {
        var status = stat()
        guard unsafe stat(path.systemString, &status) == 0 else { return nil }
        return .seconds(status.st_mtim.tv_sec) + .nanoseconds(status.st_mtim.tv_nsec)
    }

    /// Returns whether this process may write to the file or directory at this path.
    package static func isWritable(_ path: String) -> Bool {
        unsafe access(path.systemString, W_OK) == 0
    }

    /// Returns whether the current user owns the file at this path, without following a symbolic
    /// link.
    package static func isOwnedByThisUser(_ path: String) -> Bool {
        (try? FileOwnership(of: path, followsLink: false))?.user == geteuid()
    }

    /// Creates a world-readable directory, for example for a web server to serve, unless the
    /// directory already exists.
    package static func makeReadableDirectory(_ path: String) throws(SystemError) {
        guard !exists(path) else { return }
        try systemCall("mkdir", path) { unsafe mkdir(path.systemString, 0o755) }
        // The umask may have removed permissions. A failure is ignored, because some file systems
        // have no permissions.
        _ = unsafe chmod(path.systemString, 0o755)
    }

    /// The directory for temporary files, without symbolic links.
    package static var temporaryDirectory: String {
        realPath(Environment.inherited["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp")
    }

    /// Creates a private directory whose path is `prefix` and a random ending, and returns it.
    package static func makeUniqueDirectory(_ prefix: String) throws(SystemError) -> String {
        var path = (prefix + "XXXXXX").systemString
        try systemCall("mkdir", prefix) { unsafe mkdtemp(&path) == nil ? -1 : 0 }
        return String(systemBytes: path.dropLast().map { UInt8(bitPattern: $0) })
    }

    package static func setOwner(of path: String, user: UInt32, group: UInt32) throws(SystemError) {
        try systemCall("chown", path) { unsafe chown(path.systemString, user, group) }
    }

    /// Removes a file or a whole directory if it exists, and follows no symbolic link.
    ///
    /// After a failure, it removes as much as it can, and then throws the first error.
    package static func removeTree(_ path: String) throws {
        try removeTree(path.systemString, in: AT_FDCWD, at: path)
    }

    /// Works relative to an open directory, so that the owner of a tree cannot lead root out of it
    /// by replacing a directory with a link meanwhile.
    private static func removeTree(_ name: [CChar], in parent: CInt, at path: String) throws {
        if unsafe unlinkat(parent, name, 0) == 0 || errno == ENOENT { return }
        guard errno == EISDIR else { throw SystemError(call: "unlink", subject: path) }
        let directory = try FileDescriptor("open", path) {
            unsafe openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        }
        let results = directoryEntries(path, includingHidden: true).map { entry in
            Result {
                try removeTree(entry.systemString, in: directory.rawValue, at: "\(path)/\(entry)")
            }
        }
        for result in results { try result.get() }
        try systemCall("rmdir", path) { unsafe unlinkat(parent, name, AT_REMOVEDIR) }
    }

    /// Removes a file if it exists.
    package static func remove(_ path: String) throws(SystemError) {
        guard unsafe unlink(path.systemString) == 0 || errno == ENOENT else {
            throw SystemError(call: "unlink", subject: path)
        }
    }

    /// Writes text to a file, replacing the file's previous contents.
    ///
    /// The file is not flushed, so use this only for files that can be generated again, such as a
    /// diagram.
    ///
    /// - Throws: ``SystemError``, if the directory does not exist or the disk is full.
    package static func write(_ text: String, to path: String) throws(SystemError) {
        let file = try openForWriting(path, O_CREAT | O_TRUNC, mode: 0o644)
        try file.write(all: Array(text.utf8), to: path)
    }
}

/// Returns the path of a program that is in the same directory as the running executable.
///
/// Swift Package Manager puts all programs of a build, including the tests, into one directory.
package func pathOfBuiltProgram(_ name: String) -> String {
    FileUtilities.realPath("/proc/self/exe").directoryPrefix + name
}
