import Glibc

/// An open descriptor with exactly one owner, closed when that owner is gone.
package struct FileDescriptor: ~Copyable, Sendable {
    /// The number that the system knows the descriptor by; valid only while the owner lives.
    package let rawValue: CInt

    /// Takes ownership of an open descriptor; from now on, no other code may close it.
    package init(owning rawValue: CInt) {
        precondition(rawValue >= 0, "a descriptor is never negative: \(rawValue)")
        self.rawValue = rawValue
    }

    /// Makes a call that opens a descriptor, as `retrying` does, and takes ownership of the result.
    init(
        _ call: String, _ subject: @autoclosure () -> String? = nil, opening: () -> CInt
    ) throws(SystemError) {
        self.init(owning: try retrying(call, subject(), opening))
    }

    /// Takes ownership of a descriptor that this process inherited; `nil` if it is not open.
    ///
    /// See ``Launch/inherited``. Programs that this process starts do not inherit it again.
    package init?(inherited rawValue: CInt) {
        guard fcntl(rawValue, F_SETFD, FD_CLOEXEC) == 0 else { return nil }
        self.init(owning: rawValue)
    }

    /// Never repeated: Linux frees the number even if a signal interrupts the call.
    deinit { _ = close(rawValue) }
}

/// The result of a read from a stream of bytes.
package enum StreamRead: Hashable, Sendable {
    /// At least one byte.
    case bytes([UInt8])

    /// No data yet.
    case wouldBlock

    /// The other side is closed.
    case ended
}

/// The result of a write to a stream of bytes.
package enum StreamWrite: Hashable, Sendable {
    /// This many bytes were taken, at least one unless none were offered.
    case written(Int)

    /// There is no room for any of them yet.
    case wouldBlock

    /// The other side is closed.
    case ended
}

extension FileDescriptor {
    /// Makes reads and writes block, as programs expect of their streams.
    ///
    /// - Throws: ``SystemError``, which no open descriptor causes.
    package borrowing func makeBlocking() throws(SystemError) {
        let flags = try retrying("fcntl") { fcntl(rawValue, F_GETFL) }
        try retrying("fcntl") { fcntl(rawValue, F_SETFL, flags & ~O_NONBLOCK) }
    }

    /// Reads the next bytes of the stream, at most this many.
    ///
    /// - Throws: ``SystemError``, if the descriptor cannot be read from.
    package borrowing func read(maximumBytes: Int) throws(SystemError) -> StreamRead {
        precondition(maximumBytes > 0, "a read of no bytes cannot tell the end from nothing")
        var result = 0
        var number = ErrorNumber.interrupted
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: maximumBytes) { buffer, count in
            result = uninterrupted {
                unsafe Glibc.read(rawValue, buffer.baseAddress, buffer.count)
            }
            number = .last
            count = max(0, result)
        }
        if result == 0 { return .ended }
        if result > 0 { return .bytes(bytes) }
        if number == .wouldBlock { return .wouldBlock }
        // A channel ends like this if the other end was closed before it had read everything.
        if number.rawValue == ECONNRESET { return .ended }
        throw SystemError(call: "read", number: number)
    }

    /// Writes as many of the bytes as the stream accepts.
    ///
    /// Call ``SignalPipe/ignoreBrokenPipes()`` before, or a write to a closed stream ends this
    /// process.
    ///
    /// - Throws: ``SystemError``, if the descriptor cannot be written to.
    package borrowing func write(_ bytes: ArraySlice<UInt8>) throws(SystemError) -> StreamWrite {
        try writeOnce(bytes, to: rawValue)
    }
}

/// Writes as many of the bytes as a descriptor accepts, without owning the descriptor.
func writeOnce(_ bytes: ArraySlice<UInt8>, to descriptor: CInt) throws(SystemError) -> StreamWrite {
    let count = uninterrupted {
        unsafe bytes.withUnsafeBytes { buffer in
            unsafe Glibc.write(descriptor, buffer.baseAddress, buffer.count)
        }
    }
    guard count == -1 else { return .written(count) }
    let number = ErrorNumber.last
    if number == .wouldBlock { return .wouldBlock }
    if number == .brokenPipe { return .ended }
    throw SystemError(call: "write", number: number)
}
