import Glibc

/// A value of `errno`, which says why a system call failed.
package struct ErrorNumber: RawRepresentable, Error, Hashable, Sendable, CustomStringConvertible {
    /// The value of `errno`, which is greater than zero.
    package let rawValue: CInt

    package init(rawValue: CInt) { self.rawValue = rawValue }

    /// The current value of this thread's `errno`, as set by the last call that failed.
    static var last: ErrorNumber { ErrorNumber(rawValue: errno) }

    /// The system's English message for the error, such as `Address already in use`.
    package var description: String {
        unsafe withUnsafeTemporaryAllocation(of: CChar.self, capacity: 128) { buffer in
            guard let text = buffer.baseAddress,
                unsafe strerror_r(rawValue, text, buffer.count) == 0
            else { return "error \(rawValue)" }
            return unsafe String(cString: text)
        }
    }
}

// The errors that callers need to distinguish. See `errno(3)` for their meanings.
extension ErrorNumber {
    package static let notPermitted = ErrorNumber(rawValue: EPERM)
    package static let notFound = ErrorNumber(rawValue: ENOENT)
    package static let connectionRefused = ErrorNumber(rawValue: ECONNREFUSED)
    package static let noSuchProcess = ErrorNumber(rawValue: ESRCH)
    package static let noChild = ErrorNumber(rawValue: ECHILD)
    package static let interrupted = ErrorNumber(rawValue: EINTR)
    package static let inputOutput = ErrorNumber(rawValue: EIO)
    package static let wouldBlock = ErrorNumber(rawValue: EAGAIN)
    package static let accessDenied = ErrorNumber(rawValue: EACCES)
    package static let exists = ErrorNumber(rawValue: EEXIST)
    package static let noSuchDevice = ErrorNumber(rawValue: ENODEV)
    package static let timedOut = ErrorNumber(rawValue: ETIMEDOUT)
    package static let notADirectory = ErrorNumber(rawValue: ENOTDIR)
    package static let isADirectory = ErrorNumber(rawValue: EISDIR)
    package static let invalidArgument = ErrorNumber(rawValue: EINVAL)
    package static let tooManyOpenFiles = ErrorNumber(rawValue: EMFILE)
    package static let tooManyOpenFilesInSystem = ErrorNumber(rawValue: ENFILE)
    package static let noSpace = ErrorNumber(rawValue: ENOSPC)
    package static let quotaExceeded = ErrorNumber(rawValue: EDQUOT)
    package static let readOnlyFileSystem = ErrorNumber(rawValue: EROFS)
    package static let brokenPipe = ErrorNumber(rawValue: EPIPE)
    package static let addressInUse = ErrorNumber(rawValue: EADDRINUSE)
    package static let addressNotAvailable = ErrorNumber(rawValue: EADDRNOTAVAIL)
}
