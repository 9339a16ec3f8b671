internal import RaftGuard
internal import RaftPOSIX

/// What systemd last reported about a unit, as far as it is needed to interpret the unit's control
/// group.
struct UnitObservation {
    /// A summary of the processes in a unit's control group, which can change without a signal from
    /// systemd.
    struct ControlGroupContents: Equatable {
        /// What kind of processes are in the control group.
        ///
        /// The value is `nil` unless the unit has `RemainAfterExit=yes`.
        var processes: UnitStatus.ProcessSummary?
        /// Whether the unit's work runs in a Docker container, so that only `ExecStop=` can end it.
        var isContainer = false
    }

    /// The names of the systemd properties that ``init(_:property:)`` reads.
    static let properties = ["Type", "RemainAfterExit", "ExecStart", "ExecStop", "ControlPID"]

    private let phase: SystemdUnitState
    private let remainsAfterExit: Bool
    private let hasStopCommand: Bool
    private let controlProcess: ProcessID?
    /// The process that ran `ExecStart=`.
    ///
    /// The value is `nil` unless the unit has `Type=forking` and is running.
    private let startProcess: ProcessID?

    /// The contents of the control group at the time of systemd's reply.
    var contents = ControlGroupContents()

    init(_ phase: SystemdUnitState, property: (String) -> BusValue) {
        func process(_ value: BusValue) -> ProcessID? {
            ProcessID(rawValue: CInt(truncatingIfNeeded: value.number))
        }
        self.phase = phase
        remainsAfterExit = property("RemainAfterExit").number != 0
        hasStopCommand = !property("ExecStop").list.isEmpty
        controlProcess = process(property("ControlPID"))
        let hasForked = property("Type").text == "forking" && phase.subState == "running"
        startProcess = hasForked ? process(property("ExecStart")[0][7]) : nil
    }

    /// Whether the control group has to be read, because the unit could have a dead daemon or run a
    /// container.
    var needsInspection: Bool {
        guard !phase.hasEnded else { return false }
        return remainsAfterExit || hasStopCommand
    }

    func inspect(_ group: ControlGroup) -> ControlGroupContents {
        var contents = ControlGroupContents()
        guard needsInspection else { return contents }
        contents.isContainer =
            hasStopCommand && group.containsOnlyDockerClient(ignoring: controlProcess)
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
    func mustSpareFromKill(_ contents: ControlGroupContents) -> Bool? {
        guard !phase.isInTransition else { return nil }
        let isActiveWithoutProcess = phase.isExited && contents.processes == .empty
        return contents.isContainer || isActiveWithoutProcess
    }

    /// Returns whether to spare the unit from the kill, decided at the moment at which its stop
    /// begins.
    ///
    /// By then, this observation may be out of date. The result is `nil` if the earlier decision
    /// still applies.
    ///
    /// This differs from `mustSpareFromKill(_:)` for a unit that had no process. If such a unit now
    /// has a process, that process is most likely its `ExecStop=`, so the earlier decision is kept.
    func mustSpareFromKillWhenStopping(_ contents: ControlGroupContents) -> Bool? {
        guard phase.isExited else { return mustSpareFromKill(contents) }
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
