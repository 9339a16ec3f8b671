/// The calls that durable state makes to a file system.
///
/// Tests replace it with one that fails or stops at any call, and that forgets everything that was
/// not flushed.
package protocol FileSystem {
    /// The directories of this file system.
    associatedtype OpenDirectory: Directory

    /// Creates this directory unless it exists; its parent must exist.
    func makeDirectory(_ path: String) throws(SystemError)

    func openDirectory(_ path: String) throws(SystemError) -> OpenDirectory

    /// The status of the file or directory at this path; `nil` if there is none.
    func status(of path: String) throws(SystemError) -> FileStatus?
}

/// What the kernel knows about a file or a directory, without reading it.
package struct FileStatus: Hashable, Sendable {
    /// The numbers of its device and of its inode, which no other file has while it is open.
    package let id: [UInt64]

    /// Its size in bytes.
    package let size: Int

    /// Whether any directory still has an entry for it.
    package let hasName: Bool

    package init(id: [UInt64], size: Int, hasName: Bool) {
        self.id = id
        self.size = size
        self.hasName = hasName
    }
}

/// An open directory, closed when the last reference to it is gone.
package protocol Directory {
    /// The files of this file system.
    associatedtype OpenFile: File

    /// Locks the directory.
    ///
    /// The system releases the lock when the directory is closed, or when this process ends,
    /// however it ends.
    ///
    /// - Returns: False if another holder has it.
    func lock() throws(SystemError) -> Bool

    /// Opens an existing file to read and write; `nil` if there is none.
    func open(_ name: String) throws(SystemError) -> OpenFile?

    /// Creates an empty file, or empties the existing one.
    func create(_ name: String) throws(SystemError) -> OpenFile

    /// Renames a file in one step; a file that has the new name is replaced.
    func rename(_ name: String, to newName: String) throws(SystemError)

    /// Removes a file, if there is one.
    func remove(_ name: String) throws(SystemError)

    func status() throws(SystemError) -> FileStatus

    /// The free bytes of its file system; `nil` if the system does not report them.
    var freeBytes: Int? { get }

    /// Returns when the entries of the directory are on the disk.
    func flush() throws(SystemError)
}

/// An open file, closed when the last reference to it is gone.
package protocol File {
    /// Reads the file from the start, at most this many bytes.
    func read(atMost limit: Int) throws(SystemError) -> [UInt8]

    /// Writes all these bytes at this offset, and extends the file if necessary.
    ///
    /// If this fails, some of the bytes may have been written.
    func write(_ bytes: [UInt8], at offset: Int) throws(SystemError)

    func status() throws(SystemError) -> FileStatus

    /// Truncates the file to this size.
    func truncate(to size: Int) throws(SystemError)

    /// Extends the file by zeros that have their blocks, without writing them; false if it cannot.
    ///
    /// A flush may not save the new size until a write has reached it.
    func reserve(upTo size: Int) -> Bool

    /// Returns when the bytes of the file, and its size, are on the disk.
    ///
    /// After a failure, the state of the disk is unknown, and a second call would not tell it:
    /// Linux may have dropped the bytes that it could not write.
    func flush() throws(SystemError)
}
