import Glibc

/// A directory for the sockets of one process, with a short path that every user can pass through.
package struct SocketDirectory: Hashable, Sendable {
    package let path: String

    /// The most bytes in the name of a socket in this directory.
    package static let longestName = 20

    package init(existing path: String) { self.path = path }

    /// Creates the directory in the first suitable parent; `nil` if there is none.
    ///
    /// Sockets that an earlier process has left there are removed. A parent is unsuitable if the
    /// paths of the sockets would be too long.
    ///
    /// The name must be the same after a restart, and unique on this machine.
    package init?(named name: String, in parents: [String]) {
        for parent in parents {
            let path = "\(parent)/\(name)"
            let length = path.systemBytes.count + 1 + Self.longestName
            guard length <= LocalListener.longestPath, (try? Self(existing: path).make()) != nil
            else { continue }
            self.init(existing: path)
            removeSockets()
            return
        }
        return nil
    }

    /// Whether the directory exists, and is this user's.
    ///
    /// Another user may have created it in `/tmp`, or a link in its place.
    package var isIntact: Bool {
        var status = stat()
        return unsafe lstat(path.systemString, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
            && status.st_uid == geteuid()
    }

    /// Creates the directory, unless it is intact.
    private func make() throws(SystemError) {
        guard unsafe mkdir(path.systemString, 0o711) == 0 || errno == EEXIST && isIntact,
            unsafe chmod(path.systemString, 0o711) == 0
        else { throw SystemError(call: "mkdir", subject: path) }
    }

    /// Creates the directory again if it was removed, and its parent as well.
    package func restore() throws(SystemError) {
        guard !isIntact else { return }
        let parent = SocketDirectory(
            existing: String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]))
        if !WholeFile.exists(parent.path) { try parent.make() }
        try make()
    }

    private func removeSockets() {
        for name in directoryEntries(path) { _ = unsafe unlink("\(path)/\(name)".systemString) }
    }

    /// Removes the directory and the sockets in it.
    package func remove() {
        guard isIntact else { return }
        removeSockets()
        _ = unsafe rmdir(path.systemString)
    }

    /// A name for the directory, from the identity of an open file: unique while the file exists.
    package static func name(for descriptor: CInt, of program: String) -> String {
        var status = stat()
        _ = unsafe fstat(descriptor, &status)
        let numbers = [UInt64(status.st_dev), UInt64(status.st_ino)]
        return ([program] + numbers.map { String($0, radix: 36) }).joined(separator: "-")
    }
}
