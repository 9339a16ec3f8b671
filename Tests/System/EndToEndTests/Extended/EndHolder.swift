import RaftPOSIX
import Raft
import RaftTesting
import Testing

/// Delays the end of a process: it is killed but not gone, as if it waited for a busy disk.
///
/// A tracer stops the process at its exit (`PTRACE_SEIZE` with `PTRACE_O_TRACEEXIT`). The process
/// ends only when the tracer does. It needs `python3`, and root, because it traces a stranger.
final class EndHolder {
    private var tracer: ChildProcess?

    private static let script = """
        import ctypes, sys, time
        number = ctypes.c_long(int(sys.argv[1]))
        ctypes.CDLL(None).ptrace(0x4206, number, ctypes.c_void_p(), ctypes.c_void_p(0x40))
        time.sleep(1000)
        """

    /// Returns when the tracer is attached.
    init(_ process: ProcessID) throws {
        tracer = try ChildProcess(
            LaunchConfiguration("python3", ["-c", Self.script, "\(process)"], diesWithParent: true))
        let limit = Instant.now + .seconds(5)
        while try Self.tracer(of: process) == "0" {
            try #require(Instant.now < limit, "process \(process) cannot be traced")
            Poll.sleep(for: .milliseconds(1))
        }
    }

    private static func tracer(of process: ProcessID) throws -> Substring? {
        let status = try FileUtilities.read("/proc/\(process)/status", atMost: 8_192)
        let lines = String(decoding: status, as: UTF8.self).split(separator: "\n")
        return lines.first { $0.hasPrefix("TracerPid:") }?.split(separator: "\t").last
    }

    /// Lets the process end.
    func letGo() { tracer = nil }
}
