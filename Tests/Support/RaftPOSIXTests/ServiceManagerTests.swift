import Glibc
import Testing

@testable import RaftPOSIX

@Suite("The service manager")
struct ServiceManagerTests {
    /// Opens a socket that plays the service manager's notification socket.
    private static func listen(at name: String) throws -> FileDescriptor {
        let owner = FileDescriptor(owning: socket(AF_UNIX, ServiceManager.socketType, 0))
        let result: CInt? = unsafe ServiceManager.withNotifySocketAddress(named: name) {
            address, length in
            unsafe bind(owner.rawValue, address, length)
        }
        try #require(result == 0)
        return owner
    }

    private static let unique = "posix-tests-\(getpid())-\(UInt64.random(in: 0 ... .max))"

    @Test(
        "the service manager can be notified through a socket path or an abstract socket name",
        arguments: ["/tmp/\(unique)", "@\(unique)"])
    func heard(name: String) throws {
        let manager = try Self.listen(at: name)
        defer { _ = unsafe unlink(name) }
        let state = "READY=1\nSTATUS=peer 2 leads term 4"
        #expect(ServiceManager.notify(state, at: name))
        #expect(try manager.read(maximumBytes: 999) == .bytes(Array(state.utf8)))
        #expect(try manager.read(maximumBytes: 999) == .wouldBlock)
    }

    @Test(
        "a socket passed by the service manager is used only by the process that LISTEN_PID names",
        arguments: [
            (["LISTEN_PID": "7", "LISTEN_FDS": "1"], true),
            (["LISTEN_PID": "7", "LISTEN_FDS": "2"], true),
            (["LISTEN_PID": "8", "LISTEN_FDS": "1"], false),
            (["LISTEN_PID": "7", "LISTEN_FDS": "0"], false),
            (["LISTEN_PID": "x", "LISTEN_FDS": "1"], false),
            (["LISTEN_FDS": "1"], false), (["LISTEN_PID": "7"], false), ([:], false),
        ])
    func passedSocket(variables: [String: String], isThere: Bool) {
        let number = ServiceManager.activationSocket(for: 7, in: Environment(variables))
        #expect(number == (isThere ? 3 : nil))
    }

    @Test(
        "sending a notification fails if no service manager is listening",
        arguments: ["", "relative", "@\(unique)-nobody", "/tmp/\(unique)-nobody"])
    func nobody(name: String) {
        #expect(!ServiceManager.notify("READY=1", at: name))
    }

    @Test("sending a notification fails if the socket name is too long")
    func tooLong() {
        #expect(!ServiceManager.notify("READY=1", at: "@" + String(repeating: "x", count: 107)))
    }

    @Test("notifications go to the socket in NOTIFY_SOCKET, and fail if that variable is not set")
    func variable() async {
        await #expect(processExitsWith: .exitCode(9)) {
            _ = unsafe unsetenv("NOTIFY_SOCKET")
            guard !ServiceManager.notify("READY=1") else { exit(1) }
            let name = "@posix-tests-\(getpid())"
            let manager = try Self.listen(at: name)
            _ = unsafe setenv("NOTIFY_SOCKET", name, 1)
            guard ServiceManager.notify("READY=1") else { exit(2) }
            let heard = try manager.read(maximumBytes: 99)
            exit(heard == .bytes(Array("READY=1".utf8)) ? 9 : 3)
        }
    }
}
