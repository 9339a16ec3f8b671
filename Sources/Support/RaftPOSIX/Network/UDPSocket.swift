import CRaftSystem
import Glibc

/// A nonblocking UDP socket; programs do not inherit it.
///
/// If a datagram is refused, the system reports that later, as the error of the next call, whatever
/// that call is about. ``send`` and ``receive`` recognise such an error and repeat the call. The
/// details wait in an error queue. ``Poll`` reports ``Readiness/failed`` as long as the queue is
/// not empty, and ``nextDeliveryFailure()`` takes them out. If nothing is refused, this costs no
/// call at all.
package struct UDPSocket: ~Copyable, Sendable {
    /// How often a call is repeated because of the errors of earlier datagrams.
    ///
    /// Only one error is pending at a time; another one can only arrive between two attempts.
    static let attempts = 8

    private let owner: FileDescriptor

    /// The address where the socket listens, with the port that it got.
    package let localAddress: SocketAddress

    /// The descriptor to wait on with ``Poll``; valid as long as the socket lives.
    package var descriptor: CInt { owner.rawValue }

    /// Listens at an address; port 0 asks for a free one.
    ///
    /// IPv6's wildcard address also serves IPv4. No two sockets share an address.
    ///
    /// - Throws: ``SystemError``; its number is ``ErrorNumber/addressInUse`` if another socket has
    ///   the address, and ``ErrorNumber/addressNotAvailable`` if this host does not have it.
    package init(boundTo address: SocketAddress) throws(SystemError) {
        let owner = try Self.open(address.family)
        try bindSocket(owner.rawValue, to: address)
        if address.isWildcard {
            try retrying("setsockopt", "IP_PKTINFO") {
                csystem_tell_destinations(owner.rawValue, address.family == .ipv6)
            }
        }
        self.localAddress = try RaftPOSIX.localAddress(of: owner.rawValue)
        self.owner = owner
    }

    /// Takes ownership of a socket that another process has bound.
    ///
    /// - Throws: ``SystemError``, if the descriptor is not a socket.
    package init(adopting owner: consuming FileDescriptor) throws(SystemError) {
        let owner = owner
        self.localAddress = try RaftPOSIX.localAddress(of: owner.rawValue)
        self.owner = owner
    }

    /// Opens a socket that queues the errors of the network.
    private static func open(_ family: SocketAddress.Family) throws(SystemError) -> FileDescriptor {
        let owner = try openSocket(family, SOCK_DGRAM)
        try retrying("setsockopt", "IP_RECVERR") {
            csystem_queue_errors(owner.rawValue, family == .ipv6)
        }
        return owner
    }

    /// Opens another socket at the same port.
    ///
    /// If it has a correspondent, it receives only from there. Those datagrams wait in a buffer of
    /// their own, however full the first socket's buffer is.
    ///
    /// No other process can join the port. The system lets sockets share an address only while all
    /// of them have `SO_REUSEPORT`, and only within one user. These sockets have it only during
    /// this call.
    ///
    /// - Parameters:
    ///   - first: The socket whose port it shares.
    ///   - others: The descriptors of the sockets that share it already.
    ///   - address: The address to listen at, with that port; `nil` for the first socket's.
    ///   - correspondent: The only source to receive from; `nil` for all sources. Check the source
    ///     of each datagram: some of others may arrive before the socket is connected.
    /// - Throws: ``SystemError``, for example if there is no route to the correspondent.
    package init(
        beside first: borrowing UDPSocket, _ others: [CInt],
        at address: SocketAddress? = nil, connectedTo correspondent: SocketAddress?
    ) throws(SystemError) {
        let address = address ?? first.localAddress
        let owner = try Self.open(address.family)
        let all = [first.descriptor] + others + [owner.rawValue]
        for descriptor in all { try Self.setSharing(true, of: descriptor) }
        let binding = Result { () throws(SystemError) in try bindSocket(owner.rawValue, to: address)
        }
        for descriptor in all { try Self.setSharing(false, of: descriptor) }
        try binding.get()
        if let correspondent {
            try connectSocket(owner.rawValue, to: correspondent, address.family)
        }
        localAddress = address
        self.owner = owner
    }

    private static func setSharing(_ isShared: Bool, of descriptor: CInt) throws(SystemError) {
        try setOption(
            SOL_SOCKET, SO_REUSEPORT, "SO_REUSEPORT", to: isShared ? 1 : 0, of: descriptor)
    }
}
