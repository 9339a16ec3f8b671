import Glibc

/// A call that the system refused, and why.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name of the call, such as `bind`.
    package let call: String

    /// The address, the path or the option that the call was about, if that helps the reader.
    package let subject: String?

    package let number: ErrorNumber

    package init(call: String, subject: String? = nil, number: ErrorNumber) {
        self.call = call
        self.subject = subject
        self.number = number
    }

    /// The error of this thread's last call; no other call may have changed `errno` since.
    init(call: String, subject: String? = nil) {
        self.init(call: call, subject: subject, number: .last)
    }

    /// One line, such as `bind 127.0.0.1:7001: Address already in use`.
    package var description: String {
        guard let subject else { return "\(call): \(number)" }
        return "\(call) \(subject): \(number)"
    }
}

/// Makes a call that reports failure as −1, and repeats it as long as signals interrupt it.
///
/// The subject is computed only if the call fails.
///
/// - Throws: ``SystemError`` for every error except an interruption.
@discardableResult
func retrying<Result: SignedInteger & FixedWidthInteger>(
    _ call: String, _ subject: @autoclosure () -> String? = nil, _ body: () -> Result
) throws(SystemError) -> Result {
    let result = uninterrupted(body)
    guard result == -1 else { return result }
    let number = ErrorNumber.last
    throw SystemError(call: call, subject: subject(), number: number)
}

/// Repeats a call as long as signals interrupt it; after −1, `errno` is that of the call.
func uninterrupted<Result: SignedInteger & FixedWidthInteger>(_ body: () -> Result) -> Result {
    while true {
        let result = body()
        guard result == -1, errno == EINTR else { return result }
    }
}
