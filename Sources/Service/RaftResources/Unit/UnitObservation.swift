internal import RaftGuard
internal import RaftPOSIX

/// A unit's latest state from systemd, together with a summary of its processes.
///
/// This is used to detect a dead daemon, and to decide whether the unit may be killed.
struct UnitObservation {
    /// A summary of the processes in a unit's control group, which can change without a signal from
    /// systemd.
    struct ControlGroupContents: Equatable {
        /// What kind of processes are in the control group.
        ///
        /// The value is `nil` unless the unit has `RemainAfterExit=yes`.
        var processes: UnitStatus.ProcessSummary?
        /// Whether the unit's work runs in a container, so that only `ExecStop=` can end it.
        var isContainer = false
    }

    /// The names of the systemd properties that ``init(_:property:)`` reads.
    static let properties = [
        "Type", "RemainAfterExit", "ExecStart", "ExecStop", "ControlPID", "MainPID",
    ]

    private let unitState: SystemdUnitState
    private let remainsAfterExit: Bool
    let hasStopCommand: Bool
    let mainProcess: ProcessID?
    private let controlProcess: ProcessID?
    /// The process that ran `ExecStart=`.
    ///
    /// The value is `nil` unless the unit has `Type=forking` and is running.
    private let startProcess: ProcessID?

    /// The contents of the control group at the time of systemd's reply.
    var contents = ControlGroupContents()

    init(_ unitState: SystemdUnitState, property: (String) -> BusValue) {
        func processID(_ value: BusValue) -> ProcessID? {
            ProcessID(rawValue: CInt(truncatingIfNeeded: value.number))
        }
        self.unitState = unitState
        remainsAfterExit = property("RemainAfterExit").number != 0
        hasStopCommand = !property("ExecStop").list.isEmpty
        mainProcess = processID(property("MainPID"))
        controlProcess = processID(property("ControlPID"))
        let hasForked = property("Type").text == "forking" && unitState.subState == "running"
        startProcess = hasForked ? processID(property("ExecStart")[0][7]) : nil
    }

    /// Whether the unit is still starting, in which case a stop skips its `ExecStop=`.
    var isStarting: Bool { unitState.activeState == "activating" }

    /// Whether the processes in the unit's control group have to be inspected.
    var needsInspection: Bool { !unitState.hasEnded }

    /// Returns whether `group` shows that this observation is out of date.
    func isOutdated(by group: ControlGroup) -> Bool {
        inspect(group) != contents || hasLostAllProcesses(in: group)
    }

    /// Returns whether a unit that needs a process to be active has none left.
    ///
    /// systemd signals that too, unless it has stopped answering.
    private func hasLostAllProcesses(in group: ControlGroup) -> Bool {
        guard ["active", "reloading"].contains(unitState.activeState), !remainsAfterExit else {
            return false
        }
        return group.isEmpty && (mainProcess?.state ?? .ended) == .ended
    }

    func inspect(_ group: ControlGroup) -> ControlGroupContents {
        var contents = ControlGroupContents()
        guard needsInspection else { return contents }
        contents.isContainer =
            hasStopCommand
            && group.containsOnlyContainerClient(main: mainProcess, ignoring: controlProcess)
        guard remainsAfterExit else { return contents }
        if group.isEmpty {
            contents.processes = .empty
        } else if let startProcess, group.containsProcess(detachedFrom: startProcess) {
            contents.processes = .daemon
        } else {
            contents.processes = .other
        }
        return contents
    }

    /// Returns whether the unit must be exempt from a kill, because only its `ExecStop=` can end
    /// its work.
    ///
    /// The result is `nil` while the unit is stopping or reloading, in which case the earlier
    /// decision still applies.
    func needsKillExemption(given contents: ControlGroupContents) -> Bool? {
        guard !unitState.isInTransition else { return nil }
        let isActiveWithoutProcess = unitState.isExited && contents.processes == .empty
        return contents.isContainer || isActiveWithoutProcess
    }

    /// Returns whether to exempt the unit from the kill, at the moment when its stop begins.
    ///
    /// The result is `nil` if the earlier decision still applies.
    ///
    /// This differs from `needsKillExemption(given:)` in one case. Suppose that systemd last
    /// reported the unit as `active (exited)`, but `contents` now shows a process. That process is
    /// most likely the unit's `ExecStop=`, so the earlier decision is kept.
    func needsKillExemptionAtStop(given contents: ControlGroupContents) -> Bool? {
        guard unitState.isExited else { return needsKillExemption(given: contents) }
        return contents.processes == .empty ? true : nil
    }
}

/// A unit's `ActiveState` and `SubState` as systemd reports them, and whether the unit has a job.
struct SystemdUnitState {
    let activeState: String
    let subState: String
    let hasJob: Bool

    /// Whether the unit is `active (exited)`.
    var isExited: Bool { subState == "exited" }

    var hasEnded: Bool {
        ["inactive", "failed"].contains(activeState) || subState == "auto-restart"
    }

    /// Whether the unit is stopping or reloading, or is about to, so that its stop or reload
    /// commands may be running.
    var isInTransition: Bool {
        let isAboutToChange = activeState == "active" && hasJob
        return ["deactivating", "reloading"].contains(activeState) || isAboutToChange
    }
}

extension SystemdUnitState {
    /// Creates the state from an entry in systemd's reply to `ListUnitsByNames`.
    init(_ entry: BusValue) {
        self.init(activeState: entry[3].text, subState: entry[4].text, hasJob: entry[7].number != 0)
    }
}
