import RaftPOSIX
import Raft
import RaftTesting
import Testing

/// Keeps a killed process from disappearing, as if it were waiting for a busy disk.
///
/// A tracer stops the process at its exit (`PTRACE_SEIZE` with `PTRACE_O_TRACEEXIT`), and the
/// process ends only when the tracer does. This needs `python3`. It also needs the right to trace
/// a process that is not a child of the tracer.
final class EndHolder {
    private var tracer: ChildProcess?

    private static let script = """
        import ctypes, sys, time
        number = ctypes.c_long(int(sys.argv[1]))
        ctypes.CDLL(None).ptrace(0x4206, number, ctypes.c_void_p(), ctypes.c_void_p(0x40))
        time.sleep(1000)
        """

    /// Starts the tracer, and returns once it is attached to the process.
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
    func release() { tracer = nil }
}
