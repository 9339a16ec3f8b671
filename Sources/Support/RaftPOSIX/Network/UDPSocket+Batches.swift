import CRaftSystem
import Glibc

/// A reusable buffer into which a ``UDPSocket`` receives many datagrams with one system call.
///
/// The memory is not initialized, so only the pages that are actually used take up RAM.
package final class ReceiveBuffer {
    fileprivate var bytes = unsafe [UInt8](
        unsafeUninitializedCapacity: csystem_most_messages * csystem_message_bytes
    ) { buffer, count in count = buffer.count }

    fileprivate var messages = [csystem_message](
        repeating: csystem_message(), count: csystem_most_messages)

    package init() {}

    /// Splits one received message into its datagrams, and appends them to `datagrams`.
    ///
    /// The kernel may have coalesced several datagrams into the message at `index`.
    fileprivate func splitCoalescedMessage(
        _ index: Int, maximumBytes: Int, into datagrams: inout [Datagram]
    ) {
        let message = messages[index]
        let source = unsafe withUnsafeBytes(of: message.source) {
            unsafe SocketAddress(at: $0.baseAddress)
        }
        guard let source else { return }
        var start = index * csystem_message_bytes
        let end = start + message.length
        repeat {
            let length = min(message.segment, end - start)
            datagrams.append(
                Datagram(
                    bytes: Array(bytes[start..<(start + min(length, maximumBytes))]),
                    source: source, isTruncated: length > maximumBytes))
            start += length
        } while start < end
    }
}

// Sending and receiving many datagrams with one system call.
extension UDPSocket {
    /// Enlarges the socket's send and receive buffers.
    ///
    /// Each buffer must hold all the datagrams that a sender may have in flight.
    package borrowing func enlargeBuffers() {
        // The kernel caps the size at its configured limit, which by default gives twice the usual
        // buffer.
        try? setOption(SOL_SOCKET, SO_RCVBUF, "SO_RCVBUF", to: 1 << 19, of: descriptor)
        try? setOption(SOL_SOCKET, SO_SNDBUF, "SO_SNDBUF", to: 1 << 19, of: descriptor)
    }

    /// Enlarges the socket's buffers and enables receive offload (`UDP_GRO`), for sending and
    /// receiving in batches.
    ///
    /// The kernel may coalesce incoming datagrams from then on, so receive only through a
    /// ``ReceiveBuffer``, which splits them again.
    ///
    /// - Returns: Whether the kernel supports segmentation offload (`UDP_SEGMENT`) for sending.
    package borrowing func prepareForBatches() -> Bool {
        enlargeBuffers()
        _ = csystem_join_datagrams(descriptor)
        return csystem_has_segments(descriptor)
    }

    /// Sends several datagrams in order without blocking, and stops at the first one that the
    /// kernel does not accept.
    ///
    /// To find out why a datagram was not accepted, send it on its own.
    ///
    /// - Parameters:
    ///   - datagrams: The payloads to send.
    ///   - destination: The address to send them to.
    ///   - usesSegmentation: Whether to use segmentation offload (`UDP_SEGMENT`), which passes
    ///     datagrams of equal length through the kernel as one message.
    /// - Returns: The number of datagrams that the kernel accepted.
    package borrowing func sendBatch(
        _ datagrams: [[UInt8]], to destination: SocketAddress, usesSegmentation: Bool
    ) -> Int {
        let lengths = datagrams.map { $0.count }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(lengths.reduce(0, +))
        for datagram in datagrams { bytes += datagram }
        return unsafe destination.withSystemAddress(for: localAddress.family) { address, length in
            unsafe csystem_send_many(
                descriptor, bytes, lengths, lengths.count, usesSegmentation, address, length)
        }
    }

    /// Receives a batch of waiting datagrams, and reports whether more may be waiting.
    ///
    /// The ``Datagram/destination`` of these datagrams is always `nil`.
    ///
    /// - Throws: ``SystemError``, only if the socket itself is no longer usable.
    package borrowing func receiveBatch(
        through buffer: ReceiveBuffer, maximumBytes: Int
    ) throws(SystemError) -> (datagrams: [Datagram], hasMore: Bool) {
        for _ in 0..<Self.maximumAttempts {
            let count = Int(
                retryingOnInterrupt {
                    unsafe csystem_receive_many(descriptor, &buffer.bytes, &buffer.messages)
                })
            guard count < 0 else {
                var datagrams: [Datagram] = []
                for index in 0..<count {
                    buffer.splitCoalescedMessage(
                        index, maximumBytes: maximumBytes, into: &datagrams)
                }
                return (datagrams, count == csystem_most_messages)
            }
            let number = ErrorNumber.last
            if number.isTemporaryShortage { break }
            guard number.mayBeFromEarlierDatagram else {
                throw SystemError(call: "recvmmsg", number: number)
            }
        }
        return ([], false)
    }
}
