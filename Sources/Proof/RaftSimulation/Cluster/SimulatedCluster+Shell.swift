internal import RaftGuard

// Health checks and cleanups are shell commands that the guard process starts, and kills if they
// take too long.
extension SimulatedCluster {
    private enum ShellFault: CaseIterable { case failure, hanging, slowness, noStart }

    mutating func startHealthCheck(at index: Int) -> GuardInput {
        let failuresInEight = isFaulty ? peers[index].command?.failingChecks ?? 0 : 0
        let fault: ShellFault? =
            if defectFailsCheck(at: index) {
                peers[index].defect?.blocksCheck == true ? .hanging : .failure
            } else {
                randomFault(
                    if: failuresInEight > 0
                        && generators.processes.number(below: 8) < failuresInEight)
            }
        if fault != nil { statistics.faults[.check] += 1 }
        let duration = generators.processes.longTailedNumber(
            from: 200, doublings: fault == .slowness ? 14 : 4)
        return startShellProcess(.check, fault, at: index, taking: duration)
    }

    mutating func startCleanup(at index: Int) -> GuardInput {
        checker.commands.recordCleanupAttempt(of: index)
        if let command = peers[index].command,
            command.peerIncarnation == peers[index].guardProcess?.peerIncarnation,
            !command.isStandingBy
        {
            reportViolations(["its cleanup starts while its command runs"], by: index)
        }
        // A cleanup that has failed once is likely to fail again.
        let odds = peers[index].guardProcess?.logic.isRetryingCleanup == true ? 2 : 8
        let fault = randomFault(if: isInjecting(.commandEnd) && generators.processes.oneIn(odds))
        let duration = generators.processes.longTailedNumber(
            from: fault == .slowness ? 20_000 : 500, doublings: 7)
        return startShellProcess(
            .cleanup, fault, at: index, taking: settings.cleanupDuration ?? duration)
    }

    /// Simulates the cleanup that a daemon runs before it starts listening.
    ///
    /// - Returns: A description of the failure, or `nil` if the cleanup succeeded or was not
    ///   needed.
    mutating func runStartupCleanup(of index: Int) -> String? {
        guard guardPlan.hasCleanup, isInjecting(.commandEnd), generators.processes.oneIn(4) else {
            checker.commands.notCleanedUp.remove(index)
            return nil
        }
        return "exited with status 1"
    }

    /// The indices of the peers whose service command has ended, but whose cleanup has not
    /// succeeded yet.
    var peersNeedingCleanup: [Int] {
        peers.indices.filter {
            checker.commands.notCleanedUp.contains($0) && peers[$0].command?.isStandingBy != false
        }
    }

    private mutating func startShellProcess(
        _ task: GuardTask, _ fault: ShellFault?, at index: Int, taking duration: Int64
    ) -> GuardInput {
        lastProcessNumber += 1
        if fault == .noStart { return .spawnFailed(task, errno: 11) }
        peers[index].guardProcess?.shellProcess = SimulatedShellProcess(
            task: task, processNumber: lastProcessNumber, end: .status(fault == .failure ? 1 : 0))
        if fault != .hanging { scheduleShellProcessEnd(of: index, after: duration) }
        return .spawned(task, process: UInt32(lastProcessNumber))
    }

    private mutating func randomFault(if shouldFail: Bool) -> ShellFault? {
        shouldFail ? generators.processes.pick(ShellFault.allCases) : nil
    }

    private mutating func scheduleShellProcessEnd(of index: Int, after delay: Int64) {
        guard let processNumber = peers[index].guardProcess?.shellProcess?.processNumber else {
            return
        }
        schedule(after: delay) { $0.endShellProcess(index, processNumber) }
    }

    /// Simulates a suspension of the running health check or cleanup, by moving its end to this
    /// many microseconds from now.
    ///
    /// The process gets a new number, which cancels the end that was scheduled before.
    mutating func suspendShellProcess(of index: Int, for duration: Int64) {
        lastProcessNumber += 1
        peers[index].guardProcess?.shellProcess?.processNumber = lastProcessNumber
        scheduleShellProcessEnd(of: index, after: duration)
    }

    /// Kills the running health check or cleanup.
    ///
    /// Occasionally the process acts as if it were blocked on a disk, and exits much later however
    /// often it is killed.
    mutating func killShellProcess(of index: Int) {
        guard let shellProcess = peers[index].guardProcess?.shellProcess,
            shellProcess.end != .signal(9)
        else { return }
        peers[index].guardProcess?.shellProcess?.end = .signal(9)
        let delay =
            isInjecting(.check) && generators.processes.oneIn(8)
            ? generators.processes.longTailedNumber(from: 5_000, doublings: 12)
            : generators.processes.number(in: 10...1_000)
        scheduleShellProcessEnd(of: index, after: delay)
    }

    /// Ends the running health check or cleanup immediately, even if it hangs or is blocked on a
    /// disk.
    mutating func endShellProcessNow(of index: Int) {
        if let shellProcess = peers[index].guardProcess?.shellProcess {
            endShellProcess(index, shellProcess.processNumber)
        }
    }

    /// Ends the health check or cleanup with this process number, and notifies the guard.
    ///
    /// If the service's command has already ended, the guard also learns that it has no descendants
    /// left.
    private mutating func endShellProcess(_ index: Int, _ processNumber: Int) {
        guard let shellProcess = peers[index].guardProcess?.shellProcess,
            shellProcess.processNumber == processNumber
        else { return }
        peers[index].guardProcess?.shellProcess = nil
        if shellProcess.task == .cleanup, shellProcess.end == .status(0) {
            checker.commands.notCleanedUp.remove(index)
        }
        if shellProcess.task == .check, shellProcess.end == .status(0) {
            serviceHistory.recordPassedCheck(on: index, at: now)
        }
        send(.taskEnded(shellProcess.task, shellProcess.end), toGuardOf: index)
        notifyGuardIfDescendantsGone(index)
    }

    /// Notifies a machine's guard process if all its descendant processes have ended.
    mutating func notifyGuardIfDescendantsGone(_ index: Int) {
        if !guardHasDescendants(index) { send(.descendantsGone, toGuardOf: index) }
    }

    func guardHasDescendants(_ index: Int) -> Bool {
        peers[index].command != nil || peers[index].guardProcess?.shellProcess != nil
    }
}
