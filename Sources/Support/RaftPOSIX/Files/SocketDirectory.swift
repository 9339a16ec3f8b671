import Glibc

/// A directory that holds the Unix domain sockets of one process.
///
/// The directory's path is kept short, because the path of a socket has a length limit. Every user
/// may traverse the directory in order to connect to a socket.
package struct SocketDirectory: Hashable, Sendable {
    package let path: String

    /// The maximum length in bytes of the name of a socket in this directory.
    package static let maximumNameLength = 20

    package init(existing path: String) { self.path = path }

    /// Creates the socket directory inside the first suitable directory in `parents`, and fails if
    /// none is suitable.
    ///
    /// A parent is unsuitable if the directory cannot be created in it, or if the paths of the
    /// sockets would be too long.
    ///
    /// If the directory already exists, the sockets in it are removed as leftovers of an earlier
    /// run. `name` must therefore be unique on this machine, and must stay the same after a
    /// restart.
    package init?(named name: String, in parents: [String]) {
        for parent in parents {
            let path = "\(parent)/\(name)"
            let length = path.systemBytes.count + 1 + Self.maximumNameLength
            guard length <= UnixSocketListener.maximumPathLength,
                (try? Self(existing: path).create()) != nil
            else { continue }
            self.init(existing: path)
            removeSockets()
            return
        }
        return nil
    }

    /// Whether the path is a real directory that belongs to the current user.
    ///
    /// In a shared parent such as `/tmp`, another user could have created a directory or a symbolic
    /// link with this name.
    package var isIntact: Bool {
        var status = stat()
        return unsafe lstat(path.systemString, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
            && status.st_uid == geteuid()
    }

    /// Creates the directory unless the current user already owns it, and lets every user traverse
    /// it.
    private func create() throws(SystemError) {
        let wasCreated = unsafe mkdir(path.systemString, 0o711) == 0
        let isUsable = wasCreated || (errno == EEXIST && isIntact)
        guard isUsable, unsafe chmod(path.systemString, 0o711) == 0 else {
            throw SystemError(call: "mkdir", subject: path)
        }
    }

    /// Recreates the directory, and its parent if necessary, after somebody has removed it.
    package func recreateIfMissing() throws(SystemError) {
        guard !isIntact else { return }
        let parent = SocketDirectory(existing: path.parentDirectory)
        if !FileUtilities.exists(parent.path) { try parent.create() }
        try create()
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

    /// Returns a directory name that is unique on this machine for as long as the given open file
    /// exists.
    ///
    /// The name consists of the program's name and the file's device and inode numbers.
    package static func uniqueName(for descriptor: CInt, program: String) -> String {
        var status = stat()
        _ = unsafe fstat(descriptor, &status)
        let numbers = [UInt64(status.st_dev), UInt64(status.st_ino)]
        return ([program] + numbers.map { String($0, radix: 36) }).joined(separator: "-")
    }
}
