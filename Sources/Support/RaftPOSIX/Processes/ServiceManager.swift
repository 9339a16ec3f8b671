import Glibc

/// The service manager that started this process (systemd), if one did.
package enum ServiceManager {
    /// Whether a service manager has started this process and wants status messages.
    package static var isListening: Bool { Environment.inherited["NOTIFY_SOCKET"] != nil }

    /// How long the manager waits for `WATCHDOG=1` before it kills this process; `nil` if it does not.
    package static var watchdogTimeout: Duration? {
        let environment = Environment.inherited
        guard environment["WATCHDOG_PID"].map({ pid_t($0) == getpid() }) ?? true,
            let span = environment["WATCHDOG_USEC"].flatMap({ Int64($0) }), span > 0
        else { return nil }
        return .microseconds(span)
    }

    /// Sends the manager status messages in the format of `sd_notify(3)`: lines such as `READY=1`
    /// or `STATUS=peer 2 leads term 4`.
    ///
    /// It never blocks. Nothing happens if no manager asked for messages.
    ///
    /// - Returns: Whether a manager got the message.
    @discardableResult
    package static func notify(_ state: String) -> Bool {
        guard let name = Environment.inherited["NOTIFY_SOCKET"] else { return false }
        return notify(state, at: name)
    }

    static func notify(_ state: String, at name: String) -> Bool {
        let number = socket(AF_UNIX, kind, 0)
        guard number >= 0 else { return false }
        let owner = FileDescriptor(owning: number)
        let bytes = Array(state.utf8)
        let count = unsafe withAddress(named: name) { address, length in
            uninterrupted {
                let flags = CInt(MSG_NOSIGNAL)
                return unsafe sendto(owner.rawValue, bytes, bytes.count, flags, address, length)
            }
        }
        return count == bytes.count
    }

    /// The first descriptor that a manager has opened for a process.
    ///
    /// A process that merely inherits the variables has another ID than `LISTEN_PID`.
    static func passedSocket(to process: pid_t, in environment: Environment) -> CInt? {
        guard environment["LISTEN_PID"].flatMap(pid_t.init) == process,
            let count = environment["LISTEN_FDS"].flatMap(Int.init), count > 0
        else { return nil }
        return 3
    }

    /// The type of socket at which a manager listens.
    static var kind: CInt {
        CInt(bitPattern: SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
    }

    /// Passes the address with this name to a call; `nil` for a name that no manager can have.
    ///
    /// A name that begins with `@` is outside the file system (the abstract namespace).
    static func withAddress<Result>(
        named name: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
    ) -> Result? {
        let name = Array(name.utf8)
        var address = sockaddr_un()
        let isPath = name.first == UInt8(ascii: "/")
        guard isPath || name.first == UInt8(ascii: "@"),
            name.count < MemoryLayout.size(ofValue: address.sun_path)
        else { return nil }
        address.sun_family = sa_family_t(AF_UNIX)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { path in
            unsafe path.copyBytes(from: name)
            if !isPath { unsafe path[0] = 0 }
        }
        // The length includes the null of a path; a name outside the file system has no null.
        let length = MemoryLayout<sa_family_t>.size + name.count + (isPath ? 1 : 0)
        return unsafe lend(address) { pointer, _ in unsafe body(pointer, socklen_t(length)) }
    }
}
