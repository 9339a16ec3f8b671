import CRaftSystem
import Glibc

// Atomic writes, for files that must never be seen half written, such as a backup.
extension FileUtilities {
    /// The maximum number of symbolic links to follow in a path, which is the same limit as in
    /// Linux.
    private static let maximumSymlinkDepth = 40

    /// Replaces the contents of a file atomically, so that even after a crash the file has either
    /// its old or its new contents.
    ///
    /// The file keeps its owner, permissions and access control list. A new file gets
    /// `newPermissions`, less the umask. If the path is a symbolic link, the link is kept and its
    /// target is replaced. A pipe or a device cannot be replaced, so it is simply written to.
    ///
    /// - Returns: False if the file could not keep its group or its permissions. Some file systems
    ///   have no permissions, and only a member may give a file to a group.
    /// - Throws: ``SystemError``, if the file or its directory cannot be written.
    @discardableResult
    package static func replace(
        _ path: String, with bytes: [UInt8], newPermissions: UInt32 = 0o666
    ) throws(SystemError) -> Bool {
        var status = stat()
        let fileExists = unsafe stat(path.systemString, &status) == 0
        guard !fileExists || status.st_mode & S_IFMT == S_IFREG,
            let target = try symlinkTarget(of: path)
        else {
            try openForWriting(path, O_APPEND).write(all: bytes, to: path)
            return true
        }
        if fileExists {
            try systemCall("access", path) { unsafe access(target.systemString, W_OK) }
        }
        let temporaryPath = "\(target.directoryPrefix).raft-\(UInt32.random(in: 0 ... .max)).new"
        let file = try openForWriting(
            temporaryPath, O_CREAT | O_EXCL, mode: fileExists ? 0o600 : newPermissions)
        let keepsAccess =
            unsafe !fileExists || csystem_copy_access(target.systemString, file.rawValue) == 0
        try writeAndRename(file, temporaryPath, with: bytes, to: target, reportedAs: path)
        return keepsAccess
    }

    /// Gives a file a second name, so that its contents and rights outlast a `replace`.
    ///
    /// - Throws: ``SystemError``, also if that name exists.
    package static func preserve(_ path: String, as name: String) throws(SystemError) {
        if unsafe link(path.systemString, name.systemString) == 0 { return }
        // Some file systems have no hard links.
        let bytes = try read(path, atMost: .max)
        let file = try openForWriting(name, O_CREAT | O_EXCL, mode: 0o600)
        _ = unsafe csystem_copy_access(path.systemString, file.rawValue)
        try writeAndRename(file, name, with: bytes, to: name, reportedAs: name)
    }

    /// Returns whether `replace` would discard any contents at this path.
    package static func hasContentsToReplace(_ path: String) -> Bool {
        var status = stat()
        guard let target = try? symlinkTarget(of: path),
            unsafe stat(target.systemString, &status) == 0
        else { return false }
        return status.st_mode & S_IFMT == S_IFREG && status.st_size > 0
    }

    /// Writes a system file atomically, with exactly these permissions regardless of the umask.
    ///
    /// With `keepsAccess`, a file that exists keeps its owner, permissions and attributes instead.
    ///
    /// The contents go to a temporary file first, which no other user can read until the
    /// permissions are set. If an interrupted call has left that temporary file behind, it is
    /// removed. Two processes must therefore not install the same path at the same time.
    ///
    /// - Throws: ``SystemError``, if the file cannot be written or the group does not exist.
    package static func installFile(
        _ bytes: [UInt8], at path: String, permissions: UInt32, group: String? = nil,
        keepsAccess: Bool = false
    ) throws(SystemError) {
        var groupID: gid_t?
        if let group { groupID = try groupNumber(group) }
        let target = try symlinkTarget(of: path) ?? path
        let temporaryPath = installationPath(for: target)
        try remove(temporaryPath)
        let file = try openForWriting(temporaryPath, O_CREAT | O_EXCL, mode: 0o600)
        defer { try? remove(temporaryPath) }
        if keepsAccess, exists(target) {
            try systemCall("keep the permissions of", path) {
                unsafe csystem_copy_access(target.systemString, file.rawValue)
            }
        } else {
            if let groupID {
                try systemCall("chown", path) { fchown(file.rawValue, .max, groupID) }
            }
            try systemCall("chmod", path) { fchmod(file.rawValue, permissions) }
        }
        try writeAndRename(file, temporaryPath, with: bytes, to: target, reportedAs: path)
    }

    /// Creates a symbolic link, which atomically replaces any file or link at that path.
    package static func installLink(to target: String, at path: String) throws(SystemError) {
        let copy = installationPath(for: path)
        try remove(copy)
        defer { try? remove(copy) }
        try systemCall("symlink", path) { unsafe symlink(target.systemString, copy.systemString) }
        try systemCall("rename", path) { unsafe rename(copy.systemString, path.systemString) }
    }

    /// Removes a file, and any copy that an interrupted `installFile` has left next to it.
    package static func uninstallFile(at path: String) throws(SystemError) {
        let copy = installationPath(for: path)
        if exists(copy) { try remove(copy) }
        try remove(path)
    }

    private static func installationPath(for target: String) -> String {
        let directory = target.directoryPrefix
        return "\(directory).\(target.dropFirst(directory.count)).new"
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

    /// Writes and flushes a temporary file, and renames it over the target.
    ///
    /// Errors name `path`, which the user knows, instead of the temporary file.
    private static func writeAndRename(
        _ file: borrowing FileDescriptor, _ temporaryPath: String, with bytes: [UInt8],
        to target: String,
        reportedAs path: String
    ) throws(SystemError) {
        do throws(SystemError) {
            try file.write(all: bytes, to: path)
            try systemCall("fsync", path) { fsync(file.rawValue) }
            try systemCall("rename", path) {
                unsafe rename(temporaryPath.systemString, target.systemString)
            }
        } catch {
            _ = unsafe unlink(temporaryPath.systemString)
            throw error
        }
        // The file is complete whether or not the rename is flushed, so an unreadable directory is
        // not an error.
        try? LocalFileSystem().openDirectory(target.directoryPrefix + ".").flush()
    }

    /// Returns the path that a symbolic link contains, or `nil` if this is no such link.
    package static func linkTarget(of path: String) -> String? {
        var text = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = unsafe readlink(path.systemString, &text, Int(PATH_MAX))
        guard count > 0 else { return nil }
        return String(systemBytes: text.prefix(count).map { UInt8(bitPattern: $0) })
    }

    /// Follows symbolic links from this path, and returns the path at which they end.
    ///
    /// The result is `nil` if the path refers to an open descriptor, as `/dev/stdout` does.
    private static func symlinkTarget(of path: String) throws(SystemError) -> String? {
        var target = path
        for _ in 0...maximumSymlinkDepth {
            guard !target.hasPrefix("/proc/"), !target.hasPrefix("/dev/fd/") else { return nil }
            guard let link = linkTarget(of: target) else { return target }
            target = link.hasPrefix("/") ? link : target.directoryPrefix + link
        }
        throw SystemError(call: "readlink", subject: path, number: ErrorNumber(rawValue: ELOOP))
    }

    /// Appends text to a file, which is created if it is missing.
    ///
    /// Several processes may append to the same file at once.
    package static func append(_ text: String, to path: String) throws(SystemError) {
        try openForWriting(path, O_APPEND | O_CREAT, mode: 0o666)
            .write(all: Array(text.utf8), to: path)
    }

    static func openForWriting(
        _ path: String, _ flags: CInt, mode: mode_t = 0
    ) throws(SystemError) -> FileDescriptor {
        try FileDescriptor("open", path) {
            unsafe open(path.systemString, flags | O_WRONLY | O_CLOEXEC, mode)
        }
    }
}

extension FileDescriptor {
    /// Opens a file or a named pipe for reading.
    package init(reading path: String) throws(SystemError) {
        try self.init("open", path) { unsafe open(path.systemString, O_RDONLY | O_CLOEXEC) }
    }
}
