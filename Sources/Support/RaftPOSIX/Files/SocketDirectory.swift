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
            guard length <= LocalListener.longestPath, Self.make(path) else { continue }
            self.init(existing: path)
            removeSockets()
            return
        }
        return nil
    }

    /// Creates the directory; false if that is impossible, or if it is another user's.
    private static func make(_ path: String) -> Bool {
        let path = path.systemString
        guard unsafe mkdir(path, 0o711) == 0 || errno == EEXIST else { return false }
        var status = stat()
        // Another user may have created this directory in /tmp, or a link in its place.
        guard unsafe lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR,
            status.st_uid == geteuid()
        else { return false }
        return unsafe chmod(path, 0o711) == 0
    }

    private func removeSockets() {
        for name in directoryEntries(path) { _ = unsafe unlink("\(path)/\(name)".systemString) }
    }

    /// Removes the directory and the sockets in it.
    package func remove() {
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
