import Glibc
import RaftPOSIX
import RaftTesting

/// A small tmpfs that a test can fill up, and that is unmounted when this object is released.
final class SmallDisk: Sendable {
    let path: String

    /// Mounts an empty file system of this size.
    ///
    /// The default depends on the page size, because even the smallest file takes a whole page.
    init(kibibytes: Int = 64 * sysconf(CInt(_SC_PAGESIZE)) / 1_024) throws {
        let name = UInt64.random(in: 0..<1 << 48)
        path = "/tmp/raft-disk-\(name)"
        try Self.run("mkdir", path)
        try Self.run("mount", "-t", "tmpfs", "-o", "size=\(kibibytes)k", "none", path)
    }

    /// Writes until nothing more fits.
    func fill() throws {
        _ = try CompletedProgram("dd", ["if=/dev/zero", "of=\(path)/filler", "bs=4k"])
    }

    func makeRoom() throws { try Self.run("rm", "\(path)/filler") }

    private static func run(_ program: String, _ arguments: String...) throws {
        let run = try CompletedProgram(program, arguments)
        guard run.exit == .status(0) else { throw TimeoutError("\(program): \(run.error)") }
    }

    deinit {
        _ = try? Self.run("umount", "--lazy", path)
        _ = try? Self.run("rmdir", path)
    }
}
