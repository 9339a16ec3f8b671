internal import RaftPOSIX

/// A temporary file that is in no directory, so that it disappears even if `raftctl` is killed.
final class UnnamedFile {
    private let descriptor: FileDescriptor

    /// The path at which another process of the same user can open the file.
    var path: String { "/proc/\(ProcessID.current)/fd/\(descriptor.rawValue)" }

    /// Creates the file in `directory`, and removes its name before writing `text`.
    init(_ text: String, in directory: String) throws {
        let name = "\(directory)/unnamed-\(ProcessID.current)"
        try FileUtilities.installFile([], at: name, permissions: 0o600)
        descriptor = try FileDescriptor(reading: name)
        try FileUtilities.remove(name)
        try FileUtilities.replace(path, with: text.systemBytes)
    }
}
