import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Retrying a cleanup that has failed")
struct FailedCleanupTests {
    private let failure = ServiceInput.guardReport(.cleanupFailed(.tookTooLong))
    private let retryFailed = ServiceInput.guardReport(.cleanupRetryEnded(hasSucceeded: false))
    private let retrySucceeded = ServiceInput.guardReport(.cleanupRetryEnded(hasSucceeded: true))
    private let retryOrder = GuardOrder.cleanUp(after: Term(5))

    /// Returns a former leader whose cleanup has just been killed at the end of its lease.
    private func deposed() -> Rig {
        var rig = Rig.running(hasCleanup: true)
        rig.heartbeat(from: 2, term: 6)
        rig.take([failure, .commandEnded(143, .lease)])
        return rig
    }

    /// Returns a leader whose service has crashed, and which is retrying the failed cleanup.
    private func crashed() -> Rig {
        var rig = Rig.running(hasCleanup: true)
        rig.take([failure, .commandEnded(1, .itself)])
        #expect(rig.orders.last == retryOrder)
        return rig
    }

    /// Advances time until the next order to the guard process, and returns the elapsed
    /// milliseconds.
    ///
    /// Returns `nil` if there is no order within 20 s.
    private func awaitOrder(_ rig: inout Rig) -> Int64? {
        let start = rig.now
        let count = rig.orders.count
        var ordered: Instant?
        while ordered == nil, rig.now - start < .seconds(20) {
            rig.run(for: .milliseconds(100)) { rig in
                if rig.orders.count > count { ordered = ordered ?? rig.now }
            }
        }
        return ordered.map { ($0 - start).milliseconds }
    }

    @Test("a failed cleanup is reported, and is retried with a growing backoff until it succeeds")
    func repeated() {
        var rig = deposed()
        for backoff: Int64 in [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000] {
            #expect(awaitOrder(&rig) == backoff)
            #expect(rig.orders.last == retryOrder)
            rig.take([failure, retryFailed])
        }
        #expect(rig.state()?.command?.cleanupFailure == "took too long")
        #expect(rig.metric("raft_cleanup_failed") == "1")
        #expect(rig.messages(of: "cleanupFailed") == ["the cleanup took too long"])
        _ = awaitOrder(&rig)
        rig.take(retrySucceeded)
        #expect(rig.state()?.command?.cleanupFailure == nil)
        #expect(rig.metric("raft_cleanup_failed") == "0")
        #expect(rig.messages(of: "cleanupSucceeded").count == 1)
        #expect(awaitOrder(&rig) == nil)
    }

    @Test(
        "a cleanup that failed at startup is retried as soon as the guard process is ready"
    )
    func atStart() {
        var rig = Rig.withService(hasCleanup: true)
        rig.take(.prepared(commandProblem: nil, cleanupProblem: "exited with status 3"))
        rig.run(for: .seconds(1))
        #expect(rig.orders == [])
        #expect(rig.state()?.command?.cleanupFailure == "exited with status 3")
        rig.take(.guardReport(.ready))
        #expect(rig.orders == [.cleanUp(after: .zero)])
    }

    @Test(
        "a failed cleanup is retried once before the service restarts, but cannot prevent the restart"
    )
    func beforeCommand() {
        var rig = crashed()
        rig.leadOn(for: .seconds(2))
        #expect(rig.orders.last == retryOrder)
        rig.take([failure, retryFailed])
        #expect(rig.state()?.command?.state == .starting)
        rig.take(.guardReport(.started(Term(5), process: 900)))
        rig.leadOn(for: .seconds(11))
        #expect(rig.orders.count { $0 == retryOrder } == 1)
        #expect(rig.state()?.command?.cleanupFailure == nil)
    }

    @Test("a failed cleanup is still retried after the service has failed to start")
    func cannotStart() {
        var rig = crashed()
        rig.leadOn(for: .seconds(1))
        rig.take([failure, retryFailed])
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        rig.heartbeat(from: 2, term: 6)
        #expect(awaitOrder(&rig) == 200)
        #expect(rig.orders.last == retryOrder)
    }

    @Test(
        "if the guard process dies while it retries a cleanup, the next guard retries the cleanup again"
    )
    func guardLost() {
        var rig = deposed()
        _ = awaitOrder(&rig)
        rig.take(.guardGone)
        #expect(awaitOrder(&rig) == nil)
        rig.take(.guardReport(.ready))
        #expect(rig.orders.suffix(2) == [retryOrder, retryOrder])
    }

    @Test("a leader hands over if a cleanup retry hangs and cannot be killed")
    func stuck() {
        var rig = crashed()
        rig.leadOn(for: .milliseconds(10_999))
        #expect(rig.messages(of: "transferStarted") == [])
        rig.leadOn(for: .milliseconds(1))
        #expect(rig.messages(of: "transferStarted").count == 1)
        #expect(rig.orders.last == retryOrder)
    }

    @Test(
        "at shutdown, a leader hands over at once but retries a failed cleanup before it exits",
        arguments: [false, true])
    func stopping(isHurried: Bool) {
        var rig = Rig.running(hasCleanup: true)
        rig.take(.signal(.terminate))
        rig.take([failure, .commandEnded()])
        #expect(rig.orders.last == retryOrder)
        #expect(rig.messages(of: "transferStarted").count == 1)
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == nil)
        rig.take(isHurried ? .signal(.terminate) : retryFailed)
        #expect(rig.actions.exitStatus == 0)
    }
}
