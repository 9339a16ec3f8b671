internal import RaftPOSIX
internal import RaftServer

extension UDPSocket {
    /// The next delivery failure; the system is asked only if `poll` has reported one.
    borrowing func nextFailure(_ ready: inout PollList) -> ServerInput? {
        guard ready[descriptor].contains(.failed) else { return nil }
        if let failure = nextDeliveryFailure() { return ServerInput(failure) }
        ready.settle(descriptor, isReadable: true)
        return nil
    }

    borrowing func input(_ datagram: RaftPOSIX.Datagram) -> ServerInput {
        .datagram(
            ArrivedDatagram(
                datagram.bytes, from: datagram.source, at: localAddress.family,
                isTruncated: datagram.isTruncated))
    }

    /// Whether it can send to this family: a socket at IPv6's wildcard address serves IPv4 too.
    borrowing func reaches(_ family: SocketAddress.Family) -> Bool {
        localAddress.family == family || (localAddress.isWildcard && localAddress.family == .ipv6)
    }
}
