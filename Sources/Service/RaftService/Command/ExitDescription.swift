internal import RaftGuard
internal import RaftWire

/// What clients are told about the last end of the service.
///
/// No decision of the peer depends on this value.
struct ExitDescription: Hashable, Sendable {
    /// The exit status as a shell reports it, or `nil` if no process has run.
    private(set) var status: UInt32?

    private(set) var reason: CommandEnd.RunEndReason?

    /// A hint for the operator, or `nil` if there is nothing to add to the exit status.
    private(set) var advice: ServiceError?

    /// How a systemd unit ended the run, or `nil` if the run ended in another way.
    private(set) var unitFailure: UnitFailure?

    init() {}

    /// Describes the end of a run, whose latest health check may have failed with `checkError`.
    init(_ end: CommandEnd, checkError: ServiceError? = nil) {
        status = end.exit?.shellExitStatus
        reason = end.reason
        if end.reason == .check { advice = checkError }
        if end.isInBackground {
            advice = ServiceError("it goes into the background; start it in the foreground")
        }
        if !end.cause.isEmpty { advice = ServiceError("it \(end.cause)") }
        unitFailure = end.unit.map {
            UnitFailure(unit: $0.name, event: $0.isPlainExit ? nil : $0.event)
        }
    }
}
