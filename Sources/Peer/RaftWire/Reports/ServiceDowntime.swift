/// A period during which a leader was not running the service, as recorded by that leader.
package struct ServiceDowntime: Hashable, Sendable {
    package enum Cause: String, Sendable { case failed, lease, stopped }

    /// How long a restarted service must stay up to count as restored.
    ///
    /// If it fails sooner, the previous downtime continues, so a crash loop is reported as a single
    /// downtime.
    package static let minimumUptime = Duration.seconds(1)

    package var cause: Cause

    /// The time from the leader's election until the service stopped, or began to fail its check.
    package let from: Duration

    /// The time from the leader's election until it restarted the service.
    ///
    /// It is `nil` if that leader has not restarted the service.
    package var until: Duration?

    /// Whether `from` is the first of the failed health checks that ended the run.
    package let isFromFailedCheck: Bool

    package init(
        _ cause: Cause, from: Duration, until: Duration? = nil, isFromFailedCheck: Bool = false
    ) {
        self.isFromFailedCheck = isFromFailedCheck
        self.cause = cause
        self.from = from
        self.until = until
    }
}

extension ServiceDowntime: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            Cause(rawValue: try fields.text("cause")) ?? .stopped,
            from: try fields.milliseconds("from"), until: try fields.millisecondsIfPresent("until"),
            isFromFailedCheck: try fields.flagIfPresent("check"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(cause.rawValue, "cause")
        try fields.write(from, "from")
        try fields.writeIfPresent(until, "until")
        fields.writeIfSet(isFromFailedCheck, "check")
    }
}
