import CRaftSystem
import Glibc

/// An error that the network has reported for a datagram that was sent earlier.
///
/// Treat it as a hint and not as proof, because any machine on the route can forge it.
package enum DeliveryFailure: Hashable, Sendable {
    /// The destination machine is reachable, but no process listens on the port.
    case refused(SocketAddress)

    /// There is no route to the destination, or a firewall rejects the datagram.
    case unreachable(SocketAddress)

    /// The datagram was too long for the route.
    case tooLong(SocketAddress)

    /// Any other error, with the destination of the datagram if it is known.
    case other(ErrorNumber, SocketAddress?)
}

extension UDPSocket {
    /// Removes the oldest failure from the socket's error queue and returns it, or returns `nil` if
    /// the queue is empty.
    ///
    /// Whenever ``Poll`` reports ``Readiness/failed`` for the socket, call this method until it
    /// returns `nil`.
    package borrowing func nextDeliveryFailure() -> DeliveryFailure? {
        while true {
            var failure = csystem_delivery_failure()
            var destination = sockaddr_storage()
            let result = retryingOnInterrupt {
                unsafe csystem_next_delivery_failure(descriptor, &destination, &failure)
            }
            guard result == 0 else {
                clearPendingError()
                return nil
            }
            guard failure.is_network_error else { continue }
            let number = ErrorNumber(rawValue: CInt(truncatingIfNeeded: failure.number))
            return DeliveryFailure(number, of: SocketAddress(destination))
        }
    }

    /// Clears the socket's pending error.
    ///
    /// If an error did not fit in the error queue, ``Poll`` would otherwise report it forever.
    private borrowing func clearPendingError() {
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
