internal import RaftGuard

// Translates the guard's requests into calls to systemd, and systemd's replies into statuses.

extension UnitRequest {
    /// Returns the calls whose replies are needed before the units may be started.
    static func callsBeforeStart(of units: [UnitName]) -> [BusCall] {
        FailedSockets(units: units).queries + calls(toRead: OutsideWorkWatch.properties, of: units)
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
                + callsToReadProperties(["RestartForceExitStatus", "RuntimeMaxUSec"])
                + callsToReadProperties(UnitObservation.properties)
                + callsToReadProperties(OutsideWorkWatch.properties)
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

extension UnitStatus {
    /// Creates a status from an entry in systemd's reply to `ListUnitsByNames` and from the unit's
    /// properties.
    init(_ unit: UnitName, _ entry: BusValue, property: (String) -> BusValue) {
        let state: UnitRunState =
            switch entry[3].text {
            case "inactive", "failed": .inactive
            case "active", "reloading", "refreshing": .active
            case _: entry[4].text == "auto-restart" ? .awaitingRestart : .changing
            }
        self.init("\(unit)", state, hasJob: entry[7].number != 0)
        hasStopJob = entry[8].text == "stop"
        process = UInt32(truncatingIfNeeded: property("MainPID").number)
        restarts = UInt32(truncatingIfNeeded: property("NRestarts").number)
        let delay = min(property("RestartUSec").number, UInt64(Int64.max))
        restartDelay = .microseconds(delay)
        let afterFailure = ["on-failure", "on-abnormal", "on-abort", "on-watchdog"]
        let forcesRestarts = property("RestartForceExitStatus").list.contains { !$0.list.isEmpty }
        restartsOnlyAfterFailure =
            afterFailure.contains(property("Restart").text) && !forcesRestarts
        hasRuntimeLimit = ![0, .max].contains(property("RuntimeMaxUSec").number)
        isForking = property("Type").text == "forking"
        let result = property("Result").text
        failure = ["", "success"].contains(result) ? nil : result
        // The code is 1 after an exit, and higher after a signal (`waitid(2)`).
        let value = UInt32(truncatingIfNeeded: property("ExecMainStatus").number)
        exit = property("ExecMainCode").number > 1 ? .signal(value) : .status(value)
    }
}
