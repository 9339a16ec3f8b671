import CRaftSystem
import Glibc

/// A nonblocking socket at a path, for clients on this machine; programs do not inherit it.
///
/// The path is removed with its owner. Every user who can reach the path may connect:
/// ``LocalClient`` tells which user it is.
package struct LocalListener: ~Copyable, Sendable {
    private var owner: FileDescriptor

    package let path: String

    /// The most bytes in the path of a socket.
    package static let longestPath = 107

    /// The descriptor to wait on: readable when a client has connected.
    package var descriptor: CInt { owner.rawValue }

    /// Listens at this path; an existing file is removed.
    ///
    /// - Throws: ``SystemError``, if the path is too long or the directory cannot be written to.
    package init(at path: String) throws(SystemError) {
        owner = try Self.listen(at: path)
        self.path = path
    }

    /// Listens at the path again, with another ``descriptor``.
    package mutating func listenAgain() throws(SystemError) { owner = try Self.listen(at: path) }

    private static func listen(at path: String) throws(SystemError) -> FileDescriptor {
        _ = unsafe unlink(path.systemString)
        return try FileDescriptor("listen", path) { unsafe csystem_listen_at(path.systemString) }
    }

    deinit { _ = unsafe unlink(path.systemString) }

    /// Accepts the next connection; `nil` if no client is waiting, or if it has left again.
    ///
    /// - Throws: ``SystemError``; its number is ``ErrorNumber/tooManyOpenFiles`` if this process
    ///   has no room for another connection. The client then goes on waiting.
    package borrowing func accept() throws(SystemError) -> FileDescriptor? {
        let number = uninterrupted { csystem_accept(owner.rawValue) }
        if number >= 0 { return FileDescriptor(owning: number) }
        let error = ErrorNumber.last
        if error == .wouldBlock || error.rawValue == ECONNABORTED { return nil }
        throw SystemError(call: "accept", subject: path, number: error)
    }
}

extension FileDescriptor {
    /// Connects to the socket at this path.
    ///
    /// - Throws: ``SystemError``, if no process listens there.
    package init(connectedTo path: String) throws(SystemError) {
        try self.init("connect", path) { unsafe csystem_connect_at(path.systemString) }
    }

    /// Closes the writing side of a connection; the other end can still send.
    package borrowing func endWriting() { shutdown(rawValue, CInt(SHUT_WR)) }
}

/// The process at the other end of a connection within this machine.
package struct LocalClient: Hashable, Sendable {
    /// The process that has connected; `nil` if this process cannot see it.
    package let process: ProcessID?

    /// The user of the process when it connected.
    package let user: UInt32

    /// The client of a connection; `nil` if the connection is not within this machine.
    package init?(of connection: borrowing FileDescriptor) {
        var found = csystem_client()
        guard unsafe csystem_look_at_client(connection.rawValue, &found) == 0 else { return nil }
        process = ProcessID(rawValue: found.process)
        user = found.user
    }

    /// Whether the client's user is root, or the user of this process.
    package var isPrivileged: Bool { user == 0 || user == geteuid() }

    /// Whether this process has the right to kill the client.
    package var isKillable: Bool { (try? process?.send(number: 0)) != nil }

    /// Whether the client is a descendant of a process.
    ///
    /// After the client has ended, another process may get its ID. That process counts only if it
    /// has the same user.
    package func descends(from ancestor: ProcessID) -> Bool {
        guard let process, process.descends(from: ancestor) else { return false }
        return process.users.contains(user)
    }
}

extension ProcessID {
    /// The users whose rights the process has: real, effective, saved and that of the file system.
    fileprivate var users: [UInt32] {
        let status = (try? WholeFile.text(of: "/proc/\(self)/status")) ?? ""
        let line = status.split(separator: "\n").first { $0.hasPrefix("Uid:") }
        return line?.dropFirst("Uid:".count).split(separator: "\t").compactMap { UInt32($0) } ?? []
    }
}
