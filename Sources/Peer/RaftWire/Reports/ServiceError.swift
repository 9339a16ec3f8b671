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

/// A datagram has the ``ServiceError/checkOutput`` in a field of its own.
extension ServiceError: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.textIfPresent(key).map { ServiceError($0) }
    }

    func write(to fields: inout FieldWriter, _ key: String) {
        fields.write(fields.isPrinting ? description : summary, key)
    }
}

extension ServiceError? {
    /// The check's output, for a row in a report's table.
    ///
    /// Setting it has no effect without an error, so that row must follow the row of the error.
    var checkOutput: String? {
        get { self?.checkOutput }
        set { self?.checkOutput = newValue }
    }
}
