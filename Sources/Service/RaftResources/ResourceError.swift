internal import RaftPOSIX

/// An error that explains why this machine cannot hold a floating address or run a systemd unit,
/// and what to do about it.
package struct ResourceError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// Whether the error comes from a failed system call, so that another attempt may succeed.
    package let mayBeTransient: Bool

    package init(_ description: String, mayBeTransient: Bool = false) {
        self.description = description
        self.mayBeTransient = mayBeTransient
    }

    /// Runs `body`, and converts a failed system call into a `ResourceError` whose message begins
    /// with `subject`.
    static func wrappingSystemErrors<Success>(
        for subject: @autoclosure () -> String, _ body: () throws(SystemError) -> Success
    ) throws(ResourceError) -> Success {
        do {
            return try body()
        } catch {
            throw ResourceError("\(subject()): \(error)", mayBeTransient: true)
        }
    }
}
