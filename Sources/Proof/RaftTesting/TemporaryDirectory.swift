internal import FoundationEssentials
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
        let memory = URL(filePath: "/dev/shm")
        let parent =
            isInMemory && FileManager.default.isWritableFile(atPath: memory.path)
            ? memory : FileManager.default.temporaryDirectory
        path = parent.appending(path: name).path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    /// Returns the path of the file with the given name in this directory.
    package func file(_ name: String) -> String { "\(path)/\(name)" }

    /// Creates or replaces a file in this directory, and returns its path.
    ///
    /// If `isSecret` is `true`, only the owner of the file may read it.
    @discardableResult
    package func write(_ text: String, to name: String, isSecret: Bool = false) throws -> String {
        try Data(text.utf8).write(to: URL(filePath: file(name)))
        if isSecret {
            try FileManager.default.setAttributes(
                [.posixPermissions: 0o600], ofItemAtPath: file(name))
        }
        return file(name)
    }

    /// Returns the text of a file in this directory, or an empty string if the file cannot be read.
    package func read(_ name: String) -> String {
        let data = try? Data(contentsOf: URL(filePath: file(name)))
        return String(decoding: data ?? Data(), as: UTF8.self)
    }

    /// Removes a file or a whole subdirectory, and does nothing if it does not exist.
    package func remove(_ name: String) {
        try? FileManager.default.removeItem(atPath: file(name))
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }
}

/// Returns the path of a program that is in the same directory as the running executable.
///
/// Swift Package Manager puts all programs of a build, including the tests, into one directory.
package func pathOfBuiltProgram(_ name: String) -> String {
    let executable = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    return URL(filePath: executable ?? CommandLine.arguments[0]).deletingLastPathComponent()
        .appending(path: name).path
}
