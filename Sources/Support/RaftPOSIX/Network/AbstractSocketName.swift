import Glibc

/// Publishes a name to the other processes in the same network namespace, for as long as this value
/// exists.
///
/// The name is published by binding an abstract Unix domain socket to it. Such a socket needs no
/// directory, and leaves nothing behind after a crash. It accepts no connections, so it never wakes
/// this process.
package struct AbstractSocketName: ~Copyable, Sendable {
    private let ownedDescriptor: FileDescriptor

    /// Publishes a name by binding an abstract socket to it.
    ///
    /// - Throws: ``SystemError``, if the name is already in use or is longer than 107 bytes.
    package init(_ name: String) throws(SystemError) {
        let opened = try FileDescriptor("socket") {
            socket(AF_UNIX, CInt(bitPattern: SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        }
        let family = unsafe withUnsafeBytes(of: sa_family_t(AF_UNIX)) { unsafe Array($0) }
        let address = family + [0] + Array(name.utf8)
        let descriptor = opened.rawValue
        try systemCall("bind", name) {
            unsafe address.withUnsafeBytes { bytes in
                unsafe bind(
                    descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                    socklen_t(address.count))
            }
        }
        self.ownedDescriptor = opened
    }

    /// Finds all published names that begin with `prefix`, and returns the part of each that
    /// follows the prefix.
    ///
    /// The result is empty if `/proc/net/unix` cannot be read.
    package static func publishedSuffixes(after prefix: String) -> [String] {
        let table = (try? FileUtilities.read("/proc/net/unix", atMost: .max)) ?? []
        let start = Array("@\(prefix)".utf8)
        return table.split(separator: UInt8(ascii: "\n")).compactMap { line in
            guard let space = line.lastIndex(of: UInt8(ascii: " ")) else { return nil }
            let name = line[(space + 1)...]
            guard name.starts(with: start) else { return nil }
            return String(decoding: name.dropFirst(start.count), as: UTF8.self)
        }
    }
}
