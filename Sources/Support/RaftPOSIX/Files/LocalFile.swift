import CRaftSystem
import Glibc

/// An open file on the real file system of this machine.
package final class LocalFile: File {
    private let descriptor: FileDescriptor
    private let path: String

    /// The maximum number of bytes that are passed to a single `pwrite` call.
    ///
    /// Linux caches each write in one block of memory, called a folio, so this limit sets the size
    /// of the folios. The value is a compromise. With folios of several megabytes, even flushing a
    /// few bytes has to examine a whole folio. With folios of one page, writing large records takes
    /// twice as long.
    private static let maximumWriteSize = 1 << 16

    init(_ descriptor: consuming FileDescriptor, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    package func read(atMost limit: Int) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < limit {
            let chunkSize = min(limit - bytes.count, 1 << 16)
            var part = [UInt8](repeating: 0, count: chunkSize)
            let count = try systemCall("pread", path) {
                unsafe pread(descriptor.rawValue, &part, chunkSize, bytes.count)
            }
            guard count > 0 else { break }
            bytes += part[..<count]
        }
        return bytes
    }

    package func write(_ bytes: [UInt8], at offset: Int) throws(SystemError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let position = offset + bytes.count - rest.count
            let part = rest.prefix(Self.maximumWriteSize - position % Self.maximumWriteSize)
            let written = try writeOnce(part, at: position)
            // Linux never reports that it wrote 0 bytes of a nonempty buffer. If a file system did,
            // this loop would never end.
            guard written > 0 else {
                throw SystemError(call: "pwrite", subject: path, number: .inputOutput)
            }
            rest = rest.dropFirst(written)
        }
    }

    package func status() throws(SystemError) -> FileStatus {
        try FileStatus(of: descriptor.rawValue, at: path)
    }

    package func reserve(upTo size: Int) -> Bool { csystem_reserve(descriptor.rawValue, size) }

    package func truncate(to size: Int) throws(SystemError) {
        try systemCall("ftruncate", path) { ftruncate(descriptor.rawValue, size) }
    }

    /// Waits until the contents and the size of the file are on the disk.
    ///
    /// This method uses `fdatasync`, which saves a changed size but not the file's timestamps.
    package func flush() throws(SystemError) {
        try systemCall("fdatasync", path) { fdatasync(descriptor.rawValue) }
    }

    private func writeOnce(_ part: ArraySlice<UInt8>, at offset: Int) throws(SystemError) -> Int {
        try systemCall("pwrite", path) {
            unsafe part.withUnsafeBytes { buffer in
                unsafe pwrite(descriptor.rawValue, buffer.baseAddress, buffer.count, offset)
            }
        }
    }
}

extension FileStatus {
    init(_ file: csystem_file) {
        self.init(id: [file.device, file.inode], size: Int(file.size), isLinked: file.links > 0)
    }

    init(of descriptor: CInt, at path: String) throws(SystemError) {
        var file = csystem_file()
        try systemCall("fstat", path) { unsafe csystem_file_status(descriptor, nil, &file) }
        self.init(file)
    }
}
