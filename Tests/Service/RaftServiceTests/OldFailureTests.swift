import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

/// Tests of when a peer forgets a series of crashes, which makes it report the service as failing
/// and lengthens its backoff.
///
/// At the start of each test, the service has crashed twice on peer 1. The second run lasted 10 s,
/// so the next run must last 20 s to end the series.
@Suite struct OldFailureTests {
    private var rig = Rig.running()

    private static let failed = Fitness(failure: .init(.run, in: Term(6)))

    init() {
        crash()
        rig.leadOn(for: .milliseconds(100))
        rig.take(.guardReport(.started(Term(5), process: 900)))
        rig.leadOn(for: .seconds(10))
        crash()
    }

    private var term: Term { rig.server.node.durable.term }

    private mutating func crash() {
        rig.take(.guardReport(.ended(term, CommandEnd(.status(3), because: .itself))))
    }

    /// Makes another peer take over in the next term, and lead for this long.
    private mutating func follow(_ leader: UInt64, seconds: Int) {
        let heartbeat = AppendEntries(
            term: term.next, leader: NodeID(leader), previous: .zero, commit: .zero,
            cause: .leadershipTransfer)
        for _ in 0..<seconds * 4 {
            rig.hear(.appendEntries(heartbeat), from: leader)
            rig.now = rig.now + .milliseconds(250)
        }
        rig.hear(.appendEntries(heartbeat), from: leader)
    }

    /// Makes peer 1 the leader again, and starts the service.
    ///
    /// The election follows a TimeoutNow from `leader`, or an election timeout if `leader` is
    /// `nil`.
    private mutating func takeOver(from leader: UInt64?) {
        if let leader {
            let order = TimeoutNow(term: term, leader: NodeID(leader), lease: .zero)
            rig.hear(.timeoutNow(order), from: leader)
            rig.replyAsPeers()
        }
        rig.lead()
        rig.leadOn(for: .milliseconds(400))
        rig.take(.guardReport(.started(term, process: 901)))
        #expect(rig.state()?.command?.state == .running)
    }

    @Test(
        "a peer resets its service's crash count when it takes over from a healthy leader",
        arguments: [
            (Fitness(), true), (Fitness(.ready), true), (Fitness(.warming), false), (failed, false),
        ])
    mutating func handOverFromHealthyPeer(other: Fitness, isForgotten: Bool) {
        rig.fitness[2] = other
        follow(2, seconds: 3)
        takeOver(from: 2)
        #expect(rig.state()?.command?.failures == (isForgotten ? nil : 2))
        #expect(
            rig.server.peer.fitness.failure == .init(.run, in: Term(5)),
            "the last failure is still reported")
        crash()
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(isForgotten ? 100 : 400))
    }

    @Test(
        "a peer resets its service's crash count when a healthy leader hands over to a third peer")
    mutating func handOverBetweenOtherPeers() {
        rig.fitness[3] = Self.failed
        follow(2, seconds: 3)
        follow(3, seconds: 3)
        takeOver(from: 3)
        #expect(rig.state()?.command?.failures == nil)
    }

    @Test(
        "a peer resets its service's crash count a minute after the last crash",
        arguments: [50, 61])
    mutating func crashesExpire(seconds: Int) {
        follow(2, seconds: seconds)
        takeOver(from: nil)
        #expect(rig.state()?.command?.failures == (seconds < 60 ? 2 : nil))
        rig.leadOn(for: .seconds(10))
        #expect(rig.state()?.command?.failures == nil)
    }

    @Test(
        "a peer does not reset its crash count while the service is failing on every peer"
    )
    mutating func crashesEverywhere() {
        rig.fitness = [2: Self.failed, 3: Self.failed]
        for leader: UInt64 in [2, 3, 2, 3, 2, 3, 2] { follow(leader, seconds: 10) }
        takeOver(from: 2)
        rig.leadOn(for: .seconds(10))
        #expect(rig.state()?.command?.failures == 2)
        crash()
        #expect(rig.state()?.command?.timeUntilRestart == .milliseconds(400))
    }

    @Test(
        "a follower reports its last failure unless a later run has lasted long enough to clear it",
        arguments: [(1, true), (6, false)])
    mutating func retryIsStoppedEarly(seconds: Int, isFailureKept: Bool) throws {
        let failureTime = rig.now
        follow(2, seconds: 3)
        takeOver(from: 2)
        rig.leadOn(for: .seconds(seconds))
        let runTerm = term
        follow(2, seconds: 0)
        rig.take(.guardReport(.ended(runTerm, CommandEnd(.status(0), because: .ordered))))
        let report = try #require(rig.state()?.command)
        #expect(report.state == (isFailureKept ? .backingOff : .idle))
        #expect(report.lastStatus == (isFailureKept ? 3 : 0))
        #expect((report.timeInState > rig.now - failureTime - .seconds(1)) == isFailureKept)
        #expect(report.exits == 2)
    }

    @Test("a follower reports its last failure if a later start fails while it is being cancelled")
    mutating func retryIsCancelled() {
        rig.leadOn(for: .milliseconds(400))
        #expect(rig.state()?.command?.state == .starting)
        follow(2, seconds: 0)
        rig.take(.guardReport(.cannotStart(Term(5), errno: 2)))
        #expect(rig.state()?.command?.state == .backingOff)
    }

    @Test(
        "resetting a peer's crash count does not reset its delay before preempting the leader"
    )
    mutating func preemptionDelayIsKept() {
        for seconds in [10, 20] {
            follow(2, seconds: 61)
            takeOver(from: 2)
            rig.take(.guardReport(.cannotStart(term, errno: 2)))
            #expect(rig.remainingFailbackDelay == .seconds(seconds))
        }
    }
}
