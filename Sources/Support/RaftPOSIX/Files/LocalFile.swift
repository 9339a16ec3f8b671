import CRaftSystem
import Glibc

/// An open file of this host.
package final class LocalFile: File {
    private let descriptor: FileDescriptor
    private let path: String

    /// The most bytes in one write.
    ///
    /// Linux caches a write in one unit (a folio). With units of megabytes, every later flush of a
    /// few bytes has to examine all of one. With units of a page, large records cost twice the time.
    private static let unitBytes = 1 << 16

    init(_ descriptor: consuming FileDescriptor, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    package func read(atMost limit: Int) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < limit {
            let room = min(limit - bytes.count, 1 << 16)
            var part = [UInt8](repeating: 0, count: room)
            let count = try retrying("pread", path) {
                unsafe pread(descriptor.rawValue, &part, room, bytes.count)
            }
            guard count > 0 else { break }
            bytes += part[..<count]
        }
        return bytes
    }

    package func write(_ bytes: [UInt8], at offset: Int) throws(SystemError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let place = offset + bytes.count - rest.count
            let part = rest.prefix(Self.unitBytes - place % Self.unitBytes)
            let written = try writePart(part, at: place)
            // Linux never writes 0 bytes of several; on a file system that did, this loop would not
            // end.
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
        try retrying("ftruncate", path) { ftruncate(descriptor.rawValue, size) }
    }

    /// Returns when the bytes of the file, and its size, are on the disk.
    ///
    /// `fdatasync` also flushes a change of the size, but not the times of the file.
    package func flush() throws(SystemError) {
        try retrying("fdatasync", path) { fdatasync(descriptor.rawValue) }
    }

    private func writePart(_ part: ArraySlice<UInt8>, at offset: Int) throws(SystemError) -> Int {
        try retrying("pwrite", path) {
            unsafe part.withUnsafeBytes { buffer in
                unsafe pwrite(descriptor.rawValue, buffer.baseAddress, buffer.count, offset)
            }
        }
    }
}

extension FileStatus {
    init(_ file: csystem_file) {
        self.init(id: [file.device, file.inode], size: Int(file.size), hasName: file.links > 0)
    }

    init(of descriptor: CInt, at path: String) throws(SystemError) {
        var file = csystem_file()
        try retrying("fstat", path) { unsafe csystem_look_at_file(descriptor, nil, &file) }
        self.init(file)
    }
}
