internal import FoundationEssentials
internal import RaftPOSIX

/// A temporary directory for one run, removed with its content when it is released.
package final class TemporaryDirectory {
    package let path: String

    /// Creates an empty directory.
    ///
    /// - Parameter isInMemory: Whether to prefer a memory file system to the usual temporary
    ///   directory. On a busy disk, a flush or even a process exit can take longer than a lease.
    /// - Throws: the error of the system.
    package init(isInMemory: Bool = true) throws {
        let name = "raft-\(ProcessID.current)-\(UInt64.random(in: 0 ..< 1 << 32))"
        let memory = URL(filePath: "/dev/shm")
        let parent =
            isInMemory && FileManager.default.isWritableFile(atPath: memory.path)
            ? memory : FileManager.default.temporaryDirectory
        path = parent.appending(path: name).path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    package func file(_ name: String) -> String { "\(path)/\(name)" }

    /// Writes or replaces a file, and returns its path; only its owner may read a secret one.
    @discardableResult
    package func write(_ text: String, to name: String, isSecret: Bool = false) throws -> String {
        try Data(text.utf8).write(to: URL(filePath: file(name)))
        if isSecret {
            try FileManager.default.setAttributes(
                [.posixPermissions: 0o600], ofItemAtPath: file(name))
        }
        return file(name)
    }

    /// The content of a file; empty if there is none.
    package func read(_ name: String) -> String {
        let data = try? Data(contentsOf: URL(filePath: file(name)))
        return String(decoding: data ?? Data(), as: UTF8.self)
    }

    /// Removes a file, or a directory with its content; does nothing if there is none.
    package func remove(_ name: String) {
        try? FileManager.default.removeItem(atPath: file(name))
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }
}

/// The path of a program in the same directory as this one.
///
/// The package manager puts all programs of a build, and its tests, into one directory.
package func siblingProgram(_ name: String) -> String {
    let own = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    return URL(filePath: own ?? CommandLine.arguments[0]).deletingLastPathComponent()
        .appending(path: name).path
}
