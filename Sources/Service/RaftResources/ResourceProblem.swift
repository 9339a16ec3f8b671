internal import RaftPOSIX

/// An error that explains why this machine cannot hold a floating address or run a systemd unit,
/// and what to do about it.
package struct ResourceProblem: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// Whether the error comes from a failed system call, so that another attempt may succeed.
    package let mayPass: Bool

    package init(_ description: String, mayPass: Bool = false) {
        self.description = description
        self.mayPass = mayPass
    }

    /// Runs `body`, and converts a failed system call into a `ResourceError` whose message begins
    /// with `subject`.
    static func calling<Success>(
        for subject: @autoclosure () -> String, _ body: () throws(SystemError) -> Success
    ) throws(ResourceProblem) -> Success {
        do {
            return try body()
        } catch {
            throw ResourceProblem("\(subject()): \(error)", mayPass: true)
        }
    }
}
