import CRaftSystem
import Glibc

/// One datagram that has arrived.
package struct Datagram: Hashable, Sendable {
    /// The payload; only its beginning if the datagram is truncated.
    package let bytes: [UInt8]

    /// The source address, which a sender can forge.
    package let source: SocketAddress

    /// The address of this machine that it was sent to; `nil` unless the socket is at a wildcard
    /// address.
    package var destination: SocketAddress.Host?

    /// Whether it was longer than the receiver had room for.
    package var isTruncated = false
}

extension UDPSocket {
    /// Takes the oldest datagram; `nil` if there is none.
    ///
    /// The datagram may be empty. If it is longer than the maximum, the rest is lost, and it is
    /// marked as truncated.
    ///
    /// - Throws: ``SystemError``, only if the socket itself is no longer usable.
    package borrowing func receive(maximumBytes: Int) throws(SystemError) -> Datagram? {
        for _ in 0..<Self.attempts {
            let attempt = attemptToReceive(maximumBytes: maximumBytes)
            switch attempt {
            case .success(let datagram): return datagram
            case .failure(let number) where number.isTemporaryShortage: return nil
            case .failure(let number) where number.mayBeOfAnEarlierDatagram: continue
            case .failure(let number): throw SystemError(call: "recvfrom", number: number)
            }
        }
        return nil
    }

    private borrowing func attemptToReceive(
        maximumBytes: Int
    ) -> Result<Datagram?, ErrorNumber> {
        var length = -1
        var number = ErrorNumber.interrupted
        var source: SocketAddress?
        var destination: SocketAddress.Host?
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: maximumBytes) { buffer, count in
            unsafe (length, source, destination) = receive(into: buffer)
            number = .last
            count = min(max(length, 0), maximumBytes)
        }
        guard length >= 0 else { return .failure(number) }
        guard let source else { return .success(nil) }
        let isTruncated = length > maximumBytes
        return .success(
            Datagram(
                bytes: bytes, source: source, destination: destination, isTruncated: isTruncated))
    }

    /// Returns the full length of the datagram, its source and its destination.
    private borrowing func receive(
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> (Int, SocketAddress?, SocketAddress.Host?) {
        guard !localAddress.isWildcard else { return unsafe receiveAtWildcard(into: buffer) }
        let (length, source) = unsafe readingAddress { source, length in
            uninterrupted {
                let flags = CInt(MSG_TRUNC)
                return unsafe recvfrom(
                    descriptor, buffer.baseAddress, buffer.count, flags, source, length)
            }
        }
        return (length, source, nil)
    }

    private borrowing func receiveAtWildcard(
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> (Int, SocketAddress?, SocketAddress.Host?) {
        var source = sockaddr_storage()
        var destination = sockaddr_storage()
        let length = uninterrupted {
            unsafe csystem_receive(
                descriptor, buffer.baseAddress, buffer.count, &source, &destination)
        }
        return (Int(length), SocketAddress(source), SocketAddress(destination)?.host)
    }
}
