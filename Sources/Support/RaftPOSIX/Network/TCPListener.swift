import CRaftSystem
import Glibc

/// A nonblocking socket that accepts TCP connections, and that child processes do not inherit.
package struct TCPListener: ~Copyable, Sendable {
    private let ownedDescriptor: FileDescriptor

    /// The address at which the socket listens, including the port that the system assigned.
    package let localAddress: SocketAddress

    /// The descriptor to poll, which is readable when a client is waiting to be accepted.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Starts listening at this address.
    ///
    /// If the port is 0, the system chooses one. The IPv6 wildcard address also serves IPv4.
    /// Binding succeeds even while the connections of an earlier process are still closing.
    ///
    /// - Throws: ``SystemError``. Its number is ``ErrorNumber/addressInUse`` if another process
    ///   listens there, and ``ErrorNumber/addressNotAvailable`` if the address does not belong to
    ///   this machine.
    package init(boundTo address: SocketAddress) throws(SystemError) {
        let opened = try openSocket(address.family, SOCK_STREAM)
        try setOption(SOL_SOCKET, SO_REUSEADDR, "SO_REUSEADDR", to: 1, of: opened.rawValue)
        try bindSocket(opened.rawValue, to: address)
        try systemCall("listen", "\(address)") { listen(opened.rawValue, SOMAXCONN) }
        localAddress = try RaftPOSIX.localAddress(of: opened.rawValue)
        self.ownedDescriptor = opened
    }

    /// Returns the first socket that systemd has passed to this process through socket activation
    /// (see `sd_listen_fds(3)`).
    ///
    /// The result is `nil` if no socket was passed.
    ///
    /// - Throws: ``SystemError`` if the socket does not accept TCP connections.
    package static func inherited() throws(SystemError) -> TCPListener? {
        guard let number = ServiceManager.activationSocket(for: getpid(), in: .inherited)
        else { return nil }
        guard let passed = FileDescriptor(inherited: number) else {
            throw SystemError(call: "fcntl")
        }
        return try TCPListener(adopting: passed)
    }

    /// Takes ownership of a listening socket that another process has opened.
    ///
    /// - Throws: ``SystemError`` if the socket does not accept TCP connections.
    init(adopting owner: consuming FileDescriptor) throws(SystemError) {
        let owner = owner
        var isListening = CInt(0)
        var length = socklen_t(MemoryLayout<CInt>.size)
        let result = unsafe getsockopt(
            owner.rawValue, SOL_SOCKET, SO_ACCEPTCONN, &isListening, &length)
        guard result == 0, isListening == 1,
            let address = try? RaftPOSIX.localAddress(of: owner.rawValue)
        else {
            throw SystemError(
                call: "accept",
                subject:
                    "on the socket of the .socket unit, which needs ListenStream=HOST:PORT and "
                    + "Accept=no", number: .invalidArgument)
        }
        let flags = try systemCall("fcntl") { fcntl(owner.rawValue, F_GETFL) }
        try systemCall("fcntl") { fcntl(owner.rawValue, F_SETFL, flags | O_NONBLOCK) }
        localAddress = address
        self.ownedDescriptor = owner
    }

    /// Accepts the next connection, and returns `nil` if no client is waiting or the client has
    /// already disconnected.
    ///
    /// - Throws: ``SystemError``. Its number is ``ErrorNumber/tooManyOpenFiles`` if this process
    ///   has no descriptor left for the connection, in which case the client keeps waiting.
    package borrowing func accept() throws(SystemError) -> FileDescriptor? {
        let number = retryingOnInterrupt { csystem_accept(ownedDescriptor.rawValue) }
        if number >= 0 {
            let connection = FileDescriptor(owning: number)
            // Send small responses immediately instead of waiting for more data.
            try setOption(CInt(IPPROTO_TCP), TCP_NODELAY, "TCP_NODELAY", to: 1, of: number)
            return connection
        }
        let error = ErrorNumber.last
        // No connection is waiting (`EAGAIN`), or the new one has already failed: see `accept(2)`.
        switch error.rawValue {
        case EAGAIN, ECONNABORTED, EPROTO, ENETDOWN, ENOPROTOOPT, EHOSTDOWN, ENONET, EHOSTUNREACH,
            ENETUNREACH, EPERM:
            return nil
        default: throw SystemError(call: "accept", number: error)
        }
    }
}

extension FileDescriptor {
    /// The IP address of the other end of a connection.
    ///
    /// The value is `nil` if the other end has disconnected, or if this is a Unix domain socket.
    package var remoteHost: SocketAddress.Host? {
        let (result, address) = unsafe withSockaddrBuffer { pointer, length in
            unsafe getpeername(rawValue, pointer, length)
        }
        return result == 0 ? address?.host : nil
    }
}
