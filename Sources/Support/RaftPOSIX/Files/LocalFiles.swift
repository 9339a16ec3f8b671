import Glibc

/// The file system of this host.
package struct LocalFiles: FileSystem {
    package init() {}

    /// Creates this directory, which only this user may enter.
    package func makeDirectory(_ path: String) throws(SystemError) {
        do {
            try retrying("mkdir", path) { unsafe mkdir(path.systemString, S_IRWXU) }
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
}

/// An open directory of this host; its files are opened relative to it, even after it is moved.
package final class LocalDirectory: Directory {
    private let descriptor: FileDescriptor
    private let path: String

    init(_ descriptor: consuming FileDescriptor, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    /// The descriptor that ``lock()`` locks.
    package var lockDescriptor: CInt { descriptor.rawValue }

    /// Takes the lock with `flock`, which needs no file that a crash could leave behind.
    package func lock() throws(SystemError) -> Bool {
        do {
            try retrying("flock", path) { flock(descriptor.rawValue, LOCK_EX | LOCK_NB) }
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

    /// Creates an empty file, which only this user may read.
    package func create(_ name: String) throws(SystemError) -> LocalFile {
        try open(name, O_RDWR | O_CREAT | O_TRUNC)
    }

    package func rename(_ name: String, to newName: String) throws(SystemError) {
        try retrying("rename", file(newName)) {
            unsafe renameat(descriptor.rawValue, name, descriptor.rawValue, newName)
        }
    }

    package func flush() throws(SystemError) {
        try retrying("fsync", path) { fsync(descriptor.rawValue) }
    }

    private func open(_ name: String, _ flags: CInt) throws(SystemError) -> LocalFile {
        let opened = try FileDescriptor("open", file(name)) {
            unsafe openat(descriptor.rawValue, name, flags | O_CLOEXEC, S_IRUSR | S_IWUSR)
        }
        return LocalFile(opened, path: file(name))
    }

    private func file(_ name: String) -> String { "\(path)/\(name)" }
}
