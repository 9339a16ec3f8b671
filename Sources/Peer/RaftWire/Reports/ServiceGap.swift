/// A time in which a leader's service did not run, as that leader remembers it.
package struct ServiceGap: Hashable, Sendable {
    package enum Cause: String, Sendable { case failed, lease, stopped }

    /// A service that fails sooner after its start was not back, so a crash loop is one gap.
    package static let leastRun = Duration.seconds(1)

    package var cause: Cause

    /// How long after the election the service ended.
    package let from: Duration

    /// How long after the election this leader started the service again; `nil` if it has not.
    package var until: Duration?

    package init(_ cause: Cause, from: Duration, until: Duration? = nil) {
        self.cause = cause
        self.from = from
        self.until = until
    }
}

extension ServiceGap: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            Cause(rawValue: try fields.text("cause")) ?? .stopped,
            from: try fields.milliseconds("from"), until: try fields.millisecondsIfPresent("until"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(cause.rawValue, "cause")
        try fields.write(from, "from")
        try fields.writeIfPresent(until, "until")
    }
}
