internal import RaftGuard

// Translates the guard's requests into calls to systemd.

extension UnitRequest {
    /// Returns the calls whose replies are needed before the units may be started.
    static func callsBeforeStart(of units: [UnitName]) -> [BusCall] {
        FailedSockets(units: units).queries + calls(toRead: UnitTraits.properties, of: units)
    }

    private static func calls(toRead properties: [String], of units: [UnitName]) -> [BusCall] {
        units.flatMap { unit in properties.map { .getProperty($0, of: unit) } }
    }

    func calls(about units: [UnitName]) -> [BusCall] {
        func callsToReadProperties(_ names: [String]) -> [BusCall] {
            Self.calls(toRead: names, of: units)
        }
        // systemd counts a kill as a failure, and a few quick starts would hit the unit's start
        // limit.
        let reset = units.map { BusCall.managerMethodCall("ResetFailedUnit", "\($0)") }
        switch self {
        case .start:
            return reset + units.map { .managerMethodCall("StartUnit", "\($0)", "replace") }
                + Self.queryStatus.calls(about: units)
        case .queryStatus:
            // The calls are in this order so that a restart between two of them is not counted
            // twice.
            return callsToReadProperties(["NRestarts"]) + [
                .listUnits(units), .getProperty("SystemState"),
            ]
                + callsToReadProperties(["Result", "MainPID", "ExecMainCode", "ExecMainStatus"])
                + callsToReadProperties(["ControlGroup", "Restart", "RestartUSec"])
                + callsToReadProperties(["RestartUSecNext", "RestartForceExitStatus"])
                + callsToReadProperties(["RuntimeMaxUSec", "BindsTo"])
                + callsToReadProperties(UnitObservation.properties)
                + callsToReadProperties(UnitTraits.properties)
        case .stop(let resets):
            return units.map { .managerMethodCall("StopUnit", "\($0)", "replace") }
                + callsToReadProperties(["ControlGroup"])
                + Self.queryStopProgress(resets: resets).calls(about: units)
        case .stopIgnoringOrder(let names, let resets):
            return names.map { .managerMethodCall("StopUnit", $0, "ignore-dependencies") }
                + Self.queryStopProgress(resets: resets).calls(about: units)
        case .queryStopProgress(let resets):
            return [.listUnits(units), .listJobs, .ownUnitName]
                + units.map { .listUnitsOrdered(after: $0) }
                + callsToReadProperties(["ExecStop", "Result"])
                + (resets ? reset : [])
        }
    }
}
