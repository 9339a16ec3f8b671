import CRaftSystem
import Glibc

/// A UDP datagram that has been received.
package struct Datagram: Hashable, Sendable {
    /// The payload, or only its beginning if the datagram was truncated.
    package let bytes: [UInt8]

    /// The source address, which a sender can forge.
    package let source: SocketAddress

    /// The local address to which the datagram was sent.
    ///
    /// The value is `nil` unless the socket is bound to a wildcard address.
    package var destination: SocketAddress.Host?

    /// Whether the datagram was longer than the receiver's limit, so that its end was discarded.
    package var isTruncated = false
}

extension UDPSocket {
    /// Receives the next datagram, and returns `nil` if none is waiting.
    ///
    /// The datagram may be empty. If it is longer than `maximumBytes`, the rest is discarded and
    /// the datagram is marked as truncated.
    ///
    /// - Throws: ``SystemError``, only if the socket itself is no longer usable.
    package borrowing func receive(maximumBytes: Int) throws(SystemError) -> Datagram? {
        assert(maximumBytes > 0, "all threads share the empty array")
        for _ in 0..<Self.maximumAttempts {
            var length = -1
            var number = ErrorNumber.interrupted
            var source: SocketAddress?
            var destination: SocketAddress.Host?
            let bytes = unsafe [UInt8](unsafeUninitializedCapacity: maximumBytes) { buffer, count in
                unsafe (length, source, destination) = receiveWithAddresses(into: buffer)
                number = .last
                count = min(max(length, 0), maximumBytes)
            }
            guard length < 0 else {
                guard let source else { return nil }
                return Datagram(
                    bytes: bytes, source: source, destination: destination,
                    isTruncated: length > maximumBytes)
            }
            if number.isTemporaryShortage { break }
            guard number.mayBeFromEarlierDatagram else {
                throw SystemError(call: "recvfrom", number: number)
            }
        }
        return nil
    }

    /// Receives one datagram into `buffer`, and returns its untruncated length, its source and its
    /// destination.
    ///
    /// The length is −1 if the call failed.
    private borrowing func receiveWithAddresses(
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> (Int, SocketAddress?, SocketAddress.Host?) {
        guard !localAddress.isWildcard else { return unsafe receiveWithDestination(into: buffer) }
        let (length, source) = unsafe withSockaddrBuffer { source, length in
            retryingOnInterrupt {
                let flags = CInt(MSG_TRUNC)
                return unsafe recvfrom(
                    descriptor, buffer.baseAddress, buffer.count, flags, source, length)
            }
        }
        return (length, source, nil)
    }

    private borrowing func receiveWithDestination(
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> (Int, SocketAddress?, SocketAddress.Host?) {
        var source = sockaddr_storage()
        var destination = sockaddr_storage()
        let length = retryingOnInterrupt {
            unsafe csystem_receive(
                descriptor, buffer.baseAddress, buffer.count, &source, &destination)
        }
        return (Int(length), SocketAddress(source), SocketAddress(destination)?.host)
    }
}
