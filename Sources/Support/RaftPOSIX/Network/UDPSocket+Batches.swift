import CRaftSystem
import Glibc

/// The memory into which sockets receive many datagrams at once; it costs only the pages in use.
package final class ReceiveBuffer {
    fileprivate var bytes = unsafe [UInt8](
        unsafeUninitializedCapacity: csystem_most_messages * csystem_message_bytes
    ) { buffer, count in count = buffer.count }

    fileprivate var messages = [csystem_message](
        repeating: csystem_message(), count: csystem_most_messages)

    package init() {}

    /// Appends the datagrams of a message that has arrived.
    fileprivate func split(_ index: Int, maximumBytes: Int, into datagrams: inout [Datagram]) {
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

// Many datagrams in one system call.
extension UDPSocket {
    /// Makes room for a whole window of datagrams in each direction.
    package borrowing func enlargeBuffers() {
        // The system grants at most its limit, which by default is twice the usual size.
        try? setOption(SOL_SOCKET, SO_RCVBUF, "SO_RCVBUF", to: 1 << 19, of: descriptor)
        try? setOption(SOL_SOCKET, SO_SNDBUF, "SO_SNDBUF", to: 1 << 19, of: descriptor)
    }

    /// Prepares the socket for batches, and returns whether the system can send segments.
    ///
    /// The system may then join datagrams, so receive only with a ``ReceiveBuffer``.
    package borrowing func prepareForBatches() -> Bool {
        enlargeBuffers()
        _ = csystem_join_datagrams(descriptor)
        return csystem_has_segments(descriptor)
    }

    /// Sends datagrams in order without blocking, and returns how many the system accepted.
    ///
    /// To learn why it did not accept the next datagram, send that one alone.
    ///
    /// - Parameters:
    ///   - datagrams: The payloads.
    ///   - destination: Their receiver.
    ///   - hasSegments: Whether datagrams of equal length may pass through the system together.
    /// - Returns: The number of datagrams that have left.
    package borrowing func send(
        _ datagrams: [[UInt8]], to destination: SocketAddress, hasSegments: Bool
    ) -> Int {
        let lengths = datagrams.map { $0.count }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(lengths.reduce(0, +))
        for datagram in datagrams { bytes += datagram }
        return unsafe destination.withSystemAddress(for: localAddress.family) { address, length in
            unsafe csystem_send_many(
                descriptor, bytes, lengths, lengths.count, hasSegments, address, length)
        }
    }

    /// Takes the oldest datagrams, and tells whether more may wait; their destinations are unknown.
    ///
    /// - Throws: ``SystemError``, only if the socket itself is no longer usable.
    package borrowing func receive(
        through buffer: ReceiveBuffer, maximumBytes: Int
    ) throws(SystemError) -> (datagrams: [Datagram], hasMore: Bool) {
        for _ in 0..<Self.attempts {
            let count = Int(
                uninterrupted {
                    unsafe csystem_receive_many(descriptor, &buffer.bytes, &buffer.messages)
                })
            guard count < 0 else {
                var datagrams: [Datagram] = []
                for index in 0..<count {
                    buffer.split(index, maximumBytes: maximumBytes, into: &datagrams)
                }
                return (datagrams, count == csystem_most_messages)
            }
            let number = ErrorNumber.last
            if number.isTemporaryShortage { break }
            guard number.mayBeOfAnEarlierDatagram else {
                throw SystemError(call: "recvmmsg", number: number)
            }
        }
        return ([], false)
    }
}
