import CRaftSystem
import Glibc

/// The result of sending a datagram.
///
/// The datagram can reach its destination only if the result is ``sent``.
package enum SendOutcome: Hashable, Sendable {
    /// The kernel accepted the datagram, although the network may still lose it.
    case sent

    /// The datagram was dropped, because the kernel has no buffer space for it right now.
    case wouldBlock

    /// There is no route to the destination, or a firewall rule on this machine forbids sending
    /// there.
    case unreachable

    /// The datagram is longer than the network allows.
    case tooLong

    /// The kernel rejected the datagram for another reason.
    case failed(ErrorNumber)
}

extension UDPSocket {
    /// Sends one datagram, which may be empty, without blocking.
    ///
    /// The result does not say whether the destination refuses the datagram.
    /// ``nextDeliveryFailure()`` reports that later.
    ///
    /// If `source` is `nil`, the datagram is sent from the socket's own address. For a socket that
    /// is bound to a wildcard address, the kernel then chooses the source address.
    package borrowing func send(
        _ bytes: [UInt8], to destination: SocketAddress, from source: SocketAddress.Host? = nil
    ) -> SendOutcome {
        var sendError: ErrorNumber?
        for _ in 0..<Self.maximumAttempts {
            sendError = attemptToSend(bytes, to: destination, from: source)
            guard sendError?.mayBeFromEarlierDatagram == true else { break }
        }
        return sendError.map { SendOutcome($0) } ?? .sent
    }

    private borrowing func attemptToSend(
        _ bytes: [UInt8], to destination: SocketAddress, from source: SocketAddress.Host?
    ) -> ErrorNumber? {
        let family = localAddress.family
        let count = retryingOnInterrupt {
            unsafe destination.withSystemAddress(for: family) { pointer, length in
                guard let source else {
                    return unsafe sendto(descriptor, bytes, bytes.count, 0, pointer, length)
                }
                return unsafe SocketAddress(source, port: 0).withSystemAddress(for: family) {
                    source, _ in
                    unsafe Int(
                        csystem_send_from(
                            descriptor, bytes, bytes.count, source, pointer, length))
                }
            }
        }
        return count == -1 ? .last : nil
    }
}

extension SendOutcome {
    init(_ number: ErrorNumber) {
        switch number.rawValue {
        case _ where number.isTemporaryShortage: self = .wouldBlock
        case EMSGSIZE: self = .tooLong
        case _ where number.isMissingRoute || number == .notPermitted: self = .unreachable
        default: self = .failed(number)
        }
    }
}

extension ErrorNumber {
    /// Whether the error is temporary, so that a retry may succeed.
    ///
    /// That is the case if the call would have blocked, or if the kernel was short of memory.
    var isTemporaryShortage: Bool {
        rawValue == EAGAIN || rawValue == ENOBUFS || rawValue == ENOMEM
    }

    /// Whether there is no route to a destination, or a firewall rejects the datagram.
    var isMissingRoute: Bool {
        [EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN, EACCES].contains(rawValue)
    }

    /// Whether this error may have been caused by an earlier datagram instead of by the current
    /// call.
    ///
    /// When an ICMP or ICMPv6 error arrives, the kernel reports it on the next call on the socket,
    /// whatever that call is. Retrying the call tells the two causes apart. An earlier datagram's
    /// error is reported only once, whereas the call's own error occurs again.
    var mayBeFromEarlierDatagram: Bool {
        switch rawValue {
        case ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENONET, EPROTO, ENOPROTOOPT,
            EOPNOTSUPP, EACCES, EMSGSIZE:
            true
        default: false
        }
    }
}
