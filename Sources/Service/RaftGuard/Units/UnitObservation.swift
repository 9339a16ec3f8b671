/// What systemd has reported about a unit that should be running, and a summary of its processes.
package struct UnitObservation: Sendable {
    /// A summary of the processes in a unit's control group, which can change without a signal from
    /// systemd.
    package struct Contents: Equatable, Sendable {
        /// What kind of processes there are, or `nil` unless the unit has `RemainAfterExit=yes`.
        package var processes: UnitStatus.ProcessSummary?
        fileprivate var isStoppableContainer = false
    }

    package let state: SystemdUnitState
    let traits: UnitTraits
    package var mainProcess: CInt?
    package var controlProcess: CInt?

    /// The process that ran `ExecStart=`, or `nil` unless the unit has `Type=forking` and is running.
    package var startProcess: CInt?

    /// What ``inspect(_:)`` has found.
    package private(set) var contents = Contents()

    package init(_ state: SystemdUnitState, _ traits: UnitTraits) {
        self.state = state
        self.traits = traits
    }

    /// Whether the unit has an `ExecStop=`, and runs nothing but a container's client.
    var isStoppableContainer: Bool { contents.isStoppableContainer }

    var isActiveWithoutProcess: Bool { state.isExited && contents.processes == .empty }

    /// Reads the contents of the unit's control group.
    package mutating func inspect(_ facts: some UnitFacts) {
        guard !state.hasEnded else { return }
        contents.isStoppableContainer =
            traits.hasStopCommand
            && facts.hasOnlyContainerClient(main: mainProcess, ignoring: controlProcess)
        guard traits.remainsAfterExit else { return }
        if facts.isEmpty {
            contents.processes = .empty
        } else if let startProcess, facts.hasProcess(detachedFrom: startProcess) {
            contents.processes = .daemon
        } else {
            contents.processes = .other
        }
    }

    /// Returns whether systemd calls the unit running, although its main process has ended.
    func hasLostMainProcess(given facts: some UnitFacts) -> Bool {
        guard state.isRunning, !traits.remainsAfterExit, let mainProcess else { return false }
        return facts.hasEnded(mainProcess)
    }

    /// Returns whether the processes have changed since ``inspect(_:)``.
    func isOutdated(given facts: some UnitFacts) -> Bool {
        var current = self
        current.inspect(facts)
        return current.contents != contents || hasLostAllProcesses(given: facts)
    }

    /// Returns whether a unit that needs a process to be active has none left.
    ///
    /// systemd signals that too, unless it has stopped answering.
    private func hasLostAllProcesses(given facts: some UnitFacts) -> Bool {
        guard state.isActiveOrReloading, !traits.remainsAfterExit else { return false }
        return facts.isEmpty && mainProcess.map(facts.hasEnded) != false
    }
}

/// The settings of a unit that show where its work runs, and how that work ends.
package struct UnitTraits: Sendable {
    package var remainsAfterExit = false
    package var hasStopCommand = false
    package var hasStopPostCommand = false

    /// Whether `ExecStart=` or `ExecStop=` calls Docker or Podman.
    package var hasContainerCommand = false

    package init() {}
}

/// What systemd has reported about a unit that is being stopped.
package struct UnitStopProgress: Sendable {
    /// The outcome of all of a unit's `ExecStop=` commands together.
    package enum Commands: Sendable { case absent, unfinished, completed, failed }

    let state: SystemdUnitState
    let commands: Commands
    let hasTimedOut: Bool

    package init(_ state: SystemdUnitState, commands: Commands, hasTimedOut: Bool) {
        self.state = state
        self.commands = commands
        self.hasTimedOut = hasTimedOut
    }
}
