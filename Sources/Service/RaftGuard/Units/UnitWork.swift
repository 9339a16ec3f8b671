/// Decides whether the work of one systemd unit has ended, so that another machine may start it.
///
/// An empty control group is usually proof enough. But a container or a mounted disk lies outside
/// the group, and survives a kill. This type has the three rules for such work:
///
/// 1. May the unit be killed? Not if only its `ExecStop=` can end its work. It is then *spared*.
/// 2. May work have survived the kill? Yes, if some was outside the group when the stop began, and
///    no `ExecStop=` has completed.
/// 3. Is an empty group enough while systemd is silent? Only if nothing in the whole run has hinted
///    at work outside.
///
/// Suppose that `raftd` crashes on peer 1, whose unit runs `docker run`. Its guard ends the unit:
///
/// - If the unit is spared, the guard holds its last will back until systemd has stopped the unit
///   (Guard+Units.swift). The last will then releases the lease, so that peer 2 can start early. If
///   the stop takes more than 900 ms, the guard exits without a last will.
/// - If the client runs under a shell, the unit is killed, and its work may have survived. The last
///   will then calls for an election, but does not release the lease.
/// - Without a release, peer 2 starts when peer 1's lease has expired (`earliestLeaseStart` in
///   Raft). `ContainerWatch` in RaftResources kills the container before that.
///
/// This type changes nothing on the machine. It reads ``UnitFacts``, and returns answers and changes
/// of the marker files. `UnitDriver` in RaftResources and the simulator carry those out.
package struct UnitWork: Sendable {
    /// What systemd last reported, or `nil` unless that was a reply about a unit that should run.
    private var observation: UnitObservation?

    private var traits = UnitTraits()
    private var hasDaemon = false
    private var hasEverSeenWorkOutside = false

    /// The last main process whose end has made this value ask systemd for the unit's status.
    private var lostMainProcess: CInt?

    /// What has been seen of the unit's stop, or `nil` until a stop begins.
    private var stop: Stop?

    private struct Stop {
        /// Whether some work ran outside the control group when the stop began.
        var hasWorkOutside: Bool
        /// Whether the unit is spared and had finished starting, so that systemd runs its
        /// `ExecStop=` to the end.
        var mayFinishCommands: Bool
        var commands = UnitStopProgress.Commands.absent
        var isInactive = false
        var wasKilled = false
    }

    package init() {}

    /// Records the unit's settings, which systemd reports just before the start.
    package mutating func record(_ traits: UnitTraits, given facts: some UnitFacts)
        -> [MarkerChange]
    {
        updateConfinement(given: facts) { $0.traits = traits }
    }

    /// Records systemd's reply about a unit that should be running.
    package mutating func record(_ observation: UnitObservation, given facts: some UnitFacts)
        -> [MarkerChange]
    {
        let contents = observation.contents
        assert(!observation.state.hasEnded || contents == .init(), "an ended unit is not inspected")
        self.observation = observation
        // After `daemon-reexec`, systemd no longer names the process by which a daemon is recognized.
        let mayBeDaemon =
            contents.processes == .other && observation.startProcess == nil
            && observation.state.isActiveOrReloading
        var changes = updateConfinement(given: facts) {
            $0.traits = observation.traits
            $0.hasDaemon = contents.processes == .daemon || ($0.hasDaemon && mayBeDaemon)
        }
        changes += updateSparing(in: observation.state, given: facts)
        if hasDaemon, !facts.has(.daemon) { changes.append(.write(.daemon)) }
        return changes
    }

    /// Records systemd's reply about a unit that is being stopped.
    package mutating func record(_ progress: UnitStopProgress, given facts: some UnitFacts)
        -> [MarkerChange]
    {
        observation = nil
        updateStop(with: progress)
        return updateSparing(in: progress.state, given: facts)
    }

    /// Returns whether the processes have changed, so that systemd should be asked again.
    ///
    /// Only an unanswered request reveals a silent systemd. One request is enough for each main
    /// process, because systemd may never notice the end of a process that is not its child.
    package mutating func checkForChange(given facts: some UnitFacts) -> Bool {
        guard let observation else { return false }
        if observation.mainProcess != lostMainProcess, hasLostMainProcess(given: facts) {
            lostMainProcess = observation.mainProcess
            return true
        }
        return observation.isOutdated(given: facts)
    }

    /// Returns whether the main process of a running unit has ended since systemd's last reply.
    ///
    /// The service may then be down. That is reported, but none of the three rules depends on it.
    package func hasLostMainProcess(given facts: some UnitFacts) -> Bool {
        observation?.hasLostMainProcess(given: facts) == true
    }

    /// Forgets a run that has ended.
    ///
    /// `isOwnRun` is false if this process has only ended what another one had started.
    package mutating func finish(isOwnRun: Bool) -> [MarkerChange] {
        let wasOrderly = isOwnRun && stop?.wasKilled == false
        self = UnitWork()
        return (wasOrderly ? [.remove(.daemon)] : []) + [
            .remove(.outsideWork), .remove(.unconfined),
        ]
    }
}

// MARK: Rule 1. May the unit be killed?

extension UnitWork {
    /// Returns the decision that is in the marker file, which another process may have written.
    package func isSpared(given facts: some UnitFacts) -> Bool { facts.has(.spared) }

    /// Spares a unit that runs only a container's client, or that is active without a process.
    private func decideSparing(of unit: UnitObservation) -> [MarkerChange] {
        // The processes may be those of `ExecStop=` or `ExecReload=`, so the last decision stays.
        guard !unit.state.isInTransition else { return [] }
        let needsSparing = unit.isStoppableContainer || unit.isActiveWithoutProcess
        return [needsSparing ? .spare(isStarting: unit.state.isStarting) : .remove(.spared)]
    }

    private func updateSparing(in state: SystemdUnitState, given facts: some UnitFacts)
        -> [MarkerChange]
    {
        if state.hasEnded { return [.remove(.spared)] }
        if let observation, facts.isGateOpen { return decideSparing(of: observation) }
        // No unit becomes spared behind a shut gate. Otherwise, a killed unit would be spared as
        // soon as its `ExecStop=` runs a container's client.
        let hasStartedAgain = !state.isInTransition && !state.isExited && !facts.hasContainerClient
        return hasStartedAgain ? [.remove(.spared)] : []
    }

    /// Decides once more just before the gate is shut, because the processes may have changed.
    package func updateSparingBeforeStop(given facts: some UnitFacts) -> [MarkerChange] {
        guard var unit = observation, facts.isGateOpen else { return [] }
        unit.inspect(facts)
        guard unit.state.isExited else { return decideSparing(of: unit) }
        // A new process in a unit that had exited is most likely its `ExecStop=`.
        return unit.isActiveWithoutProcess ? [.spare(isStarting: false)] : []
    }

    /// Spares a container that is still running when `raftd` starts.
    ///
    /// systemd has removed the markers of the previous `raftd` with its runtime directory.
    package static func restoreSparing(of unit: UnitObservation) -> [MarkerChange] {
        unit.isStoppableContainer ? [.spare(isStarting: false)] : []
    }
}

// MARK: Rule 2. May work have survived the kill?

extension UnitWork {
    /// Whether the unit was killed, and nothing shows that its work outside the group has ended.
    ///
    /// Unlike rule 3, this counts only work that was seen when the stop began. An `ExecStopPost=`
    /// does not count, although the kill ends that command too.
    package var mayHaveLeftWork: Bool {
        guard let stop, stop.hasWorkOutside, stop.wasKilled else { return false }
        return switch stop.commands {
        case .completed: false
        case .absent, .failed: true
        // systemd forgets how the commands ended as soon as a unit has stopped without a failure.
        case .unfinished: !stop.mayFinishCommands
        }
    }

    /// Returns whether ``beginStop(given:)`` is due, which it is not when a kill is repeated.
    package func isStopNew(given facts: some UnitFacts) -> Bool { stop == nil || facts.isGateOpen }

    /// Looks for work outside the control group, before a kill destroys the signs of it.
    package mutating func beginStop(given facts: some UnitFacts) -> [MarkerChange] {
        let sparing = facts.text(of: .spared)
        // A one-shot unit without an `ExecStop=` has nothing that even an orderly stop would end.
        let needsStopCommand = sparing != nil && observation?.traits.hasStopCommand != false
        let hasWorkOutside =
            needsStopCommand || facts.showsWorkOutside(main: observation?.mainProcess)
        let hasFinishedStarting = sparing?.isEmpty == true && observation?.state.isStarting != true
        stop = Stop(hasWorkOutside: hasWorkOutside, mayFinishCommands: hasFinishedStarting)
        return hasWorkOutside ? [.write(.outsideWork)] : []
    }

    /// Records an order to kill, even if the unit was spared.
    ///
    /// The kill that ends every stop does not count if it finds an inactive unit without processes.
    package mutating func recordKill(foundProcesses: Bool, given facts: some UnitFacts) {
        assert(stop != nil, "a kill has destroyed the signs of work outside before they were read")
        if foundProcesses || stop?.isInactive == false { stop?.wasKilled = true }
        if facts.has(.outsideWork) { stop?.hasWorkOutside = true }
    }

    private mutating func updateStop(with progress: UnitStopProgress) {
        guard var stop else { return }
        stop.isInactive = progress.state.hasEnded
        // systemd has killed the unit itself.
        if progress.hasTimedOut {
            stop.wasKilled = true
            stop.mayFinishCommands = false
        }
        let isOutcomeKnown = stop.commands == .completed || stop.commands == .failed
        if !isOutcomeKnown, progress.commands != .absent { stop.commands = progress.commands }
        self.stop = stop
    }
}

// MARK: Rule 3. Is an empty control group enough while systemd is silent?

extension UnitWork {
    /// Returns whether the unit may be working, as far as that can be known without systemd.
    ///
    /// This answer does not hold up a hand-over once the guard has killed the unit, as it does after
    /// a failed health check. Unless the unit is spared, the guard reports `lingers` a second later.
    package func mayHaveWork(given facts: some UnitFacts) -> Bool {
        isUnconfined || [.spared, .outsideWork, .unconfined].contains(where: facts.has)
            || !facts.isEmpty
    }

    /// Whether the unit may be working although its control group is empty.
    ///
    /// `ExecStopPost=` runs when all processes have ended, so it exists to undo something else.
    ///
    /// A unit with `RemainAfterExit=yes` may have mounted a disk or started a container, and then
    /// exited. An init script has that setting too, but its work is the daemon that it has started.
    private var isUnconfined: Bool {
        hasEverSeenWorkOutside || traits.hasContainerCommand || traits.hasStopPostCommand
            || traits.remainsAfterExit && !hasDaemon
    }

    /// Looks for signs of work outside the control group, and remembers them until the run ends.
    ///
    /// If a container's client dies while systemd is silent, the group is empty, but the container
    /// runs on. By then it is too late to look for the client.
    package mutating func watchForWorkOutside(given facts: some UnitFacts) -> [MarkerChange] {
        updateConfinement(given: facts) { _ in }
    }

    private mutating func updateConfinement(
        given facts: some UnitFacts, after change: (inout UnitWork) -> Void
    ) -> [MarkerChange] {
        let wasUnconfined = isUnconfined
        change(&self)
        if facts.showsWorkOutside(main: observation?.mainProcess) { hasEverSeenWorkOutside = true }
        guard isUnconfined != wasUnconfined else { return [] }
        assert(isUnconfined || !hasEverSeenWorkOutside, "work outside the group has been forgotten")
        return [isUnconfined ? .write(.unconfined) : .remove(.unconfined)]
    }
}
