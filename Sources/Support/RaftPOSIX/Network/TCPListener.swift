import CRaftSystem
import Glibc

/// A nonblocking socket that accepts TCP connections; programs do not inherit it.
package struct TCPListener: ~Copyable, Sendable {
    private let owner: FileDescriptor

    /// The address where it listens, with the port that it got.
    package let localAddress: SocketAddress

    /// The descriptor to wait on: readable when a client has connected.
    package var descriptor: CInt { owner.rawValue }

    /// Listens at an address; port 0 asks for a free one.
    ///
    /// IPv6's wildcard address also serves IPv4. Closing connections of an earlier process do not
    /// block the address.
    ///
    /// - Throws: ``SystemError``; its number is ``ErrorNumber/addressInUse`` if another process
    ///   listens there, and ``ErrorNumber/addressNotAvailable`` if it is no address of this host.
    package init(boundTo address: SocketAddress) throws(SystemError) {
        let owner = try openSocket(address.family, SOCK_STREAM)
        try setOption(SOL_SOCKET, SO_REUSEADDR, "SO_REUSEADDR", to: 1, of: owner.rawValue)
        try bindSocket(owner.rawValue, to: address)
        try retrying("listen", "\(address)") { listen(owner.rawValue, SOMAXCONN) }
        localAddress = try RaftPOSIX.localAddress(of: owner.rawValue)
        self.owner = owner
    }

    /// The first socket that the service manager has opened for this process, if there is one
    /// (`sd_listen_fds(3)`).
    ///
    /// - Throws: ``SystemError`` if that socket does not accept TCP connections.
    package static func inherited() throws(SystemError) -> TCPListener? {
        guard let number = ServiceManager.passedSocket(to: getpid(), in: .inherited)
        else { return nil }
        guard let owner = FileDescriptor(inherited: number) else {
            throw SystemError(call: "fcntl")
        }
        return try TCPListener(adopting: owner)
    }

    /// Takes ownership of a socket that another process has opened.
    ///
    /// - Throws: ``SystemError`` if it does not accept TCP connections.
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
        let flags = try retrying("fcntl") { fcntl(owner.rawValue, F_GETFL) }
        try retrying("fcntl") { fcntl(owner.rawValue, F_SETFL, flags | O_NONBLOCK) }
        localAddress = address
        self.owner = owner
    }

    /// Accepts the next connection; `nil` if no client is waiting, or if it has left again.
    ///
    /// - Throws: ``SystemError``; its number is ``ErrorNumber/tooManyOpenFiles`` if this process
    ///   has no room for another connection. The client then goes on waiting.
    package borrowing func accept() throws(SystemError) -> FileDescriptor? {
        let number = uninterrupted { csystem_accept(owner.rawValue) }
        if number >= 0 {
            let connection = FileDescriptor(owning: number)
            // Small responses leave at once instead of waiting for more data.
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
    /// The address of a connection's other end; `nil` if that is gone, or is a socket at a path.
    package var remoteHost: SocketAddress.Host? {
        let (result, address) = unsafe readingAddress { pointer, length in
            unsafe getpeername(rawValue, pointer, length)
        }
        return result == 0 ? address?.host : nil
    }
}
