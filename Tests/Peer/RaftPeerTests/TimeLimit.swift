import Testing

/// Ends the process if a test hangs.
///
/// The trait `timeLimit` only cancels a test, which does not end a wait for a thread that is stuck.
struct TimeLimit: SuiteTrait, TestTrait, TestScoping {
    /// The limit in seconds.
    ///
    /// Only seconds in which tasks can run are counted, because other tests may occupy all threads
    /// for a long time.
    private static let seconds = 300

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        let name = test.displayName ?? test.name
        let limit = Task {
            for _ in 0..<Self.seconds { try await Task.sleep(for: .seconds(1)) }
            fatalError("the test \"\(name)\" has not ended within \(Self.seconds) s")
        }
        defer { limit.cancel() }
        try await function()
    }
}

extension Trait where Self == TimeLimit {
    static var limited: Self { TimeLimit() }
}
