import CRaftSystem
import Glibc

/// A nonblocking UDP socket that child processes do not inherit.
///
/// Peers and their clients exchange all their datagrams through such sockets. An event loop waits
/// for ``descriptor`` with ``Poll``, and then receives datagrams singly, or in batches through a
/// ``ReceiveBuffer``.
///
/// When the network refuses a datagram, Linux reports the error on the next call on the socket,
/// even if that call has nothing to do with the datagram. Suppose that peer 1 sends a heartbeat to
/// peer 2, whose process is down, and then one to peer 3. The second `sendto` can fail with
/// `ECONNREFUSED` although peer 3 is healthy. `send` and `receive` recognize such errors and retry
/// the call, so peer 3 still gets its heartbeat.
///
/// The details of the refusal wait in the socket's error queue. ``Poll`` reports
/// ``Readiness/failed`` while that queue is not empty, and ``nextDeliveryFailure()`` reads from it.
/// As long as no datagram is refused, the queue costs no additional system calls.
package struct UDPSocket: ~Copyable, Sendable {
    /// How many times to try a send or receive call that fails because of an earlier datagram.
    ///
    /// A few attempts are enough. Only one error is pending at a time, so a retry fails only if
    /// another error has arrived since the previous attempt.
    static let maximumAttempts = 8

    private let ownedDescriptor: FileDescriptor

    /// The address to which the socket is bound, including the port that the system assigned.
    package let localAddress: SocketAddress

    /// The descriptor to wait on with ``Poll``, which is valid for as long as the socket exists.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Opens a socket that is bound to this address, on a port that the system chooses if the port
    /// is 0.
    ///
    /// The IPv6 wildcard address also serves IPv4. The address is not shared with any other socket.
    ///
    /// - Throws: ``SystemError``. Its number is ``ErrorNumber/addressInUse`` if another socket has
    ///   the address, and ``ErrorNumber/addressNotAvailable`` if the address does not belong to
    ///   this machine.
    package init(boundTo address: SocketAddress) throws(SystemError) {
        let opened = try Self.open(address.family)
        try bindSocket(opened.rawValue, to: address)
        if address.isWildcard {
            try systemCall("setsockopt", "IP_PKTINFO") {
                csystem_report_destinations(opened.rawValue, address.family == .ipv6)
            }
        }
        self.localAddress = try RaftPOSIX.localAddress(of: opened.rawValue)
        self.ownedDescriptor = opened
    }

    /// Takes ownership of a socket that another process has bound.
    ///
    /// - Throws: ``SystemError``, if the descriptor is not a socket.
    package init(adopting owner: consuming FileDescriptor) throws(SystemError) {
        let owner = owner
        self.localAddress = try RaftPOSIX.localAddress(of: owner.rawValue)
        self.ownedDescriptor = owner
    }

    /// Opens a UDP socket that collects delivery errors in its error queue (`IP_RECVERR`).
    private static func open(_ family: SocketAddress.Family) throws(SystemError) -> FileDescriptor {
        let opened = try openSocket(family, SOCK_DGRAM)
        try systemCall("setsockopt", "IP_RECVERR") {
            csystem_queue_errors(opened.rawValue, family == .ipv6)
        }
        return opened
    }

    /// Opens an additional socket on the port of an existing socket.
    ///
    /// This gives the datagrams from `remoteAddress` a receive buffer of their own, so they are not
    /// dropped when the buffer of `first` is full.
    ///
    /// Linux lets sockets share an address only if they belong to the same user and all have
    /// `SO_REUSEPORT`. That option is set only during this call, so no other process can bind the
    /// port afterwards.
    ///
    /// - Parameters:
    ///   - first: The socket whose port is shared.
    ///   - others: The descriptors of the sockets that already share the port.
    ///   - address: The address to bind, with the shared port, or `nil` for the address of `first`.
    ///   - remoteAddress: The only source to receive from, or `nil` to receive from all sources.
    ///     Check the source of each datagram anyway, because datagrams from other sources may
    ///     arrive before the socket is connected.
    /// - Throws: ``SystemError``, for example if there is no route to the remote address.
    package init(
        sharingPortWith first: borrowing UDPSocket, _ others: [CInt],
        at address: SocketAddress? = nil, connectedTo remoteAddress: SocketAddress?
    ) throws(SystemError) {
        let address = address ?? first.localAddress
        let opened = try Self.open(address.family)
        let all = [first.descriptor] + others + [opened.rawValue]
        for descriptor in all { try Self.setReusePort(true, of: descriptor) }
        let binding = Result { () throws(SystemError) in
            try bindSocket(opened.rawValue, to: address)
        }
        for descriptor in all { try Self.setReusePort(false, of: descriptor) }
        try binding.get()
        if let remoteAddress {
            try connectSocket(opened.rawValue, to: remoteAddress, address.family)
        }
        localAddress = address
        self.ownedDescriptor = opened
    }

    private static func setReusePort(_ isShared: Bool, of descriptor: CInt) throws(SystemError) {
        try setOption(
            SOL_SOCKET, SO_REUSEPORT, "SO_REUSEPORT", to: isShared ? 1 : 0, of: descriptor)
    }
}
