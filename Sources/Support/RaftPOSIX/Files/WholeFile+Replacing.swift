import Glibc

// Files that must never be found half written, such as a backup.
extension WholeFile {
    /// The most symbolic links that are followed, as in Linux.
    private static let mostLinks = 40

    /// Replaces the content of a file, whole or not at all, even if the machine crashes.
    ///
    /// The file keeps its permissions, and a symbolic link to it stays. A pipe or a device is
    /// written to as it is.
    ///
    /// - Throws: ``SystemError``, if the file or its directory cannot be written.
    package static func replace(_ path: String, with bytes: [UInt8]) throws(SystemError) {
        var status = stat()
        let isThere = unsafe stat(path.systemString, &status) == 0
        guard !isThere || status.st_mode & S_IFMT == S_IFREG, let target = try target(of: path)
        else { return try opened(path, O_APPEND).write(all: bytes, to: path) }
        if isThere { try retrying("access", path) { unsafe access(target.systemString, W_OK) } }
        let draft = "\(directory(of: target)).raft-\(UInt32.random(in: 0 ... .max)).new"
        let file = try opened(draft, O_CREAT | O_EXCL, mode: isThere ? 0o600 : 0o666)
        if isThere {
            // Only root may give a file away, and some file systems have no permissions.
            _ = fchown(file.rawValue, status.st_uid, status.st_gid)
            _ = fchmod(file.rawValue, status.st_mode & 0o777)
        }
        try finish(file, draft, with: bytes, as: target, called: path)
    }

    /// Writes a file of the system, whole or not at all, with these permissions whatever the umask is.
    ///
    /// No other user can read the content before it has these permissions. The next call removes what
    /// an interrupted one has left, so only one process at a time may install a path.
    ///
    /// - Throws: ``SystemError``, if the file cannot be written, or if there is no such group.
    package static func install(
        _ bytes: [UInt8], at path: String, permissions: UInt32, group: String? = nil
    ) throws(SystemError) {
        var number: gid_t?
        if let group { number = try groupNumber(group) }
        let target = try target(of: path) ?? path
        let directory = directory(of: target)
        let draft = "\(directory).\(target.dropFirst(directory.count)).new"
        try remove(draft)
        let file = try opened(draft, O_CREAT | O_EXCL, mode: 0o600)
        if let number { try retrying("chown", path) { fchown(file.rawValue, .max, number) } }
        try retrying("chmod", path) { fchmod(file.rawValue, permissions) }
        try finish(file, draft, with: bytes, as: target, called: path)
    }

    /// Removes a directory if it is empty.
    package static func removeIfEmpty(_ directory: String) {
        _ = unsafe rmdir(directory.systemString)
    }

    private static func groupNumber(_ name: String) throws(SystemError) -> gid_t {
        guard let entry = unsafe getgrnam(name.systemString) else {
            throw SystemError(call: "find the group", subject: name, number: .notFound)
        }
        return unsafe entry.pointee.gr_gid
    }

    /// Fills a draft, and puts it in the place of the target.
    private static func finish(
        _ file: borrowing FileDescriptor, _ draft: String, with bytes: [UInt8], as target: String,
        called path: String
    ) throws(SystemError) {
        do throws(SystemError) {
            try file.write(all: bytes, to: path)
            try retrying("fsync", path) { fsync(file.rawValue) }
            try retrying("rename", path) { unsafe rename(draft.systemString, target.systemString) }
        } catch {
            _ = unsafe unlink(draft.systemString)
            throw error
        }
        // The file is whole either way, so a directory that cannot be read is no failure.
        try? LocalFiles().openDirectory(directory(of: target) + ".").flush()
    }

    /// The path after all symbolic links; `nil` if it names a descriptor, like `/dev/stdout`.
    private static func target(of path: String) throws(SystemError) -> String? {
        var target = path
        for _ in 0...mostLinks {
            guard !target.hasPrefix("/proc/"), !target.hasPrefix("/dev/fd/") else { return nil }
            var text = [CChar](repeating: 0, count: Int(PATH_MAX))
            let count = unsafe readlink(target.systemString, &text, Int(PATH_MAX))
            guard count > 0 else { return target }
            let link = String(systemBytes: text.prefix(count).map { UInt8(bitPattern: $0) })
            target = link.hasPrefix("/") ? link : directory(of: target) + link
        }
        throw SystemError(call: "readlink", subject: path, number: ErrorNumber(rawValue: ELOOP))
    }

    /// The part of a path up to its last slash; empty if it has none.
    private static func directory(of path: String) -> String {
        path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[..<$0]) + "/" } ?? ""
    }

    private static func opened(
        _ path: String, _ flags: CInt, mode: mode_t = 0
    ) throws(SystemError) -> FileDescriptor {
        try FileDescriptor("open", path) {
            unsafe open(path.systemString, flags | O_WRONLY | O_CLOEXEC, mode)
        }
    }
}

extension FileDescriptor {
    /// Opens a file, or a pipe with a name, for reading.
    package init(reading path: String) throws(SystemError) {
        try self.init("open", path) { unsafe open(path.systemString, O_RDONLY | O_CLOEXEC) }
    }

    fileprivate borrowing func write(all bytes: [UInt8], to path: String) throws(SystemError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            guard case .written(let count) = try write(rest) else {
                throw SystemError(call: "write", subject: path, number: .brokenPipe)
            }
            rest.removeFirst(count)
        }
    }
}
