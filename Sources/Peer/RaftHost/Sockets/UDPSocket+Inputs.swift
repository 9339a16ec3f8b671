internal import RaftPOSIX
internal import RaftServer

extension UDPSocket {
    /// Returns the socket's next delivery failure, or `nil` if there is none.
    ///
    /// The error queue is read only if `poll` has reported an error.
    borrowing func nextFailure(_ ready: inout PollList) -> ServerInput? {
        guard ready[descriptor].contains(.failed) else { return nil }
        if let failure = nextDeliveryFailure() { return ServerInput(failure) }
        ready.resetReadiness(of: descriptor, isReadable: true)
        return nil
    }

    borrowing func serverInput(for datagram: RaftPOSIX.Datagram) -> ServerInput {
        .datagram(
            IncomingDatagram(
                datagram.bytes, from: datagram.source, at: localAddress.family,
                isTruncated: datagram.isTruncated))
    }

    /// Returns whether this socket can send to addresses of the given family.
    ///
    /// A socket that is bound to the IPv6 wildcard address can send to IPv4 addresses too.
    borrowing func canSend(to family: SocketAddress.Family) -> Bool {
        localAddress.family == family || (localAddress.isWildcard && localAddress.family == .ipv6)
    }
}
