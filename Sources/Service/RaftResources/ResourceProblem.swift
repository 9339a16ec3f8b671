internal import RaftPOSIX

/// Why this machine cannot hold an address or a unit, and what to do about it.
package struct ResourceProblem: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    /// Whether a system call has failed, so that another attempt may succeed.
    package let mayPass: Bool

    package init(_ description: String, mayPass: Bool = false) {
        self.description = description
        self.mayPass = mayPass
    }

    /// Makes system calls, and converts their errors.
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
