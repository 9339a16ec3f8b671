internal import RaftService

// The hook is a program that the daemon runs whenever the leader changes.
extension SimulatedCluster {
    mutating func perform(_ action: HookAction, at index: Int) {
        switch action {
        case .run: startHook(at: index)
        case .kill: killHook(of: index)
        }
    }

    /// Kills the running hook, which occasionally exits much later, as if it were blocked on a
    /// disk.
    private mutating func killHook(of index: Int) {
        guard isInjecting(.hook), generators.processes.oneIn(8) else {
            return scheduleHookEnd(of: index, after: generators.processes.number(in: 10...1_000))
        }
        checker.hooks[index].waiveTimeLimit()
        scheduleHookEnd(
            of: index, after: generators.processes.longTailedNumber(from: 5_000, doublings: 13))
    }

    /// Starts the leader-change hook.
    ///
    /// A fault can make the hook fail to start, run slowly, or hang.
    private mutating func startHook(at index: Int) {
        reportViolations(checker.hooks[index].checkHookStart(at: localTime(of: index)), by: index)
        lastProcessNumber += 1
        peers[index].hook = lastProcessNumber
        let strength = isFaulty ? settings.mix[.hook] : 0
        guard generators.processes.number(below: 2 * FaultMix.greatestStrength) < strength else {
            return scheduleHookEnd(
                of: index, after: generators.processes.longTailedNumber(from: 500, doublings: 8))
        }
        statistics.faults[.hook] += 1
        switch generators.processes.number(below: 3) {
        case 0: removeHookAndNotifyServer(of: index, with: .hookFailed("no such file"))
        case 1:
            scheduleHookEnd(
                of: index, after: generators.processes.longTailedNumber(from: 10_000, doublings: 10)
            )
        case _: break
        }
    }

    private mutating func scheduleHookEnd(of index: Int, after delay: Int64) {
        guard let processNumber = peers[index].hook else { return }
        scheduleDaemonAction(inIncarnationOf: index, after: delay) {
            $0.handleHookExit(index, processNumber)
        }
    }

    /// Ends a hook's process and notifies the daemon.
    ///
    /// If the daemon is not running, it could not notice, so the end is postponed by a millisecond.
    private mutating func handleHookExit(_ index: Int, _ processNumber: Int) {
        guard peers[index].hook == processNumber else { return }
        guard peers[index].isRunning else {
            checker.hooks[index].waiveTimeLimit()
            return scheduleHookEnd(of: index, after: 1_000)
        }
        removeHookAndNotifyServer(of: index, with: .hookEnded)
    }

    private mutating func removeHookAndNotifyServer(of index: Int, with input: ServiceInput) {
        peers[index].hook = nil
        reportViolations(checker.hooks[index].checkHookEnd(at: localTime(of: index)), by: index)
        handle(input, at: index)
    }
}
