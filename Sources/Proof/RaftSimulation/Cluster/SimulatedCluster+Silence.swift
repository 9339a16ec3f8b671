// A silent systemd, as during a long reload. It answers no request, starts and stops nothing, and
// does not notice that a process has exited. When it wakes up, it catches up on all of that.
extension SimulatedCluster {
    /// Lets a machine's systemd take a step after `delay` microseconds, or when it wakes up.
    mutating func scheduleSystemdStep(at index: Int, after delay: Int64, _ step: @escaping Action) {
        schedule(after: delay) { $0.performSystemdStep(at: index, step) }
    }

    /// Lets a machine's systemd take a step now, or when it wakes up.
    ///
    /// Amid faults, systemd may fall silent just before any step.
    mutating func performSystemdStep(at index: Int, _ step: @escaping Action) {
        if !peers[index].unit.isSystemdSilent, isInjecting(.commandEnd),
            generators.processes.oneIn(32)
        {
            silenceSystemd(of: index)
            let duration = generators.processes.pick([100_000, 2_000_000, 20_000_000] as [Int64])
            schedule(after: generators.processes.number(in: duration / 2...duration)) {
                $0.wakeSystemd(of: index)
            }
        }
        guard peers[index].unit.isSystemdSilent else { return step(&self) }
        peers[index].unit.deferredSteps?.append(step)
    }

    mutating func silenceSystemd(of index: Int) {
        record(.custom(.trial, "'s systemd falls silent"), at: index)
        peers[index].unit.deferredSteps = []
    }

    /// Ends the silence of a machine's systemd, if there is one.
    mutating func wakeSystemd(of index: Int) {
        guard let steps = peers[index].unit.deferredSteps.take() else { return }
        record(.custom(.trial, "'s systemd wakes up"), at: index)
        for step in steps { step(&self) }
    }
}
