import CRaftSystem
import Glibc

/// The owner and the permissions of a file or directory.
package struct FileOwnership: Hashable, Sendable {
    package enum Kind: Sendable { case regular, directory, symbolicLink, special }

    package let user: UInt32
    package let group: UInt32

    /// The permission bits, such as 0o640.
    package let permissions: UInt32

    package let kind: Kind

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
        kind =
            switch status.st_mode & S_IFMT {
            case S_IFREG: .regular
            case S_IFDIR: .directory
            case S_IFLNK: .symbolicLink
            default: .special
            }
    }

    /// Returns the groups that may write to this file, and the users that may besides its owner.
    ///
    /// Further users and groups come from the access control list of the file at `path`.
    package func writers(of path: String) -> (users: [UInt32], groups: [UInt32]) {
        // If there is a list, the group's bits limit all of its entries.
        guard permissions & 0o020 != 0 else { return ([], []) }
        var list = [UInt32](repeating: 0, count: 1 << 14)
        let size = unsafe csystem_access_list(path.systemString, &list, list.count * 4)
        guard size > 0 else { return ([], [group]) }
        // After a version number, each entry has a tag and rights of 16 bits each, and then an id.
        let entries = stride(from: 1, to: size / 4, by: 2)
            .map { (head: UInt32(littleEndian: list[$0]), id: UInt32(littleEndian: list[$0 + 1])) }
            .filter { $0.head >> 16 & 0o2 != 0 }
        func ids(tagged tag: UInt32) -> [UInt32] {
            entries.filter { $0.head & 0xFFFF == tag }.map(\.id)
        }
        let (namedUser, owningGroup, namedGroup): (UInt32, UInt32, UInt32) = (2, 4, 8)
        let groups = ids(tagged: owningGroup).map { _ in group } + ids(tagged: namedGroup)
        return (ids(tagged: namedUser), groups)
    }
}
