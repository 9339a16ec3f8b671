import CRaftSystem
import Glibc

/// An error that the network reported about a datagram that was sent earlier.
///
/// It is a hint and no proof: every machine on the route can forge it.
package enum DeliveryFailure: Hashable, Sendable {
    /// The host answers, but no process listens at the port.
    case refused(SocketAddress)

    /// There is no route to the destination, or a firewall rejects the datagram.
    case unreachable(SocketAddress)

    /// The datagram was too long for the route.
    case tooLong(SocketAddress)

    /// Another error, about this destination if it is known.
    case other(ErrorNumber, SocketAddress?)
}

extension UDPSocket {
    /// Takes the oldest failure from the queue; `nil` if there is none.
    ///
    /// Whenever ``Poll`` reports ``Readiness/failed`` for the socket, call this until it returns
    /// `nil`.
    package borrowing func nextDeliveryFailure() -> DeliveryFailure? {
        while true {
            var failure = csystem_delivery_failure()
            var destination = sockaddr_storage()
            let result = uninterrupted {
                unsafe csystem_next_delivery_failure(descriptor, &destination, &failure)
            }
            guard result == 0 else {
                forgetPendingError()
                return nil
            }
            guard failure.is_network_error else { continue }
            let number = ErrorNumber(rawValue: CInt(truncatingIfNeeded: failure.number))
            return DeliveryFailure(number, of: SocketAddress(destination))
        }
    }

    /// Clears an error that found no room in the queue; otherwise it would be reported forever.
    private borrowing func forgetPendingError() {
        var number: CInt = 0
        var length = socklen_t(MemoryLayout<CInt>.size)
        _ = unsafe getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &number, &length)
    }
}

extension DeliveryFailure {
    fileprivate init(_ number: ErrorNumber, of destination: SocketAddress?) {
        switch (number.rawValue, destination) {
        case (ECONNREFUSED, let destination?): self = .refused(destination)
        case (EMSGSIZE, let destination?): self = .tooLong(destination)
        case (_, let destination?) where number.isMissingRoute: self = .unreachable(destination)
        default: self = .other(number, destination)
        }
    }
}
