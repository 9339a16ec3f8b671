import Glibc
package import Raft

/// An open file descriptor that has exactly one owner, and is closed when the value is destroyed.
package struct FileDescriptor: ~Copyable, Sendable {
    /// The number of the descriptor, which is valid only for as long as this value exists.
    package let rawValue: CInt

    /// Takes ownership of an open descriptor, which no other code may close afterwards.
    package init(owning rawValue: CInt) {
        precondition(rawValue >= 0, "a descriptor is never negative: \(rawValue)")
        self.rawValue = rawValue
    }

    /// Makes a system call that opens a descriptor, and takes ownership of the result.
    ///
    /// Interruptions and errors are handled as in `systemCall`.
    init(
        _ call: String, _ subject: @autoclosure () -> String? = nil, opening: () -> CInt
    ) throws(SystemError) {
        self.init(owning: try systemCall(call, subject(), opening))
    }

    /// Takes ownership of a descriptor that this process inherited from its parent, and fails if
    /// the descriptor is not open.
    ///
    /// The descriptor is marked close-on-exec, so that child processes do not inherit it in turn.
    /// See ``LaunchConfiguration/inheritedDescriptors``.
    package init?(inherited rawValue: CInt) {
        guard fcntl(rawValue, F_SETFD, FD_CLOEXEC) == 0 else { return nil }
        self.init(owning: rawValue)
    }

    /// Opens another descriptor for standard input.
    ///
    /// Closing descriptor 0 itself would give that number to the next pipe or socket.
    package static func standardInput() throws(SystemError) -> FileDescriptor {
        try FileDescriptor("read", "standard input") { fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) }
    }

    /// Closes the descriptor.
    ///
    /// The call is never retried, because Linux releases the descriptor even if a signal interrupts
    /// `close`.
    deinit { _ = close(rawValue) }
}

/// The result of reading from a pipe, a stream socket or a file.
package enum StreamReadResult: Hashable, Sendable {
    /// The read returned these bytes, of which there is at least one.
    case bytes([UInt8])

    /// No data is available yet.
    case wouldBlock

    /// The stream has ended, because the other side has closed it.
    case ended
}

/// The result of writing to a pipe, a stream socket or a file.
package enum StreamWriteResult: Hashable, Sendable {
    /// This many bytes were written.
    ///
    /// The count is zero only if there was nothing to write.
    case written(Int)

    /// Nothing was written, because the stream's buffer is full.
    case wouldBlock

    /// Nothing was written, because the other side has closed the stream.
    case ended
}

extension FileDescriptor {
    /// Switches the descriptor to blocking mode, which programs expect of their standard streams.
    ///
    /// - Throws: ``SystemError``, which does not happen for an open descriptor.
    package borrowing func makeBlocking() throws(SystemError) {
        let flags = try systemCall("fcntl") { fcntl(rawValue, F_GETFL) }
        try systemCall("fcntl") { fcntl(rawValue, F_SETFL, flags & ~O_NONBLOCK) }
    }

    /// Reads up to `maximumBytes` bytes from the stream.
    ///
    /// - Throws: ``SystemError``, if the descriptor cannot be read from. The error names `path`.
    package borrowing func read(maximumBytes: Int, from path: String? = nil) throws(SystemError)
        -> StreamReadResult
    {
        precondition(maximumBytes > 0, "a read of no bytes cannot tell the end from nothing")
        var result = 0
        var number = ErrorNumber.interrupted
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: maximumBytes) { buffer, count in
            result = retryingOnInterrupt {
                unsafe Glibc.read(rawValue, buffer.baseAddress, buffer.count)
            }
            number = .last
            count = max(0, result)
        }
        if result == 0 { return .ended }
        if result > 0 { return .bytes(bytes) }
        if number == .wouldBlock { return .wouldBlock }
        // A socket reports this error if the other end was closed before it had read everything.
        if number.rawValue == ECONNRESET { return .ended }
        throw SystemError(call: "read", subject: path, number: number)
    }

    /// Reads until the stream ends or `limit` bytes have arrived, and waits for them if needed.
    ///
    /// A nonblocking stream that has not ended by the `deadline` causes an error.
    package borrowing func readToEnd(
        atMost limit: Int = .max, from path: String? = nil, until deadline: Instant? = nil
    ) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < limit {
            switch try read(maximumBytes: min(limit - bytes.count, 1 << 16), from: path) {
            case .bytes(let more): bytes += more
            case .wouldBlock:
                if let deadline, Instant.now >= deadline {
                    throw SystemError(call: "read", subject: path, number: .timedOut)
                }
                _ = try Poll.wait(for: [rawValue], until: deadline)
            case .ended: return bytes
            }
        }
        return bytes
    }

    /// Writes as many of the bytes as the stream accepts.
    ///
    /// Call ``SignalPipe/ignoreBrokenPipes()`` first. Otherwise a write to a closed stream kills
    /// this process with `SIGPIPE`.
    ///
    /// - Throws: ``SystemError``, if the descriptor cannot be written to.
    package borrowing func write(_ bytes: ArraySlice<UInt8>) throws(SystemError)
        -> StreamWriteResult
    {
        try writeOnce(bytes, to: rawValue)
    }

    /// Writes all the bytes, waits for as long as that takes, and names `path` in any error.
    package borrowing func write(all bytes: [UInt8], to path: String? = nil) throws(SystemError) {
        try writeAll(bytes, to: rawValue, path: path)
    }
}

func writeAll(_ bytes: [UInt8], to descriptor: CInt, path: String? = nil) throws(SystemError) {
    var rest = bytes[...]
    while !rest.isEmpty {
        switch try writeOnce(rest, to: descriptor, path: path) {
        case .written(let count): rest.removeFirst(count)
        case .wouldBlock: _ = Poll.isWritable(descriptor, until: nil)
        case .ended: throw SystemError(call: "write", subject: path, number: .brokenPipe)
        }
    }
}

/// Makes a single `write` call on a raw descriptor, which may accept only some of the bytes.
///
/// If the descriptor belongs to a file, pass its `path`, so that an error names the file.
func writeOnce(_ bytes: ArraySlice<UInt8>, to descriptor: CInt, path: String? = nil)
    throws(SystemError) -> StreamWriteResult
{
    let count = retryingOnInterrupt {
        unsafe bytes.withUnsafeBytes { buffer in
            unsafe Glibc.write(descriptor, buffer.baseAddress, buffer.count)
        }
    }
    guard count == -1 else { return .written(count) }
    let number = ErrorNumber.last
    if number == .wouldBlock { return .wouldBlock }
    if number == .brokenPipe { return .ended }
    throw SystemError(call: "write", subject: path, number: number)
}
