import Glibc

/// Files that are read as a whole, such as a configuration.
package enum WholeFile {
    /// The content of a file, as far as it was read.
    package struct Content: Hashable, Sendable {
        package let bytes: [UInt8]
        /// The permission bits, such as 0o640.
        package let permissions: UInt32
    }

    /// Reads the start of a file, and the permissions of the very file that was read.
    ///
    /// - Throws: ``SystemError``, if it cannot be read; a directory cannot.
    package static func content(of path: String, atMost greatest: Int) throws(SystemError)
        -> Content
    {
        let file = try FileDescriptor(reading: path)
        var status = stat()
        try retrying("fstat", path) { unsafe fstat(file.rawValue, &status) }
        var bytes: [UInt8] = []
        while bytes.count < greatest {
            let part = min(greatest - bytes.count, 1 << 16)
            guard case .bytes(let more) = try file.read(maximumBytes: part) else { break }
            bytes += more
        }
        return Content(bytes: bytes, permissions: status.st_mode & 0o7777)
    }

    /// Reads the file at this path, like ``content(of:atMost:)``.
    package static func read(_ path: String, atMost greatest: Int) throws(SystemError) -> [UInt8] {
        try content(of: path, atMost: greatest).bytes
    }

    /// Reads a text of the system, such as a file in `/proc`.
    static func text(of path: String) throws(SystemError) -> String {
        String(decoding: try read(path, atMost: .max), as: UTF8.self)
    }

    /// The paths that match a shell pattern, such as `/var/lib/raft/*`, in alphabetical order.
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

    /// The names in a directory, except for those that begin with a dot, in any order.
    package static func names(in directory: String) throws(SystemError) -> [String] {
        _ = try FileDescriptor("open", directory) {
            unsafe open(directory.systemString, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        }
        return directoryEntries(directory)
    }

    /// The path without symbolic links; the path itself if it leads nowhere.
    package static func resolved(_ path: String) -> String {
        guard let found = unsafe realpath(path.systemString, nil) else { return path }
        defer { unsafe free(found) }
        return unsafe String(systemString: found)
    }

    /// Whether there is something at this path that this process can see.
    package static func exists(_ path: String) -> Bool {
        unsafe access(path.systemString, F_OK) == 0
    }

    /// Whether there is certainly nothing at this path; a private directory may hide a file.
    package static func isMissing(_ path: String) -> Bool {
        unsafe access(path.systemString, F_OK) != 0 && errno == ENOENT
    }

    /// A number that changes whenever the file or directory does; `nil` if there is none.
    package static func modificationTime(of path: String) -> Int? {
        var status = stat()
        guard unsafe stat(path.systemString, &status) == 0 else { return nil }
        return status.st_mtim.tv_sec &* 1_000_000_000 &+ status.st_mtim.tv_nsec
    }

    /// Whether this process may write to the file or directory at this path.
    package static func isWritable(_ path: String) -> Bool {
        unsafe access(path.systemString, W_OK) == 0
    }

    /// Whether this process's user owns the entry at this path; a symbolic link is not followed.
    package static func isOwnedByThisUser(_ path: String) -> Bool {
        var status = stat()
        guard unsafe lstat(path.systemString, &status) == 0 else { return false }
        return status.st_uid == geteuid()
    }

    /// Creates a directory that everybody may read, such as a web server, unless it exists.
    package static func makeReadableDirectory(_ path: String) throws(SystemError) {
        guard !exists(path) else { return }
        try retrying("mkdir", path) { unsafe mkdir(path.systemString, 0o755) }
        // The umask may have taken rights away. Some file systems have no permissions.
        _ = unsafe chmod(path.systemString, 0o755)
    }

    /// Removes a file, unless it is gone already.
    package static func remove(_ path: String) throws(SystemError) {
        guard unsafe unlink(path.systemString) == 0 || errno == ENOENT else {
            throw SystemError(call: "unlink", subject: path)
        }
    }

    /// Writes a text to a file, and replaces the file's former content.
    ///
    /// The file is not flushed: this is for files that can be made again, such as a drawing.
    ///
    /// - Throws: ``SystemError``, if there is no such directory or no room left.
    package static func write(_ text: String, to path: String) throws(SystemError) {
        let everybody = mode_t(S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH)
        let file = try FileDescriptor("open", path) {
            unsafe open(path.systemString, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, everybody)
        }
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            guard case .written(let count) = try file.write(rest) else { return }
            rest.removeFirst(count)
        }
    }
}
