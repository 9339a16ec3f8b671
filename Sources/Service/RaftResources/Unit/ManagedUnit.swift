internal import RaftGuard
internal import RaftPOSIX

/// One unit of a ``UnitDriver``, with its files, its control group, and what is known of its work.
///
/// `UnitWork` makes the decisions. This class supplies the facts, and carries the decisions out.
final class ManagedUnit {
    let gate: UnitGate
    private(set) var group: ControlGroup
    private(set) var work = UnitWork()
    var stopJobs: StopJobTracker

    /// The unit's settings and state when `raftd` started, which are empty in the guard process.
    private let initialSettings: UnitSettings

    init(_ unit: InstalledUnit, cluster: String) {
        gate = UnitGate(unit.name, cluster: cluster)
        group = ControlGroup(path: unit.controlGroup)
        initialSettings = unit.settings
        stopJobs = StopJobTracker(unit.name)
    }

    private func apply(_ changes: [MarkerChange]) {
        for change in changes {
            switch change {
            case .write(let marker, let text):
                try? FileUtilities.write(text, to: gate.path(of: marker))
            case .remove(let marker): try? FileUtilities.remove(gate.path(of: marker))
            }
        }
    }

    func spareRunningContainer() {
        let state = SystemdUnitState(
            initialSettings["ActiveState"].text, initialSettings["SubState"].text)
        var observation = UnitObservation(state) { initialSettings[$0] }
        observation.inspect(self)
        let changes = UnitWork.restoreSparing(of: observation)
        if !changes.isEmpty { try? makeDirectory() }
        apply(changes)
    }

    func openGate(environment: String) throws(SystemError) {
        try makeDirectory()
        try FileUtilities.write(environment, to: gate.environmentPath)
        try FileUtilities.write("", to: gate.path)
    }

    private func makeDirectory() throws(SystemError) {
        try FileUtilities.makeReadableDirectory("/run/raft")
        try FileUtilities.makeReadableDirectory(gate.directory)
    }

    /// Removes the gate file, and returns whether it is gone.
    func shutGate() -> Bool { (try? FileUtilities.remove(gate.path)) != nil }

    /// Finds the control group again, which a reload of systemd may have moved to another slice.
    func relocate() { group = group.relocated }

    func watchForWorkOutside() { apply(work.watchForWorkOutside(given: self)) }

    func checkForChange() -> Bool { work.checkForChange(given: self) }

    func updateSparingBeforeStop() { apply(work.updateSparingBeforeStop(given: self)) }

    func beginStop() { apply(work.beginStop(given: self)) }

    /// Kills the unit unless it is spared, and returns whether there was nothing to kill.
    func kill() -> Bool {
        let foundProcesses = !work.isSpared(given: self) && !group.kill()
        work.recordKill(foundProcesses: foundProcesses, given: self)
        return !foundProcesses
    }

    func record(_ traits: UnitTraits) { apply(work.record(traits, given: self)) }

    /// Records systemd's reply, and returns the unit's status with what systemd does not know.
    func record(_ reply: UnitReply) -> UnitStatus {
        if let reported = reply.controlGroup { group = reported }
        var status = reply.status
        switch reply.details {
        case .running(var observation):
            observation.inspect(self)
            status.processes = observation.contents.processes
            status.needsInspection = !observation.state.hasEnded
            status.hadDaemon = has(.daemon)
            apply(work.record(observation, given: self))
        case .stopping(let progress): apply(work.record(progress, given: self))
        }
        status.isStopRequested = stopJobs.takeStopRequest(
            hasStopJob: status.hasStopJob, boundUnits: reply.boundUnits)
        status.isSpared = work.isSpared(given: self)
        return status
    }

    func finish(isOwnRun: Bool) {
        try? FileUtilities.remove(gate.environmentPath)
        apply(work.finish(isOwnRun: isOwnRun))
        stopJobs = StopJobTracker(gate.unit)
    }
}

extension ManagedUnit: UnitFacts {
    var isGateOpen: Bool { FileUtilities.exists(gate.path) }
    var isEmpty: Bool { group.isEmpty }
    var hasContainerClient: Bool { group.containsContainerClient }

    func has(_ marker: UnitMarker) -> Bool { FileUtilities.exists(gate.path(of: marker)) }

    func text(of marker: UnitMarker) -> String? {
        try? FileUtilities.text(of: gate.path(of: marker), atMost: 64)
    }

    func hasOnlyContainerClient(main: CInt?, ignoring control: CInt?) -> Bool {
        group.containsOnlyContainerClient(
            main: main.flatMap(ProcessID.init(rawValue:)),
            ignoring: control.flatMap(ProcessID.init(rawValue:)))
    }

    func showsWorkOutside(main: CInt?) -> Bool {
        group.showsWorkOutside(main: main.flatMap(ProcessID.init(rawValue:)))
    }

    func hasProcess(detachedFrom starter: CInt) -> Bool {
        ProcessID(rawValue: starter).map(group.containsProcess(detachedFrom:)) ?? false
    }

    func hasEnded(_ process: CInt) -> Bool {
        (ProcessID(rawValue: process)?.state ?? .ended) == .ended
    }
}
