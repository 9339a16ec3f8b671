internal import RaftGuard

// Connects the simulated unit to `UnitWork`, as `ManagedUnit` does for a real one.
extension SimulatedUnit {
    /// Where a unit's work runs.
    enum Kind: Sendable {
        /// All work is in the control group.
        case server
        /// The group holds only a container's client, and `ExecStop=` ends the container.
        case container
        /// Like `container`, but a script runs the client, and stays in the group.
        case wrappedContainer
        /// The group holds a process that waits, and `ExecStopPost=` ends a virtual machine.
        case virtualMachine
    }

    var traits: UnitTraits {
        var traits = UnitTraits()
        traits.hasStopCommand = isContainer
        traits.hasContainerCommand = kind == .container
        traits.hasStopPostCommand = kind == .virtualMachine
        return traits
    }

    private var isContainer: Bool { kind == .container || kind == .wrappedContainer }

    private var systemdState: SystemdUnitState {
        switch state {
        case .inactive: SystemdUnitState("inactive", "dead")
        case .active: SystemdUnitState("active", "running")
        case .awaitingRestart: SystemdUnitState("activating", "auto-restart")
        case .changing where isStopping: SystemdUnitState("deactivating", "stop", hasJob: true)
        case .changing: SystemdUnitState("activating", "start", hasJob: true)
        }
    }

    /// What the guard process or the daemon knows about the unit's work.
    subscript(byGuard byGuard: Bool) -> UnitWork {
        get { byGuard ? work.ofGuard : work.ofPeer }
        set {
            if byGuard { work.ofGuard = newValue } else { work.ofPeer = newValue }
        }
    }

    /// Lets the guard process or the daemon decide, and changes the marker files as it asks.
    mutating func updateWork(
        byGuard: Bool, _ decide: (inout UnitWork, SimulatedUnit) -> [MarkerChange]
    ) {
        let facts = self
        for change in decide(&self[byGuard: byGuard], facts) {
            switch change {
            case .write(let marker, let text): markers[marker] = text
            case .remove(let marker): markers[marker] = nil
            }
        }
    }

    mutating func shutGate(byGuard: Bool) {
        updateWork(byGuard: byGuard) { $0.updateSparingBeforeStop(given: $1) }
        updateWork(byGuard: byGuard) { $0.isStopNew(given: $1) ? $0.beginStop(given: $1) : [] }
        gate = nil
    }

    mutating func recordReply(to request: UnitRequest, byGuard: Bool) {
        switch request {
        case .start, .queryStatus:
            var observation = UnitObservation(systemdState, traits)
            observation.mainProcess = state == .active || hasProcesses ? CInt(process) : nil
            observation.inspect(self)
            updateWork(byGuard: byGuard) { $0.record(observation, given: $1) }
        case .stop, .stopIgnoringOrder, .queryStopProgress:
            // systemd forgets the outcome of a command that has succeeded.
            let outcome: UnitStopProgress.Commands = wasKilled ? .failed : .unfinished
            let progress = UnitStopProgress(
                systemdState, commands: isContainer ? outcome : .absent, hasTimedOut: false)
            updateWork(byGuard: byGuard) { $0.record(progress, given: $1) }
        }
    }
}

extension SimulatedUnit: UnitFacts {
    var isGateOpen: Bool { gate != nil }
    var isEmpty: Bool { !hasProcesses }
    var hasContainerClient: Bool { hasProcesses && isContainer }

    func has(_ marker: UnitMarker) -> Bool { markers[marker] != nil }
    func text(of marker: UnitMarker) -> String? { markers[marker] }
    func showsWorkOutside(main: CInt?) -> Bool { hasContainerClient }
    func hasProcess(detachedFrom starter: CInt) -> Bool { false }
    func hasEnded(_ main: CInt) -> Bool { !hasProcesses || main != process }

    func hasOnlyContainerClient(main: CInt?, ignoring control: CInt?) -> Bool {
        hasProcesses && kind == .container
    }
}
