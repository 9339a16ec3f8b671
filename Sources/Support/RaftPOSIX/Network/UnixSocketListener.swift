import CRaftSystem
import Glibc

/// A nonblocking Unix domain socket that accepts connections at a path.
///
/// The path is removed when this value is destroyed, and child processes do not inherit the socket.
/// Every user who can reach the path may connect. Use ``UnixSocketClient`` to find out which user
/// has connected.
package struct UnixSocketListener: ~Copyable, Sendable {
    private var ownedDescriptor: FileDescriptor

    package let path: String

    /// The maximum length in bytes of the path of a Unix domain socket.
    package static let maximumPathLength = 107

    /// The descriptor to poll, which is readable when a client is waiting to be accepted.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Listens at this path, and first removes any file that is already there.
    ///
    /// - Throws: ``SystemError``, if the path is too long or the directory is not writable.
    package init(at path: String) throws(SystemError) {
        ownedDescriptor = try Self.listen(at: path)
        self.path = path
    }

    /// Replaces the socket with a new one at the same path, which changes ``descriptor``.
    package mutating func recreateSocket() throws(SystemError) {
        ownedDescriptor = try Self.listen(at: path)
    }

    private static func listen(at path: String) throws(SystemError) -> FileDescriptor {
        _ = unsafe unlink(path.systemString)
        return try FileDescriptor("listen", path) { unsafe csystem_listen_at(path.systemString) }
    }

    deinit { _ = unsafe unlink(path.systemString) }

    /// Accepts the next connection, and returns `nil` if no client is waiting or the client has
    /// already disconnected.
    ///
    /// - Throws: ``SystemError``. Its number is ``ErrorNumber/tooManyOpenFiles`` if this process
    ///   has no descriptor left for the connection, in which case the client keeps waiting.
    package borrowing func accept() throws(SystemError) -> FileDescriptor? {
        let number = retryingOnInterrupt { csystem_accept(ownedDescriptor.rawValue) }
        if number >= 0 { return FileDescriptor(owning: number) }
        let error = ErrorNumber.last
        if error == .wouldBlock || error.rawValue == ECONNABORTED { return nil }
        throw SystemError(call: "accept", subject: path, number: error)
    }
}

extension FileDescriptor {
    /// Connects to the Unix domain socket at this path.
    ///
    /// - Throws: ``SystemError``, if no process listens there.
    package init(connectedTo path: String) throws(SystemError) {
        try self.init("connect", path) { unsafe csystem_connect_at(path.systemString) }
    }

    /// Half-closes a connection: this end stops sending, but can still receive.
    package borrowing func shutDownWriting() { shutdown(rawValue, CInt(SHUT_WR)) }
}

/// The process and the user at the other end of a Unix domain socket, as reported by the kernel.
package struct UnixSocketClient: Hashable, Sendable {
    /// The process that opened the connection.
    ///
    /// The value is `nil` if that process is not visible to the current process.
    package let process: ProcessID?

    /// The effective user id that the client had when it connected.
    package let user: UInt32

    /// Identifies the client of a connection, and fails if the connection does not come from this
    /// machine.
    package init?(of connection: borrowing FileDescriptor) {
        var found = csystem_client()
        guard unsafe csystem_client_credentials(connection.rawValue, &found) == 0 else {
            return nil
        }
        process = ProcessID(rawValue: found.process)
        user = found.user
    }

    /// Whether the client runs as root or as the same user as the current process.
    package var isPrivileged: Bool { user == 0 || user == geteuid() }

    /// Whether the current process can see the client in `/proc`.
    ///
    /// The mount option `hidepid` hides the processes of other users.
    package var isVisible: Bool { process?.state != nil }

    /// Whether the current process has permission to kill the client.
    package var isKillable: Bool { (try? process?.send(signalNumber: 0)) != nil }

    /// Returns whether the client is a descendant of the given process.
    ///
    /// The client may have exited, and another process may have reused its process ID. As a
    /// precaution, the result is true only if the process still has the client's user ID.
    package func descends(from ancestor: ProcessID) -> Bool {
        guard let process, process.descends(from: ancestor) else { return false }
        return process.users.contains(user)
    }
}

extension ProcessID {
    /// The real, effective, saved and file system user ids of the process.
    fileprivate var users: [UInt32] {
        let status = (try? FileUtilities.text(of: "/proc/\(self)/status")) ?? ""
        let line = status.split(separator: "\n").first { $0.hasPrefix("Uid:") }
        return line?.dropFirst("Uid:".count).split(separator: "\t").compactMap { UInt32($0) } ?? []
    }
}
