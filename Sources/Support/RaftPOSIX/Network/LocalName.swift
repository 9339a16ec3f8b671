import Glibc

/// A name that all processes in this machine's network can see, for as long as its owner lives.
///
/// It is the address of an abstract socket that accepts no connections. So it needs no directory,
/// costs no wake-up, and leaves nothing behind after a crash.
package struct LocalName: ~Copyable, Sendable {
    private let owner: FileDescriptor

    /// - Throws: ``SystemError``, if the name is taken, or has more than 107 bytes.
    package init(_ name: String) throws(SystemError) {
        let owner = try FileDescriptor("socket") {
            socket(AF_UNIX, CInt(bitPattern: SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        }
        let family = unsafe withUnsafeBytes(of: sa_family_t(AF_UNIX)) { unsafe Array($0) }
        let address = family + [0] + Array(name.utf8)
        let descriptor = owner.rawValue
        try retrying("bind", name) {
            unsafe address.withUnsafeBytes { bytes in
                unsafe bind(
                    descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                    socklen_t(address.count))
            }
        }
        self.owner = owner
    }

    /// The rest of each name that begins with this prefix; empty if the system does not tell.
    package static func endings(after prefix: String) -> [String] {
        let table = (try? WholeFile.read("/proc/net/unix", atMost: .max)) ?? []
        let start = Array("@\(prefix)".utf8)
        return table.split(separator: UInt8(ascii: "\n")).compactMap { line in
            guard let space = line.lastIndex(of: UInt8(ascii: " ")) else { return nil }
            let name = line[(space + 1)...]
            guard name.starts(with: start) else { return nil }
            return String(decoding: name.dropFirst(start.count), as: UTF8.self)
        }
    }
}
