internal import RaftGuard
internal import RaftPOSIX

/// What systemd has last said about a unit, as far as it decides how to read its control group.
struct UnitObservation {
    /// What matters about the processes of the unit; systemd does not say when this changes.
    struct Contents: Equatable {
        /// `nil` unless the unit stays active without processes.
        var processes: UnitStatus.Processes?
        /// Whether only `ExecStop=` can end the unit's work, because that is a Docker container.
        var isContainer = false
    }

    /// The properties that ``init(_:property:)`` reads.
    static let properties = ["Type", "RemainAfterExit", "ExecStart", "ExecStop", "ControlPID"]

    private let phase: UnitPhase
    private let remainsAfterExit: Bool
    private let hasStopCommand: Bool
    private let control: ProcessID?
    /// The process that ran `ExecStart=`, if the unit is one that forks, and still runs.
    private let starter: ProcessID?

    /// The contents of the control group when systemd answered.
    var contents = Contents()

    init(_ phase: UnitPhase, property: (String) -> BusValue) {
        func process(_ value: BusValue) -> ProcessID? {
            ProcessID(rawValue: CInt(truncatingIfNeeded: value.number))
        }
        self.phase = phase
        remainsAfterExit = property("RemainAfterExit").number != 0
        hasStopCommand = !property("ExecStop").list.isEmpty
        control = process(property("ControlPID"))
        let hasForked = property("Type").text == "forking" && phase.subState == "running"
        starter = hasForked ? process(property("ExecStart")[0][7]) : nil
    }

    /// Whether the contents of the control group can matter.
    var needsInspection: Bool { !phase.hasEnded && (remainsAfterExit || hasStopCommand) }

    func inspect(_ group: ControlGroup) -> Contents {
        var contents = Contents()
        guard needsInspection else { return contents }
        contents.isContainer = hasStopCommand && group.holdsOnlyDockerClient(besides: control)
        guard remainsAfterExit else { return contents }
        if group.isEmpty {
            contents.processes = .empty
        } else if let starter, group.holdsProcess(detachedFrom: starter) {
            contents.processes = .daemon
        } else {
            contents.processes = .other
        }
        return contents
    }

    /// Whether a kill must spare the unit; `nil` if the earlier decision stands.
    func mustSpare(_ contents: Contents) -> Bool? {
        guard !phase.isInTransition else { return nil }
        return contents.isContainer || phase.isExited && contents.processes == .empty
    }

    /// The same for the moment at which the gate is shut, when this observation may be out of date.
    ///
    /// A process in a unit that had none is then most likely its `ExecStop=`.
    func mustSpareAtStop(_ contents: Contents) -> Bool? {
        guard phase.isExited else { return mustSpare(contents) }
        return contents.processes == .empty ? true : nil
    }
}

/// The state of a unit in systemd's own words.
struct UnitPhase {
    let activeState: String
    let subState: String
    let hasJob: Bool

    /// Whether the unit is `active (exited)`.
    var isExited: Bool { subState == "exited" }

    var hasEnded: Bool {
        ["inactive", "failed"].contains(activeState) || subState == "auto-restart"
    }

    /// Whether the unit stops or reloads, or is about to, so that its commands may be running.
    var isInTransition: Bool {
        ["deactivating", "reloading"].contains(activeState) || activeState == "active" && hasJob
    }
}

extension UnitPhase {
    /// Reads an entry of `ListUnitsByNames`.
    init(_ entry: BusValue) {
        self.init(activeState: entry[3].text, subState: entry[4].text, hasJob: entry[7].number != 0)
    }
}
