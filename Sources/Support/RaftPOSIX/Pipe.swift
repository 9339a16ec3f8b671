import CRaftSystem
import Glibc

/// A pipe whose two ends are nonblocking, and are not inherited by child processes.
///
/// To pass an end to a child process, use ``LaunchConfiguration/inheritedDescriptors``. Then close
/// this process's copy of that end, or the other end will not notice when the child closes it.
package struct Pipe: ~Copyable, Sendable {
    private var ends: DescriptorPair

    /// Creates a pipe with both ends open.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        ends = try DescriptorPair("pipe2") { unsafe csystem_pipe(&$0) }
    }

    /// Transfers ownership of the read end to the caller, which can be done only once.
    package mutating func takeReader() -> FileDescriptor { ends.takeFirst() }

    /// Transfers ownership of the write end to the caller, which can be done only once.
    package mutating func takeWriter() -> FileDescriptor { ends.takeSecond() }
}

/// A pair of connected Unix domain sockets, which form a two-way byte stream between two processes.
///
/// Both ends are nonblocking, and are not inherited by child processes. Data that was written
/// before one end was closed can still be read at the other end.
package struct SocketPair: ~Copyable, Sendable {
    private var ends: DescriptorPair

    /// Creates a socket pair with both ends open.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        let options = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        ends = try DescriptorPair("socketpair") {
            unsafe socketpair(AF_UNIX, CInt(bitPattern: options), 0, &$0)
        }
    }

    /// Transfers ownership of the first socket to the caller, which can be done only once.
    package mutating func takeFirst() -> FileDescriptor { ends.takeFirst() }

    /// Transfers ownership of the second socket to the caller, which can be done only once.
    package mutating func takeSecond() -> FileDescriptor { ends.takeSecond() }
}

/// The two descriptors of a pipe or a socket pair, each of which can be moved out once.
private struct DescriptorPair: ~Copyable, Sendable {
    private var first: FileDescriptor?
    private var second: FileDescriptor?

    init(_ call: String, _ open: (inout [CInt]) -> CInt) throws(SystemError) {
        var ends: [CInt] = [-1, -1]
        try systemCall(call) { open(&ends) }
        first = FileDescriptor(owning: ends[0])
        second = FileDescriptor(owning: ends[1])
    }

    mutating func takeFirst() -> FileDescriptor { Self.take(&first) }

    mutating func takeSecond() -> FileDescriptor { Self.take(&second) }

    private static func take(_ end: inout FileDescriptor?) -> FileDescriptor {
        guard let taken = end.take() else { preconditionFailure("this end was taken before") }
        return taken
    }
}
