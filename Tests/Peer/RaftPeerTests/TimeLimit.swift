import Raft
import RaftPOSIX
import Testing

/// Ends the process if a test hangs.
///
/// The trait `timeLimit` only cancels a test, which does not end a wait for a thread that is stuck.
struct TimeLimit: SuiteTrait, TestTrait, TestScoping {
    /// Other tests may occupy all threads for minutes.
    private static let seconds = 420

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        let (isOver, name) = (Locked(false), test.displayName ?? test.name)
        defer { isOver.withLock { $0 = true } }
        try SystemThread.startWithoutSignals {
            for _ in 0..<Self.seconds {
                Poll.pause(for: .seconds(1))
                if isOver.withLock({ $0 }) { return }
            }
            fatalError("the test \"\(name)\" has not ended within \(Self.seconds) s")
        }
        try await function()
    }
}

extension Trait where Self == TimeLimit {
    static var limited: Self { TimeLimit() }
}
