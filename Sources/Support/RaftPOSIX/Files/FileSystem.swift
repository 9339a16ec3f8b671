/// The file system operations that a peer needs in order to store its durable state.
///
/// ``LocalFileSystem`` is the real implementation. Tests substitute a simulated file system that
/// can fail or crash at any call. A simulated crash loses everything that was not flushed.
package protocol FileSystem {
    /// The type that represents an open directory of this file system.
    associatedtype OpenDirectory: Directory

    /// Creates a directory unless it already exists.
    ///
    /// The parent directory must exist.
    func makeDirectory(_ path: String) throws(SystemError)

    func openDirectory(_ path: String) throws(SystemError) -> OpenDirectory

    /// Returns the status of the file or directory at this path, or `nil` if it does not exist.
    func status(of path: String) throws(SystemError) -> FileStatus?
}

/// The identity and the size of a file or directory, as reported by `stat`.
package struct FileStatus: Hashable, Sendable {
    /// The device number and the inode number, which identify the file uniquely for as long as it
    /// is open.
    package let id: [UInt64]

    /// The size of the file in bytes.
    package let size: Int

    /// Whether any directory still has an entry for the file.
    ///
    /// The value is false for a file that has been deleted but is still open.
    package let isLinked: Bool

    package init(id: [UInt64], size: Int, isLinked: Bool) {
        self.id = id
        self.size = size
        self.isLinked = isLinked
    }
}

/// An open directory, which is closed when the last reference to it is released.
package protocol Directory {
    /// The type that represents an open file in this directory.
    associatedtype OpenFile: File

    /// Tries to take an exclusive lock on the directory, without waiting.
    ///
    /// The system releases the lock when the directory is closed or the process ends, even if the
    /// process crashes.
    ///
    /// - Returns: Whether the lock was taken. The result is false if somebody else holds it.
    func lock() throws(SystemError) -> Bool

    /// Opens an existing file for reading and writing, and returns `nil` if the file does not
    /// exist.
    func open(_ name: String) throws(SystemError) -> OpenFile?

    /// Creates an empty file, or truncates the file if it already exists.
    func create(_ name: String) throws(SystemError) -> OpenFile

    /// Renames a file atomically, replacing any file that already has the new name.
    func rename(_ name: String, to newName: String) throws(SystemError)

    /// Removes a file if it exists.
    func remove(_ name: String) throws(SystemError)

    func status() throws(SystemError) -> FileStatus

    /// The free space in bytes on the file system that contains this directory.
    ///
    /// The value is `nil` if the system does not report it.
    var freeBytes: Int? { get }

    /// Waits until the directory's entries are on the disk, so that created, renamed and removed
    /// files survive a power failure.
    func flush() throws(SystemError)
}

/// An open file, which is closed when the last reference to it is released.
package protocol File {
    /// Reads up to `limit` bytes from the beginning of the file.
    func read(atMost limit: Int) throws(SystemError) -> [UInt8]

    /// Writes all these bytes at this offset, and extends the file if necessary.
    ///
    /// If this fails, some of the bytes may have been written.
    func write(_ bytes: [UInt8], at offset: Int) throws(SystemError)

    func status() throws(SystemError) -> FileStatus

    /// Truncates the file to this size.
    func truncate(to size: Int) throws(SystemError)

    /// Preallocates disk blocks to extend the file to `size` bytes.
    ///
    /// The new blocks are not written, but they read as zeros. To be sure that a flush saves the
    /// new size, first write to the new end of the file.
    ///
    /// - Returns: Whether the blocks were allocated.
    func reserve(upTo size: Int) -> Bool

    /// Waits until the contents and the size of the file are on the disk.
    ///
    /// After a failure, the state of the disk is unknown. Calling this method again does not help,
    /// because Linux may have dropped the bytes that it could not write, and then report success.
    func flush() throws(SystemError)
}
