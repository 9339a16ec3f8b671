import CRaftSystem
import Glibc

/// The result of sending a datagram, which can arrive only after ``sent``.
package enum SendOutcome: Hashable, Sendable {
    /// The system accepted it. It may still be lost.
    case sent

    /// There is no room for it at present; it was dropped.
    case wouldBlock

    /// There is no route to the destination, or a rule on this host forbids it.
    case unreachable

    /// It is longer than the network allows.
    case tooLong

    /// The system rejected it for another reason.
    case failed(ErrorNumber)
}

extension UDPSocket {
    /// Sends one datagram, which may be empty, without blocking.
    ///
    /// The result does not tell whether the destination refuses the datagram.
    /// ``nextDeliveryFailure()`` reports that later.
    ///
    /// Without a source, it leaves from the socket's address; at a wildcard address, from the one that
    /// the system chooses.
    package borrowing func send(
        _ bytes: [UInt8], to destination: SocketAddress, from source: SocketAddress.Host? = nil
    ) -> SendOutcome {
        var refusal: ErrorNumber?
        for _ in 0..<Self.attempts {
            refusal = attemptToSend(bytes, to: destination, from: source)
            guard refusal?.mayBeOfAnEarlierDatagram == true else { break }
        }
        return refusal.map { SendOutcome($0) } ?? .sent
    }

    private borrowing func attemptToSend(
        _ bytes: [UInt8], to destination: SocketAddress, from source: SocketAddress.Host?
    ) -> ErrorNumber? {
        let family = localAddress.family
        let count = uninterrupted {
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
    /// Whether the same call may succeed a moment later.
    var isTemporaryShortage: Bool {
        rawValue == EAGAIN || rawValue == ENOBUFS || rawValue == ENOMEM
    }

    /// Whether there is no route to a destination, or a firewall rejects the datagram.
    var isMissingRoute: Bool {
        [EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN, EACCES].contains(rawValue)
    }

    /// Whether the network may have returned this error for an earlier datagram.
    ///
    /// The system turns the messages of ICMP and ICMPv6 into these errors. A call that fails with
    /// one of them is repeated. The error of an earlier datagram is then gone, but an error of the
    /// call itself comes again.
    var mayBeOfAnEarlierDatagram: Bool {
        switch rawValue {
        case ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENONET, EPROTO, ENOPROTOOPT,
            EOPNOTSUPP, EACCES, EMSGSIZE:
            true
        default: false
        }
    }
}
