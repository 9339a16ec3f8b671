import Glibc

/// The owner and the permissions of a file or directory.
package struct FileOwnership: Hashable, Sendable {
    package let user: UInt32
    package let group: UInt32

    /// The permission bits, such as 0o640.
    package let permissions: UInt32

    package let isSymbolicLink: Bool

    /// Reads the owner and the permissions of the file at this path.
    ///
    /// If `followsLink` is false and the path is a symbolic link, the result describes the link
    /// itself.
    ///
    /// - Throws: ``SystemError``, if the file does not exist or this process may not search its
    ///   directory.
    package init(of path: String, followsLink: Bool = true) throws(SystemError) {
        var status = stat()
        let flags = followsLink ? 0 : AT_SYMLINK_NOFOLLOW
        try systemCall("stat", path) { unsafe fstatat(AT_FDCWD, path.systemString, &status, flags) }
        user = status.st_uid
        group = status.st_gid
        permissions = status.st_mode & 0o7777
        isSymbolicLink = status.st_mode & S_IFMT == S_IFLNK
    }
}
