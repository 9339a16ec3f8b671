import Glibc

/// The error of a failed system call, with the name of the call and its `errno`.
///
/// `RaftPOSIX` wraps all the Linux system calls that the project makes, and its wrappers throw this
/// error. They share a few conventions:
///
/// - A call that is interrupted by a signal is retried, so callers do not see `EINTR`.
/// - Sockets and pipes are nonblocking, and descriptors are closed on `exec`.
/// - Each descriptor is owned by a ``FileDescriptor``, which closes it.
/// - A type that an event loop can wait for has a `descriptor` property to pass to ``Poll``.
/// - Expected outcomes, such as "no data yet", are returned as values instead of being thrown.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name of the system call that failed, such as `bind`.
    package let call: String

    /// What the failed call operated on, such as an address, a path or a socket option.
    ///
    /// The value is `nil` if there is nothing that would help the reader of the message.
    package let subject: String?

    package let number: ErrorNumber

    package init(call: String, subject: String? = nil, number: ErrorNumber) {
        self.call = call
        self.subject = subject
        self.number = number
    }

    /// Creates an error from the current value of `errno`.
    ///
    /// No other call may have changed `errno` since the call that failed.
    init(call: String, subject: String? = nil) {
        self.init(call: call, subject: subject, number: .last)
    }

    /// A one-line message, such as `bind 127.0.0.1:7001: Address already in use`.
    package var description: String {
        guard let subject else { return "\(call): \(number)" }
        return "\(call) \(subject): \(number)"
    }
}

/// Makes a system call that reports failure by returning −1, and retries it whenever a signal
/// interrupts it.
///
/// `call` and `subject` go into the error. `subject` is evaluated only if the call fails.
///
/// - Throws: ``SystemError`` for every error except `EINTR`.
@discardableResult
func systemCall<Result: SignedInteger & FixedWidthInteger>(
    _ call: String, _ subject: @autoclosure () -> String? = nil, _ body: () -> Result
) throws(SystemError) -> Result {
    let result = retryingOnInterrupt(body)
    guard result == -1 else { return result }
    let number = ErrorNumber.last
    throw SystemError(call: call, subject: subject(), number: number)
}

/// Makes a system call, retries it on `EINTR`, and returns its result.
///
/// If the result is −1, `errno` still holds the error of the call.
func retryingOnInterrupt<Result: SignedInteger & FixedWidthInteger>(_ body: () -> Result) -> Result
{
    while true {
        let result = body()
        guard result == -1, errno == EINTR else { return result }
    }
}
