import Glibc
import Testing

@testable import RaftPOSIX

@Suite("Killing a child when its parent dies")
struct DeathWithParentTests {
    /// Creates a named pipe, and returns its path.
    private static func makeNamedPipe() throws -> String {
        let path = "/tmp/posix-tests-\(getpid())-\(UInt64.random(in: 0 ... .max))"
        let result = unsafe mkfifo(path, 0o600)
        try #require(result == 0)
        return path
    }

    private static func openNamedPipe(_ path: String, _ access: CInt) throws -> FileDescriptor {
        let number = unsafe open(path, access | O_CLOEXEC)
        return FileDescriptor(owning: try #require(number >= 0 ? number : nil))
    }

    @Test("kill -9 of the parent kills a child that was started with diesWithParent")
    func killed() async throws {
        let path = try Self.makeNamedPipe()
        let reader = try Self.openNamedPipe(path, O_RDONLY | O_NONBLOCK)
        defer { _ = unsafe unlink(path) }
        await #expect(processExitsWith: .signal(SIGKILL)) { [path = path as String] in
            let output = try Self.openNamedPipe(path, O_WRONLY)
            let child = try ChildProcess(
                LaunchConfiguration(
                    "sh", ["-c", "echo alive; exec sleep 1000"], standardOutput: output.rawValue,
                    diesWithParent: true))
            try ProcessID.current.send(.kill)
            child.send(.terminate)
        }
        // EOF comes only when no process has the pipe open, so the parent and the child are both
        // dead.
        #expect(["alive\n", ""].contains(try readToEnd(reader)))
    }
}
