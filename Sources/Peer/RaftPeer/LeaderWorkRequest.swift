internal import Raft
internal import RaftPOSIX

/// One call of `Peer.lead`, which asks to run work while this peer leads.
///
/// A watchdog cancels the work before the leader's lease can end. Each time the lease is renewed,
/// the peer's thread postpones that cancellation.
///
/// The watchdog needs its own thread. The peer's thread may be stuck in a slow `log` closure, and
/// the work may occupy every thread of the cooperative pool.
///
/// Suppose that peer 1 leads, and its `log` closure blocks for a minute. Peer 1 sends no
/// heartbeats, so peers 2 and 3 elect peer 2, which starts its own work. If peer 1's blocked thread
/// had to cancel the work, the work would now run on two machines. Instead, the watchdog wakes up
/// at the scheduled time, and cancels the work on peer 1 before peer 2 starts.
final class LeaderWorkRequest: Sendable {
    private struct CancellationState {
        var cancellationTime = Instant.zero
        var cancel: (@Sendable () -> Void)?

        /// Whether the watchdog has fired.
        ///
        /// Renewing the lease afterwards does not undo the cancellation.
        var hasFired = false
    }

    /// A promise of the term in which the work may run.
    ///
    /// It is resolved as soon as the peer holds the leader's lease.
    let term = Promise<Term>()

    private let state = Locked(CancellationState())
    private let wakeup = WakeupCondition()

    /// Sets the time at which the watchdog cancels the leader's work, replacing any earlier
    /// setting.
    func scheduleCancellation(at instant: Instant) {
        let isEarlier = state.withLock { state in
            defer { state.cancellationTime = instant }
            return instant < state.cancellationTime
        }
        if isEarlier { wakeup.wake() }
    }

    /// Starts the watchdog thread, or returns `false` if the time to cancel the work has already
    /// passed.
    func startWatchdog() throws -> Bool {
        guard Instant.now < state.withLock({ $0.cancellationTime }) else { return false }
        try SystemThread.startWithoutSignals { self.runWatchdog() }
        return true
    }

    /// Sets the closure that cancels the leader's work.
    ///
    /// If the watchdog has already fired, the closure is called immediately.
    func setCancellationHandler(_ cancel: @escaping @Sendable () -> Void) {
        let isOver = state.withLock { state in
            if !state.hasFired { state.cancel = cancel }
            return state.hasFired
        }
        if isOver { cancel() }
    }

    private func runWatchdog() {
        while case let end = state.withLock({ $0.cancellationTime }), Instant.now < end {
            wakeup.wait(until: end)
        }
        let cancel = state.withLock { state in
            state.hasFired = true
            return state.cancel.take()
        }
        cancel?()
    }
}
