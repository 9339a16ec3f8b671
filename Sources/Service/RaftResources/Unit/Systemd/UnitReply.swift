internal import RaftGuard

/// What systemd's replies to one request say about one unit.
struct UnitReply {
    enum Details {
        case running(UnitObservation)
        case stopping(UnitStopProgress)
    }

    private(set) var status: UnitStatus
    let details: Details

    /// The unit's control group, or `nil` if it has none or the request did not ask for it.
    let controlGroup: ControlGroup?

    /// The units in `BindsTo=`, if the request asked for them.
    let boundUnits: [String]

    /// Returns one reply for each unit, or `nil` if systemd has not listed them all.
    static func decode(_ exchange: BusExchange, to request: UnitRequest, about units: [UnitName])
        -> [UnitReply]?
    {
        let entries = exchange.value(of: .listUnits(units)).list
        guard entries.count == units.count else { return nil }
        let jobs = exchange.value(of: .listJobs).list.map {
            SystemdJobQueue.Job(
                unit: $0[1].text, type: $0[2].text, isRunning: $0[3].text == "running")
        }
        let queue = SystemdJobQueue(jobs, ownUnit: exchange.value(of: .ownUnitName).text)
        return zip(units, entries).map { unit, entry in
            var reply = UnitReply(
                to: request, about: unit, entry, property: exchange.properties(of: unit))
            reply.status.isStopDeadlocked = queue.isStopJobDeadlocked(for: "\(unit)")
            reply.status.stopsAfter = exchange.value(of: .listUnitsOrdered(after: unit)).texts
            return reply
        }
    }

    /// Decodes a unit's `entry` in the reply to `ListUnitsByNames`, and its properties.
    private init(
        to request: UnitRequest, about unit: UnitName, _ entry: BusValue,
        property: (String) -> BusValue
    ) {
        let state = SystemdUnitState(entry[3].text, entry[4].text, hasJob: entry[7].number != 0)
        status = UnitStatus(unit, state, property: property)
        status.hasStopJob = entry[8].text == "stop"
        boundUnits = property("BindsTo").texts
        let group = property("ControlGroup").text
        controlGroup =
            group.isEmpty ? nil : ControlGroup(path: InstalledUnit.cgroupMountPoint + group)
        switch request {
        case .start, .queryStatus: details = .running(UnitObservation(state, property: property))
        case .stop, .stopIgnoringOrder, .queryStopProgress:
            let commands = UnitStopProgress.Commands(property("ExecStop"))
            details = .stopping(
                UnitStopProgress(
                    state, commands: commands, hasTimedOut: status.failure == "timeout"))
        }
    }
}

extension UnitTraits {
    /// The names of the systemd properties that ``init(property:)`` reads.
    static let properties = ["RemainAfterExit", "ExecStart", "ExecStop", "ExecStopPost"]

    init(property: (String) -> BusValue) {
        self.init()
        remainsAfterExit = property("RemainAfterExit").number != 0
        hasStopCommand = !property("ExecStop").list.isEmpty
        hasStopPostCommand = !property("ExecStopPost").list.isEmpty
        var parser = ShellCommandParser()
        let lines = ["ExecStart", "ExecStop"].flatMap { property($0).list.map { $0[1].texts } }
        let commands = lines.flatMap { parser.commands(in: $0) }
        hasContainerCommand = commands.contains { DockerCommand.programs.contains($0.program) }
    }
}

extension UnitObservation {
    /// The names of the systemd properties that ``init(_:property:)`` needs besides the traits.
    static let properties =
        ["Type", "RemainAfterExit", "ExecStart", "ExecStop", "ControlPID", "MainPID"]

    init(_ state: SystemdUnitState, property: (String) -> BusValue) {
        func process(_ value: BusValue) -> CInt? {
            value.number == 0 ? nil : CInt(truncatingIfNeeded: value.number)
        }
        self.init(state, UnitTraits(property: property))
        mainProcess = process(property("MainPID"))
        controlProcess = process(property("ControlPID"))
        let hasForked = property("Type").text == "forking" && state.isRunning
        startProcess = hasForked ? process(property("ExecStart")[0][7]) : nil
    }
}

extension UnitStopProgress.Commands {
    /// Decodes the property `ExecStop`, in which the worst outcome of any command counts.
    init(_ property: BusValue) {
        let outcomes = property.list.map(Self.outcome)
        self = [.failed, .unfinished, .completed].first(where: outcomes.contains) ?? .absent
    }

    private static func outcome(of command: BusValue) -> Self {
        let ignoresFailure = command[2].number != 0
        // The code is 1 after an exit, and higher after a signal (`waitid(2)`).
        let code = command[8].number
        let status = command[9].number
        guard code != 0 else { return .unfinished }
        return code == 1 && (status == 0 || ignoresFailure) ? .completed : .failed
    }
}

extension UnitStatus {
    init(_ unit: UnitName, _ state: SystemdUnitState, property: (String) -> BusValue) {
        self.init("\(unit)", state.runState, hasJob: state.hasJob)
        process = UInt32(truncatingIfNeeded: property("MainPID").number)
        restarts = UInt32(truncatingIfNeeded: property("NRestarts").number)
        func duration(_ name: String) -> Duration {
            .microseconds(min(property(name).number, UInt64(Int64.max)))
        }
        restartDelay = duration("RestartUSec")
        // systemd before 254 lacks this property. In any other state, it is about a later crash.
        if state.runState == .awaitingRestart, duration("RestartUSecNext") > restartDelay {
            grownRestartDelay = duration("RestartUSecNext")
        }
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
