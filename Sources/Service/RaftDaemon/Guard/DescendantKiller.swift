internal import RaftPOSIX

/// Kills descendants of a process in two passes: it first suspends all of them, and then kills
/// them.
///
/// A killed process frees its memory at once, and takes the processor from the killer to do so.
/// Suppose that a service has 2,000 workers, and that each needs 0.3 ms to exit. If they were
/// killed one by one, the last worker would keep working for 0.6 s, long after the lease has ended.
/// Suspending a process takes a fraction of that time, and also ends its work.
///
/// A process may exit after it was found, and an unrelated process may then get its id. So the
/// killer checks right before each signal that the id still belongs to a descendant.
struct DescendantKiller {
    private let ancestor: ProcessID
    private let spared: [ProcessID]

    /// The processes that `killSuspended()` kills, with each parent before its children.
    private(set) var suspended: [ProcessID] = []

    /// The ancestor and the suspended processes.
    ///
    /// A child of one of them is a descendant, which saves following its whole chain of parents.
    private var confirmed: Set<ProcessID>

    /// Creates a killer that leaves the processes in `spared` alone, together with their
    /// descendants.
    init(below ancestor: ProcessID, except spared: [ProcessID] = []) {
        self.ancestor = ancestor
        self.spared = spared
        confirmed = [ancestor]
    }

    /// Suspends processes that were descendants some time ago, if they provably still are.
    mutating func suspend(known processes: [ProcessID]) {
        for process in processes where !confirmed.contains(process) {
            if hasConfirmedParent(process) || process.descends(from: ancestor, except: spared) {
                suspend(process)
            }
        }
    }

    /// Searches for further descendants, and suspends each as soon as it is found.
    mutating func suspend(foundBy search: DescendantSearch) {
        for process in search.joined() where !confirmed.contains(process) {
            if hasConfirmedParent(process) || process.mayDescend(from: ancestor, except: spared) {
                suspend(process)
            }
        }
    }

    private func hasConfirmedParent(_ process: ProcessID) -> Bool {
        !spared.contains(process) && process.parent.map(confirmed.contains) == true
    }

    private mutating func suspend(_ process: ProcessID) {
        process.sendToGroup(.stop)
        try? process.send(.stop)
        suspended.append(process)
        confirmed.insert(process)
    }

    /// Kills the suspended processes.
    ///
    /// The group that a process leads is killed too, which catches a child that is being forked at
    /// this very moment.
    ///
    /// - Returns: The processes that could not be killed, each with the `errno` of the attempt.
    @discardableResult
    func killSuspended() -> [(process: ProcessID, errno: UInt32)] {
        suspended.compactMap { process in
            guard process.mayDescend(from: ancestor, except: spared) else { return nil }
            process.sendToGroup(.kill)
            return process.killReturningErrno().map { (process, $0) }
        }
    }
}

extension ProcessID {
    /// Returns whether a process that a search has just found may still be a descendant.
    ///
    /// With the mount option `hidepid`, `/proc` hides the parent of a worker that runs as another
    /// user. Such a worker must get its signal all the same.
    func mayDescend(from ancestor: ProcessID, except spared: [ProcessID]) -> Bool {
        descends(from: ancestor, except: spared) || parent == nil
    }

    /// Sends SIGKILL to the process, and returns the `errno` if that fails.
    ///
    /// The result is `nil` if the signal was sent or the process no longer exists.
    fileprivate func killReturningErrno() -> UInt32? {
        do throws(SystemError) {
            try send(.kill)
            return nil
        } catch {
            return error.number == .noSuchProcess ? nil : UInt32(error.number.rawValue)
        }
    }
}
