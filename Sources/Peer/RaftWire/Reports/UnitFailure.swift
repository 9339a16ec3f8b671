/// How a systemd unit has ended the service's last run, as part of a ``CommandReport``.
package struct UnitFailure: Hashable, Sendable {
    /// The unit whose journal explains the failure, such as `nginx.service`.
    package let unit: String

    /// What happened to the service, as a phrase for people such as `has stopped`.
    ///
    /// It is `nil` if the service simply exited with ``CommandReport/lastStatus``. For other
    /// events, such as a daemon that has vanished, that status may be only a placeholder.
    package let event: String?

    package init(unit: String, event: String?) {
        self.unit = unit
        self.event = event
    }
}

extension FieldReader {
    func unitFailure() throws(WireError) -> UnitFailure? {
        guard let unit = try textIfPresent("failedUnit") else { return nil }
        return UnitFailure(unit: unit, event: try textIfPresent("unitEvent"))
    }
}

extension FieldWriter {
    mutating func writeUnitFailure(_ failure: UnitFailure?) {
        writeIfPresent(failure?.unit, "failedUnit")
        writeIfPresent(failure?.event, "unitEvent")
    }
}
