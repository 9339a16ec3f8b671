import Glibc

/// The owner and the permissions of a file or directory.
package struct FileOwnership: Hashable, Sendable {
    package let user: UInt32

    /// The permission bits, such as 0o640.
    package let permissions: UInt32

    package let isSymbolicLink: Bool

    /// Looks at the file that a path leads to, or at a symbolic link itself.
    ///
    /// - Throws: ``SystemError``, if there is no such file or this process may not look for it.
    package init(of path: String, followsLink: Bool = true) throws(SystemError) {
        var status = stat()
        let flags = followsLink ? 0 : AT_SYMLINK_NOFOLLOW
        try retrying("stat", path) { unsafe fstatat(AT_FDCWD, path.systemString, &status, flags) }
        user = status.st_uid
        permissions = status.st_mode & 0o7777
        isSymbolicLink = status.st_mode & S_IFMT == S_IFLNK
    }
}
