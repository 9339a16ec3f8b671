/// A period during which a leader was not running the service, as recorded by that leader.
///
/// `raftctl` up to 0.9.0 reads these periods instead of an ``OutageRecord``.
package struct ServiceDowntime: Hashable, Sendable {
    package enum Cause: String, Sendable {
        case failed, lease, stopped
        /// The guard process has died, which ends the service.
        case lostGuard
        /// The units have no process, and systemd does not answer.
        case systemdSilent

        package init(_ cause: Outage.Cause, isFromFailedCheck: Bool) {
            self =
                switch cause {
                case .failed, .start, .check, .checkTimeout, .address: .failed
                case .lease, .silent, .died: .lease
                case .lostGuard: .lostGuard
                case .systemdSilent: .systemdSilent
                case .paused where isFromFailedCheck: .failed
                default: .stopped
                }
        }

        /// Whether something on the leader's machine has gone wrong, and may do so again at once.
        package var isFailure: Bool { self != .lease && self != .stopped }
    }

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

// An earlier release reads an unknown cause as `stopped`, which would make a lost guard look like a
// planned stop. So such a cause is sent as `failed`, with a flag of its own name.
extension ServiceDowntime: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        var cause = Cause(rawValue: try fields.text("cause")) ?? .stopped
        if try fields.flagIfPresent("lostGuard") { cause = .lostGuard }
        if try fields.flagIfPresent("systemdSilent") { cause = .systemdSilent }
        self.init(
            cause,
            from: try fields.milliseconds("from"), until: try fields.millisecondsIfPresent("until"),
            isFromFailedCheck: try fields.flagIfPresent("check"))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write((cause.isFailure ? .failed : cause).rawValue, "cause")
        fields.writeIfSet(cause == .lostGuard, "lostGuard")
        fields.writeIfSet(cause == .systemdSilent, "systemdSilent")
        try fields.write(from, "from")
        try fields.writeIfPresent(until, "until")
        fields.writeIfSet(isFromFailedCheck, "check")
    }
}
