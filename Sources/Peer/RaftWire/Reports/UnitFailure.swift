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

extension UnitFailure: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        guard let unit = try fields.textIfPresent(key) else { return nil }
        return UnitFailure(unit: unit, event: try fields.textIfPresent("unitEvent"))
    }

    func write(to fields: inout FieldWriter, _ key: String) {
        fields.write(unit, key)
        fields.writeIfPresent(event, "unitEvent")
    }
}
