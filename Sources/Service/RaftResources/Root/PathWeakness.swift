internal import RaftPOSIX

/// The reason why a user other than root can replace a file.
package struct PathWeakness: Equatable, Sendable {
    /// The file, or the directory or link on the way to it, that this user can change.
    package let path: String

    /// The file's path, with the symbolic links before ``path`` resolved.
    package let file: String

    /// A phrase that follows ``path`` in a sentence, such as "belongs to app".
    package let cause: String
}

/// Finds out whether a user other than root can change what a path leads to.
///
/// It resolves the path one name at a time, as the kernel does. The final path alone would not
/// show a link in the middle of a chain, which its directory's owner can point elsewhere.
struct PathWeaknessSearch {
    private let mounts = MountTable.ofThisMachine

    /// The answers of ``hasMemberBesidesRoot(_:)``, because a directory server can be slow.
    private var knownGroups: [UInt32: Bool] = [:]

    /// The most symbolic links that Linux follows in one path.
    private static let maximumLinks = 40

    private static let stickyBit: UInt32 = 0o1000

    /// Examines an absolute path, and also its matches if it is a pattern such as `/opt/checks/*`.
    mutating func weakness(ofPattern pattern: String) -> PathWeakness? {
        let isPattern = pattern.contains(where: "*?[".contains) && !mounts.isAutomounted(pattern)
        for path in [pattern] + (isPattern ? FileUtilities.paths(matching: pattern) : []) {
            if let weakness = weakness(of: path) { return weakness }
        }
        return nil
    }

    private mutating func weakness(of path: String) -> PathWeakness? {
        var directory = "/"
        var names = path.split(separator: "/")[...]
        var links = 0
        while let name = names.popFirst(), links <= Self.maximumLinks {
            guard name != ".", name != ".." else {
                if name == ".." { directory = directory.parentDirectory }
                continue
            }
            let entry = String(name).resolved(in: directory)
            // Looking below an automount would mount a disk that the leader may be using.
            guard !mounts.isAutomounted(entry) else { return nil }
            let status = try? FileOwnership(of: entry, followsLink: false)
            if let (weakPath, cause) = cause(ofReplacing: entry, status) {
                let file = ([entry[...]] + names).joined(separator: "/")
                return PathWeakness(path: weakPath, file: file, cause: cause)
            }
            if status?.kind == .directory {
                directory = entry
            } else if let target = FileUtilities.linkTarget(of: entry) {
                if target.hasPrefix("/") { directory = "/" }
                names = (target.split(separator: "/") + names)[...]
                links += 1
            } else {
                return nil
            }
        }
        return nil
    }

    /// Examines one entry, which is missing if `status` is `nil`, and the rights of its directory.
    private mutating func cause(ofReplacing entry: String, _ status: FileOwnership?)
        -> (path: String, cause: String)?
    {
        let directory = entry.parentDirectory
        guard let parent = try? FileOwnership(of: directory) else { return nil }
        // In a directory such as `/tmp`, others can add entries, but cannot replace those of root.
        let isSticky = parent.permissions & Self.stickyBit != 0
        let isProtected = isSticky && parent.user == 0 && status?.user == 0
        if !isProtected, let cause = otherWriter(of: directory, parent) {
            return (directory, cause)
        }
        // Nobody can edit a link, and the next step examines who can write to a directory.
        guard let status, status.kind == .regular else { return nil }
        return otherWriter(of: entry, status).map { (entry, $0) }
    }

    /// Returns a phrase that says who else can write to a file or directory, or `nil` if only root.
    private mutating func otherWriter(of path: String, _ status: FileOwnership) -> String? {
        // An owner can always change the permissions.
        guard status.user == 0 else { return "belongs to \(Account.name(ofUser: status.user))" }
        guard status.permissions & 0o002 == 0 else { return "can be written by every user" }
        let writers = status.writers(of: path)
        if let user = writers.users.first(where: { $0 != 0 }) {
            return "has an access control list that lets \(Account.name(ofUser: user)) write"
        }
        let group = writers.groups.first { hasMemberBesidesRoot($0) }
        return group.map { "can be written by the group \(Account.name(ofGroup: $0))" }
    }

    private mutating func hasMemberBesidesRoot(_ group: UInt32) -> Bool {
        let answer = knownGroups[group] ?? Account.members(ofGroup: group).contains { $0 != 0 }
        knownGroups[group] = answer
        return answer
    }
}
