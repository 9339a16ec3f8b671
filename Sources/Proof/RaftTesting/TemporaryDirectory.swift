internal import RaftPOSIX

/// A temporary directory that is deleted, together with its contents, when this object is
/// deinitialized.
package final class TemporaryDirectory {
    package let path: String

    /// Creates an empty directory with a unique name.
    ///
    /// - Parameter isInMemory: Whether to prefer an in-memory file system to the usual temporary
    ///   directory. On a busy disk, a flush or even the exit of a process can take longer than the
    ///   leader's lease lasts.
    /// - Throws: The file system's error if the directory cannot be created.
    package init(isInMemory: Bool = true) throws {
        let name = "raft-\(ProcessID.current)-\(UInt64.random(in: 0 ..< 1 << 32))"
        let usesMemory = isInMemory && FileUtilities.isWritable("/dev/shm")
        let parent =
            usesMemory ? FileUtilities.realPath("/dev/shm") : FileUtilities.temporaryDirectory
        path = "\(parent)/\(name)"
        try FileUtilities.makeReadableDirectory(path)
    }

    /// Returns the path of the file with the given name in this directory.
    package func file(_ name: String) -> String { "\(path)/\(name)" }

    /// Creates or replaces a file in this directory, and returns its path.
    ///
    /// If `isSecret` is `true`, only the owner of the file may read it.
    @discardableResult
    package func write(_ text: String, to name: String, isSecret: Bool = false) throws -> String {
        if isSecret {
            try FileUtilities.installFile(Array(text.utf8), at: file(name), permissions: 0o600)
        } else {
            try FileUtilities.write(text, to: file(name))
        }
        return file(name)
    }

    /// Returns the text of a file in this directory, or an empty string if the file cannot be read.
    package func read(_ name: String) -> String {
        String(decoding: (try? FileUtilities.read(file(name), atMost: .max)) ?? [], as: UTF8.self)
    }

    /// Removes a file or a whole subdirectory, and does nothing if it does not exist.
    package func remove(_ name: String) { try? FileUtilities.removeTree(file(name)) }

    deinit { try? FileUtilities.removeTree(path) }
}
