internal import RaftPOSIX

/// A result that one task awaits and that any thread can provide.
///
/// Only the first result counts, and later ones are ignored.
final class Promise<Value: Sendable>: Sendable {
    private struct State {
        var result: Result<Value, any Error>?
        var waiter: CheckedContinuation<Value, any Error>?
    }

    private let state = Locked(State())

    var isResolved: Bool { state.withLock { $0.result != nil } }

    func resolve(_ result: Result<Value, any Error>) {
        let waiter = state.withLock { state in
            if state.result == nil { state.result = result }
            return state.waiter.take()
        }
        waiter?.resume(with: result)
    }

    func fail(_ error: any Error) { resolve(.failure(error)) }

    /// Waits for the result.
    ///
    /// If the task is cancelled, `onCancel` is called, and must make sure that the promise is
    /// eventually resolved.
    func value(onCancel: @Sendable () -> Void) async throws -> Value {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { waiter in
                let result = state.withLock { state in
                    if state.result == nil { state.waiter = waiter }
                    return state.result
                }
                if let result { waiter.resume(with: result) }
            }
        } onCancel: {
            onCancel()
        }
    }
}
