internal import Raft
internal import RaftPOSIX

/// One call of `lead`: waits for the lease, and cancels the work before that lease can end.
///
/// The watchdog has a thread of its own. The peer's thread may be stuck in a slow `log`, and the
/// work may occupy every thread of the cooperative pool.
final class Leadership: Sendable {
    private struct State {
        var cancelAt = Instant.zero
        var cancel: (@Sendable () -> Void)?

        /// Whether the watchdog has fired; no later lease takes that back.
        var isOver = false
    }

    /// The term, as soon as the peer holds its lease.
    let term = Promise<Term>()

    private let state = Locked(State())
    private let wakeup = Wakeup()

    /// Sets when to cancel the work.
    func cancel(at instant: Instant) {
        let isEarlier = state.withLock { state in
            defer { state.cancelAt = instant }
            return instant < state.cancelAt
        }
        if isEarlier { wakeup.ring() }
    }

    /// Starts the watchdog; false if the work would have to be cancelled at once.
    func startWatchdog() throws -> Bool {
        guard Instant.now < state.withLock({ $0.cancelAt }) else { return false }
        try SystemThread.startWithoutSignals { self.watch() }
        return true
    }

    /// Tells the watchdog how to cancel the work.
    func attach(_ cancel: @escaping @Sendable () -> Void) {
        let isOver = state.withLock { state in
            if !state.isOver { state.cancel = cancel }
            return state.isOver
        }
        if isOver { cancel() }
    }

    private func watch() {
        while case let end = state.withLock({ $0.cancelAt }), Instant.now < end {
            wakeup.wait(until: end)
        }
        let cancel = state.withLock { state in
            state.isOver = true
            return state.cancel.take()
        }
        cancel?()
    }
}
