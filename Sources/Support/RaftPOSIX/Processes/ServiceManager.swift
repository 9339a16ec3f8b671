import Glibc

/// Communicates with the service manager (systemd) that started this process, if there is one.
package enum ServiceManager {
    /// Whether a service manager has started this process and wants status messages.
    package static var isListening: Bool { Environment.inherited["NOTIFY_SOCKET"] != nil }

    /// How long systemd waits for a `WATCHDOG=1` message before it kills this process.
    ///
    /// The value is `nil` if the watchdog is not enabled for this process.
    package static var watchdogTimeout: Duration? {
        let environment = Environment.inherited
        let isForThisProcess = environment["WATCHDOG_PID"].map { pid_t($0) == getpid() } ?? true
        guard isForThisProcess,
            let microseconds = environment["WATCHDOG_USEC"].flatMap({ Int64($0) }), microseconds > 0
        else { return nil }
        return .microseconds(microseconds)
    }

    /// Sends systemd a status message in the format of `sd_notify(3)`, with lines such as `READY=1`
    /// or `STATUS=peer 2 leads term 4`.
    ///
    /// This method never blocks, and does nothing if no service manager has asked for messages.
    ///
    /// - Returns: Whether the message was sent to a service manager.
    @discardableResult
    package static func notify(_ state: String) -> Bool {
        guard let name = Environment.inherited["NOTIFY_SOCKET"] else { return false }
        return notify(state, at: name)
    }

    static func notify(_ state: String, at name: String) -> Bool {
        let number = socket(AF_UNIX, socketType, 0)
        guard number >= 0 else { return false }
        let opened = FileDescriptor(owning: number)
        let bytes = Array(state.utf8)
        let count = unsafe withNotifySocketAddress(named: name) { address, length in
            retryingOnInterrupt {
                let flags = CInt(MSG_NOSIGNAL)
                return unsafe sendto(opened.rawValue, bytes, bytes.count, flags, address, length)
            }
        }
        return count == bytes.count
    }

    /// Returns the first socket that systemd has passed through socket activation, or `nil` if
    /// there is none.
    ///
    /// The result is also `nil` unless `process` matches `LISTEN_PID`. That check is needed because
    /// a child process can inherit the environment variables without inheriting the socket.
    static func activationSocket(for process: pid_t, in environment: Environment) -> CInt? {
        guard environment["LISTEN_PID"].flatMap(pid_t.init) == process,
            let count = environment["LISTEN_FDS"].flatMap(Int.init), count > 0
        else { return nil }
        return 3
    }

    /// The type and the flags of a socket for `sd_notify` messages.
    static var socketType: CInt {
        CInt(bitPattern: SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
    }

    /// Calls `body` with the Unix socket address for a value of `NOTIFY_SOCKET`, and returns `nil`
    /// if the value is invalid.
    ///
    /// A name that begins with `@` is in the abstract namespace instead of the file system.
    static func withNotifySocketAddress<Result>(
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
        // The length of a path includes its terminating null byte. An abstract name has no
        // terminator.
        let length = MemoryLayout<sa_family_t>.size + name.count + (isPath ? 1 : 0)
        return unsafe withSockaddrPointer(address) { pointer, _ in
            unsafe body(pointer, socklen_t(length))
        }
    }
}
