import CRaftSystem
import Glibc

/// The real file system of this machine, as opposed to the simulated one that tests use.
package struct LocalFileSystem: FileSystem {
    package init() {}

    /// Creates a directory that only the current user can access, unless it already exists.
    package func makeDirectory(_ path: String) throws(SystemError) {
        do {
            try systemCall("mkdir", path) { unsafe mkdir(path.systemString, S_IRWXU) }
        } catch let error where error.number == .exists {
            return
        }
    }

    package func openDirectory(_ path: String) throws(SystemError) -> LocalDirectory {
        let descriptor = try FileDescriptor("open", path) {
            unsafe Glibc.open(path.systemString, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        }
        return LocalDirectory(descriptor, path: path)
    }

    package func status(of path: String) throws(SystemError) -> FileStatus? {
        var status = csystem_file()
        do {
            try systemCall("stat", path) {
                unsafe csystem_file_status(-1, path.systemString, &status)
            }
        } catch let error where error.number == .notFound {
            return nil
        }
        return FileStatus(status)
    }
}

/// An open directory on the real file system of this machine.
///
/// Files are opened relative to the directory's descriptor, so they are found even after the
/// directory has been moved.
package final class LocalDirectory: Directory {
    private let descriptor: FileDescriptor
    private let path: String

    init(_ descriptor: consuming FileDescriptor, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    /// The file descriptor on which ``lock()`` takes the lock.
    package var lockDescriptor: CInt { descriptor.rawValue }

    /// Tries to lock the directory with `flock`, which needs no lock file that a crash could leave
    /// behind.
    package func lock() throws(SystemError) -> Bool {
        do {
            try systemCall("flock", path) { flock(descriptor.rawValue, LOCK_EX | LOCK_NB) }
            return true
        } catch let error where error.number == .wouldBlock {
            return false
        }
    }

    package func open(_ name: String) throws(SystemError) -> LocalFile? {
        do {
            return try open(name, O_RDWR)
        } catch let error where error.number == .notFound {
            return nil
        }
    }

    /// Creates an empty file that only the current user can read and write.
    package func create(_ name: String) throws(SystemError) -> LocalFile {
        try open(name, O_RDWR | O_CREAT | O_TRUNC)
    }

    package func rename(_ name: String, to newName: String) throws(SystemError) {
        try systemCall("rename", fullPath(of: newName)) {
            unsafe renameat(descriptor.rawValue, name, descriptor.rawValue, newName)
        }
    }

    package func remove(_ name: String) throws(SystemError) {
        do {
            try systemCall("unlink", fullPath(of: name)) {
                unsafe unlinkat(descriptor.rawValue, name, 0)
            }
        } catch let error where error.number == .notFound {
            return
        }
    }

    package func status() throws(SystemError) -> FileStatus {
        try FileStatus(of: descriptor.rawValue, at: path)
    }

    /// The free space in bytes that is available to unprivileged users.
    ///
    /// The value is `nil` if it is unknown, as on a file system without a size limit, which reports
    /// zero blocks.
    package var freeBytes: Int? {
        var status = statvfs()
        guard unsafe fstatvfs(descriptor.rawValue, &status) == 0, status.f_blocks > 0 else {
            return nil
        }
        let (bytes, overflow) = status.f_bavail.multipliedReportingOverflow(by: status.f_frsize)
        return overflow ? nil : Int(exactly: bytes)
    }

    package func flush() throws(SystemError) {
        try systemCall("fsync", path) { fsync(descriptor.rawValue) }
    }

    private func open(_ name: String, _ flags: CInt) throws(SystemError) -> LocalFile {
        let opened = try FileDescriptor("open", fullPath(of: name)) {
            unsafe openat(descriptor.rawValue, name, flags | O_CLOEXEC, S_IRUSR | S_IWUSR)
        }
        return LocalFile(opened, path: fullPath(of: name))
    }

    private func fullPath(of name: String) -> String { "\(path)/\(name)" }
}
