internal import Raft
internal import RaftCommandLine
package import RaftGuard
package import RaftPOSIX

/// Performs the actions that RaftGuard's `UnitController` decides on for the systemd units of the
/// service.
///
/// The driver works in three places:
///
/// - In `/run/raft`, it creates and removes the gate files that allow the units to start (see
///   ``UnitGate``).
/// - In the units' control groups, it inspects and kills processes directly, so a kill does not
///   depend on systemd.
/// - Over D-Bus, it sends requests to systemd, and turns the replies into `UnitEvent` values.
///
/// The driver also decides which units are spared from a kill. If a unit is active without a
/// process or runs only a container's client, only its `ExecStop=` can end its work. The driver
/// creates a marker file for such a unit. The guard, `raftd` and the `ExecStopPost=` of
/// `raftd@NAME` all check that file before they kill the unit.
///
/// No method blocks or starts a process.
package final class UnitDriver {
    private let gates: [UnitGate]
    private let variables: String

    /// The control group of each unit.
    ///
    /// The paths can change, because a reload of systemd may move a unit to another slice.
    private var groups: [ControlGroup]

    /// The settings and states that the units had when `raftd` started.
    ///
    /// In the guard process, each entry is empty.
    private let initialSettings: [UnitSettings]

    /// What systemd last reported about each unit.
    ///
    /// The array is empty unless the driver is monitoring running units.
    private var observations: [UnitObservation] = []

    /// What has been seen of each unit's work outside its control group during the current run.
    private var watches: [OutsideWorkWatch]

    /// What has been seen of each unit's stop.
    ///
    /// The array is empty until a stop begins.
    private var evidence: [UnitEndEvidence] = []

    /// Whether this driver has started the units, and is not just ending what was left behind.
    private var hasOpenedGates = false

    private var connection: SystemdConnection?

    /// The D-Bus calls that make up the pending request.
    private var calls: [BusCall] = []

    /// The replies to `calls` that have arrived so far.
    private var replies: [BusMessage] = []

    /// Creates a driver for the given units, which receive `cluster` and the peer's `id` as
    /// environment variables.
    package init(_ units: [InstalledUnit], cluster: String, id: String) {
        gates = units.map { UnitGate($0.name, cluster: cluster) }
        groups = units.map { ControlGroup(path: $0.controlGroup) }
        initialSettings = units.map(\.settings)
        watches = units.map { _ in OutsideWorkWatch() }
        variables = "RAFT_CLUSTER=\(cluster.quotedForEnvironmentFile)\nRAFT_ID=\(id)\n"
    }

    /// The file descriptor to wait on before calling ``receiveEvents()``.
    ///
    /// The value is `nil` while there is no connection to systemd.
    package var descriptor: CInt? { connection?.descriptor }

    /// Whether an earlier `raftd` started the units and exited before they had ended.
    package var wereAbandoned: Bool { gates.contains { FileUtilities.exists($0.environmentPath) } }

    /// Exempts units from the kill if they are still running a container when `raftd`
    /// starts.
    ///
    /// Only a unit's `ExecStop=` can stop its container, so the unit must not be killed.
    ///
    /// The previous `raftd` recorded these exemptions in marker files. They have to be created
    /// again, because systemd has since emptied the runtime directory.
    package func exemptRunningContainerUnitsFromKill() {
        for (index, settings) in initialSettings.enumerated() {
            let state = SystemdUnitState(
                activeState: settings["ActiveState"].text, subState: settings["SubState"].text,
                hasJob: false)
            let observation = UnitObservation(state) { settings[$0] }
            guard observation.inspect(groups[index]).isContainer else { continue }
            try? makeDirectory(of: gates[index])
            setExemptFromKill(true, for: gates[index])
        }
    }

    /// Performs an action, and returns the events that result immediately.
    ///
    /// Later replies from systemd arrive through ``receiveEvents()``.
    package func perform(_ action: UnitAction) -> [UnitEvent] {
        switch action {
        case .openGate(let term):
            hasOpenedGates = true
            do { try openGates(in: term) } catch { return [.refused("\(error)")] }
        case .shutGate: _ = shutGates()
        case .kill: return [kill()]
        case .inspectControlGroups:
            watchForWorkOutside()
            return zip(observations, groups).contains { $0.isOutdated(by: $1) } ? [.changed] : []
        case .searchForWork: return [searchForWork()]
        // The start itself follows the replies, in `processReplies()`.
        case .sendRequest(.start): return send(UnitRequest.callsBeforeStart(of: units))
        case .sendRequest(let request): return send(request.calls(about: units))
        case .finish:
            disconnect()
            for (gate, end) in zip(gates, evidence) where hasOpenedGates && !end.wasKilled {
                try? FileUtilities.remove(gate.daemonMarkerPath)
            }
            hasOpenedGates = false
            observations = []
            evidence = []
            watches = gates.map { _ in OutsideWorkWatch() }
            for gate in gates {
                try? FileUtilities.remove(gate.environmentPath)
                try? FileUtilities.remove(gate.outsideWorkMarkerPath)
                try? FileUtilities.remove(gate.unconfinedMarkerPath)
            }
        }
        return []
    }

    private func kill() -> UnitEvent {
        var isEmpty = shutGates()
        for (index, gate) in gates.enumerated() {
            let isSpared = FileUtilities.exists(gate.doNotKillMarkerPath)
            let foundProcesses = !isSpared && !groups[index].kill()
            evidence[index].recordKill(foundProcesses: foundProcesses)
            if FileUtilities.exists(gate.outsideWorkMarkerPath) {
                evidence[index].hasWorkOutside = true
            }
            if foundProcesses { isEmpty = false }
        }
        return .killed(
            isEmpty: isEmpty, mayHaveLeftWork: evidence.contains(where: \.mayHaveLeftWork))
    }

    /// Looks for work outside a unit's control group, just before the unit is stopped or killed.
    private func gatherEvidence(at index: Int) -> UnitEndEvidence {
        let gate = gates[index]
        let group = groups[index]
        let observation = observations.isEmpty ? nil : observations[index]
        let marker = try? FileUtilities.read(gate.doNotKillMarkerPath, atMost: 64)
        // A one-shot unit without an `ExecStop=` has nothing that even an orderly stop would end.
        let needsStopCommand = marker != nil && observation?.hasStopCommand != false
        var evidence = UnitEndEvidence()
        evidence.mayFinishStopCommands = marker?.isEmpty == true && observation?.isStarting != true
        evidence.hasWorkOutside =
            needsStopCommand || group.showsWorkOutside(main: observation?.mainProcess)
        if evidence.hasWorkOutside { try? FileUtilities.write("", to: gate.outsideWorkMarkerPath) }
        return evidence
    }

    private func makeDirectory(of gate: UnitGate) throws(SystemError) {
        try FileUtilities.makeReadableDirectory("/run/raft")
        try FileUtilities.makeReadableDirectory(gate.directory)
    }

    private func openGates(in term: Term) throws(SystemError) {
        for gate in gates {
            try makeDirectory(of: gate)
            try FileUtilities.write(variables + "RAFT_TERM=\(term)\n", to: gate.environmentPath)
            try FileUtilities.write("", to: gate.path)
        }
    }

    /// Removes the gate files so that the units cannot start, and returns whether all of them are
    /// gone.
    private func shutGates() -> Bool {
        groups = groups.map(\.relocated)
        // The processes may have changed since the last inspection.
        for (index, unit) in observations.enumerated() where FileUtilities.exists(gates[index].path)
        {
            guard let isSpared = unit.needsKillExemptionAtStop(given: unit.inspect(groups[index]))
            else { continue }
            setExemptFromKill(isSpared, for: gates[index], isStarting: unit.isStarting)
        }
        if evidence.isEmpty || gates.contains(where: { FileUtilities.exists($0.path) }) {
            evidence = gates.indices.map(gatherEvidence)
        }
        return gates.map { try? FileUtilities.remove($0.path) }.allSatisfy { $0 != nil }
    }

    /// Creates or removes the marker file that exempts a unit from being killed.
    ///
    /// The file is empty once the unit has finished starting. `raftd` needs to know that if the guard
    /// dies, because systemd skips the `ExecStop=` of a unit that is still starting.
    private func setExemptFromKill(_ isSpared: Bool, for gate: UnitGate, isStarting: Bool = false) {
        try? isSpared
            ? FileUtilities.write(isStarting ? "starting\n" : "", to: gate.doNotKillMarkerPath)
            : FileUtilities.remove(gate.doNotKillMarkerPath)
    }

    /// The processes in the units' control groups, excluding those in subgroups.
    package var processes: [ProcessID] { groups.flatMap(\.processes) }
}

// What can be found out about the units' work while systemd does not answer.
extension UnitDriver {
    private func searchForWork() -> UnitEvent {
        groups = groups.map(\.relocated)
        watchForWorkOutside()
        let markers = gates.flatMap {
            [$0.doNotKillMarkerPath, $0.outsideWorkMarkerPath, $0.unconfinedMarkerPath]
        }
        let mayHaveWorkOutside =
            watches.contains(where: \.mayHaveWorkOutside)
            || markers.contains(where: FileUtilities.exists)
        return .searched(mayHaveWork: mayHaveWorkOutside || !groups.allSatisfy(\.isEmpty))
    }

    /// Updates the watches and their marker files.
    ///
    /// `settings` returns the reply to a call, if systemd has just sent the units' settings.
    private func watchForWorkOutside(settings: ((BusCall) -> BusValue)? = nil) {
        for (index, gate) in gates.enumerated() {
            let wasUnconfined = watches[index].mayHaveWorkOutside
            if let settings {
                watches[index].recordSettings { settings(.getProperty($0, of: gate.unit)) }
            }
            let observation = observations.isEmpty ? nil : observations[index]
            watches[index].inspect(groups[index], of: observation)
            guard watches[index].mayHaveWorkOutside != wasUnconfined else { continue }
            try? wasUnconfined
                ? FileUtilities.remove(gate.unconfinedMarkerPath)
                : FileUtilities.write("", to: gate.unconfinedMarkerPath)
        }
    }
}

// Requests to systemd, and the handling of its replies.
extension UnitDriver {
    private var units: [UnitName] { gates.map(\.unit) }

    private func send(_ newCalls: [BusCall]) -> [UnitEvent] {
        guard let connection = connection ?? (try? SystemdConnection()) else {
            return [.disconnected]
        }
        self.connection = connection
        calls = newCalls
        replies = []
        connection.queue(calls)
        return receiveEvents()
    }

    private func disconnect() {
        connection = nil
        calls = []
        replies = []
    }

    /// Reads the replies and signals that systemd has sent, and returns the resulting events.
    package func receiveEvents() -> [UnitEvent] {
        guard let connection else { return [] }
        guard let messages = try? connection.sendAndReceive() else {
            disconnect()
            return [.disconnected]
        }
        replies += messages.filter { $0.kind != .signal }
        let paths = messages.isEmpty ? [] : units.map(\.objectPath)
        let hasChanged = messages.contains { paths.contains($0.path) || $0.member == "JobRemoved" }
        let isAnswered = !calls.isEmpty && replies.count >= calls.count
        return (isAnswered ? processReplies() : []) + (hasChanged ? [.changed] : [])
    }

    /// Updates the marker files that exempt units from being killed.
    ///
    /// A unit is exempt if it has no process or runs only a container's client. The decision is
    /// stored in files so that every process that could kill the units sees it.
    ///
    /// A unit cannot become exempt once its stop has begun and its gate file is gone. Otherwise a
    /// killed unit would be spared as soon as its `ExecStop=` runs such a client.
    private func updateDoNotKillMarkers(_ states: [SystemdUnitState], isWatching: Bool) {
        for (index, state) in states.enumerated() {
            let gate = gates[index]
            if state.hasEnded {
                setExemptFromKill(false, for: gate)
            } else if isWatching, FileUtilities.exists(gate.path) {
                let unit = observations[index]
                if let isSpared = unit.needsKillExemption(given: unit.contents) {
                    setExemptFromKill(isSpared, for: gate, isStarting: unit.isStarting)
                }
            } else if !state.isInTransition, !state.isExited, !groups[index].containsContainerClient
            {
                // The unit has started again since it was spared.
                setExemptFromKill(false, for: gate)
            }
        }
    }

    /// Converts systemd's replies into events with the status of each unit, once all replies to the
    /// pending request have arrived.
    private func processReplies() -> [UnitEvent] {
        let exchanges = Array(zip(calls, replies))
        calls = []
        replies = []
        func replyValue(_ call: BusCall) -> BusValue {
            exchanges.first { $0 == call && $1.kind == .reply }?.1.body[0] ?? .list([])
        }
        if exchanges.first?.0 == .listFailedSockets {
            watchForWorkOutside(settings: replyValue)
            // The gate would stop only the units themselves, and not a mount that they require.
            guard gates.allSatisfy({ FileUtilities.exists($0.path) }) else {
                return send(UnitRequest.queryStatus.calls(about: units))
            }
            let repairs = FailedSockets(units: units).repairs(given: replyValue)
            return send(repairs + UnitRequest.start.calls(about: units))
        }
        let entries = replyValue(.listUnits(units)).list
        guard entries.count == units.count else {
            disconnect()
            return [.disconnected]
        }
        for (index, unit) in units.enumerated() {
            let group = replyValue(.getProperty("ControlGroup", of: unit)).text
            if !group.isEmpty {
                groups[index] = ControlGroup(path: InstalledUnit.cgroupMountPoint + group)
            }
        }
        let states = entries.map { SystemdUnitState($0) }
        let isWatching = exchanges.contains { call, _ in call == .getProperty("SystemState") }
        observations = []
        for index in gates.indices where isWatching {
            let unit = gates[index].unit
            var observation = UnitObservation(states[index]) {
                replyValue(.getProperty($0, of: unit))
            }
            observation.contents = observation.inspect(groups[index])
            observations.append(observation)
        }
        if isWatching { watchForWorkOutside(settings: replyValue) }
        updateDoNotKillMarkers(states, isWatching: isWatching)
        for index in evidence.indices where !isWatching {
            let unit = gates[index].unit
            evidence[index].recordStatus(
                isInactive: states[index].hasEnded,
                stopCommands: replyValue(.getProperty("ExecStop", of: unit)),
                result: replyValue(.getProperty("Result", of: unit)).text)
        }
        let jobs = replyValue(.listJobs).list.map {
            SystemdJobQueue.Job(
                unit: $0[1].text, type: $0[2].text, isRunning: $0[3].text == "running")
        }
        let queue = SystemdJobQueue(jobs, ownUnit: replyValue(.ownUnitName).text)
        let statuses = gates.enumerated().map { index, gate in
            var status = UnitStatus(gate.unit, entries[index]) {
                replyValue(.getProperty($0, of: gate.unit))
            }
            status.isSpared = FileUtilities.exists(gate.doNotKillMarkerPath)
            status.isStopDeadlocked = queue.isStopJobDeadlocked(for: status.name)
            status.stopsAfter = replyValue(.listUnitsOrdered(after: gate.unit)).texts
            if isWatching {
                status.processes = observations[index].contents.processes
                status.hadDaemon = FileUtilities.exists(gate.daemonMarkerPath)
                if status.processes == .daemon, !status.hadDaemon {
                    try? FileUtilities.write("", to: gate.daemonMarkerPath)
                }
                status.needsInspection = observations[index].needsInspection
            }
            return status
        }
        let isShuttingDown = replyValue(.getProperty("SystemState")).text == "stopping"
        let refusal = exchanges.first { $0.member == "StartUnit" && $1.kind == .error }
        let refused = isShuttingDown ? nil : refusal?.1.body[0].text
        return (refused.map { [.refused($0.printable)] } ?? [])
            + [.replied(statuses, isShuttingDown: isShuttingDown)]
    }
}

extension String {
    /// The string quoted and escaped as a value for a systemd `EnvironmentFile=`.
    ///
    /// The escaping works on Unicode scalars, because a `Character` can hide a quotation mark under
    /// a combining accent.
    var quotedForEnvironmentFile: String {
        let special = #"\"$`"#.unicodeScalars
        let escaped = unicodeScalars.map { special.contains($0) ? "\\\($0)" : "\($0)" }
        return "\"\(escaped.joined())\""
    }
}
