/// What is wrong with the service, in a part for everybody and a part that may hold a secret.
package struct ServiceError: Hashable, Sendable, CustomStringConvertible {
    /// Our own words, such as `exited with status 1`, which any client may read.
    package let summary: String

    /// The end of what a failed health check has printed, or `nil` if there is none.
    ///
    /// A check that fails may print its command, with a password. So only a client that may read
    /// the store gets this text.
    package var checkOutput: String?

    package init(_ summary: String, checkOutput: String? = nil) {
        self.summary = summary
        self.checkOutput = checkOutput
    }

    package var description: String { summary + (checkOutput.map { ": \($0)" } ?? "") }
}

extension FieldReader {
    func serviceError(_ summary: String, _ output: String) throws(WireError) -> ServiceError? {
        guard let summary = try textIfPresent(summary) else { return nil }
        return ServiceError(summary, checkOutput: try textIfPresent(output))
    }
}

extension FieldWriter {
    mutating func writeServiceError(_ error: ServiceError?, _ summary: String, _ output: String) {
        writeIfPresent(error?.summary, summary)
        writeIfPresent(error?.checkOutput, output)
    }
}
