internal import RaftPOSIX
internal import Raft
internal import RaftGuard

/// The orphans that this process has adopted: processes of a dead guard, and those that the command
/// of `--on-change` left behind.
struct Leftovers {
    private let spared: [ProcessID]

    /// All descendants of this process, except these children and their descendants.
    init(sparing spared: [ProcessID]) { self.spared = spared }

    /// Kills the orphans, and reaps those that have ended.
    ///
    /// - Returns: `cleared` if none is left, except processes that the system protects and that are
    ///   reported; empty while a killed process has not ended yet.
    func clear() -> [GuardSupervisor.Input] {
        reap()
        // Without children, no search is needed.
        if (try? Children.next()) == Children.Outcome.none { return [.cleared] }
        let left = ProcessID.current.descendants(except: spared)
        let refusals = left.compactMap { process in
            process.kill().map { (process, errno: $0) }
        }
        for process in left { Children.reap(process) }
        guard refusals.count == left.count else { return [] }
        return refusals.map { .report(.cannotEnd(process: UInt32($0.rawValue), errno: $1)) }
            + [.cleared]
    }

    /// Reaps orphans that have ended, up to a spared child that has ended; the others are reaped
    /// later.
    func reap() {
        while case .ended(let process, _)? = try? Children.next(), !spared.contains(process) {
            Children.reap(process)
        }
    }
}

extension ProcessID {
    /// Kills the process; returns the error of the system, or `nil` if the process is gone.
    func kill() -> UInt32? {
        do throws(SystemError) {
            try send(.kill)
            return nil
        } catch {
            return error.number == .noSuchProcess ? nil : UInt32(error.number.rawValue)
        }
    }
}
