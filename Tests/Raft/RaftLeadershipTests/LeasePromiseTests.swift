import Testing

@testable import Raft
@testable import RaftTestKit

private func at(_ milliseconds: Int) -> Instant { Scenario.start + .milliseconds(milliseconds) }

/// The minimum election timeout is 300 ms, and the peer starts at 0 ms.
@Suite("The promise to a leader's lease, without a node")
struct LeasePromiseTests {
    private let timing = Timing()
    private var promise = LeasePromise(startingAt: at(0))

    private func remaining(at milliseconds: Int) -> Int64 {
        promise.remainingTime(at: Scenario.start + .milliseconds(milliseconds), timing).milliseconds
    }

    private func release(lease: Duration?) -> LeaseRelease { LeaseRelease(leader: 1, lease: lease) }

    @Test("the start and each renewal promise the minimum election timeout")
    mutating func duration() {
        #expect([0, 299, 300, 900].map(remaining) == [300, 1, 0, 0])
        promise.renew(at: at(1_000))
        #expect([1_000, 1_200, 1_300].map(remaining) == [300, 100, 0])
    }

    @Test(
        "a hand-over and a release shorten the promise to 1.02 times their lease, and never prolong it",
        arguments: [(nil, 200), (0, 0), (100, 102), (250, 200)] as [(Int?, Int64)])
    mutating func shortening(lease: Int?, expected: Int64) {
        let lease = lease.map { Duration.milliseconds($0) }
        promise.renew(at: at(1_000))
        var released = promise
        promise.acceptHandOver(lease: lease, at: at(1_100), timing)
        released.acceptRelease(release(lease: lease), of: 5, at: at(1_100), timing)
        #expect(remaining(at: 1_100) == expected)
        #expect(released.remainingTime(at: at(1_100), timing).milliseconds == expected)
    }

    @Test("a release does not shorten the wait that follows the start or a new cluster id")
    mutating func releaseAfterStart() {
        promise.acceptRelease(release(lease: .zero), of: 5, at: at(100), timing)
        #expect(remaining(at: 100) == 200)
        promise.enterCluster(at: at(1_000))
        promise.acceptRelease(release(lease: .zero), of: 5, at: at(1_100), timing)
        #expect(remaining(at: 1_100) == 200)
    }

    @Test("a hand-over does not shorten the wait that follows the start")
    mutating func handOverAfterStart() {
        promise.acceptHandOver(lease: .zero, at: at(100), timing)
        #expect(remaining(at: 100) == 200)
    }

    @Test("a release counts only for its own term and cluster")
    mutating func scopeOfRelease() {
        let release = release(lease: nil)
        promise.acceptRelease(release, of: 5, at: at(0), timing)
        #expect([4, 5, 6].map(promise.release(of:)) == [nil, release, nil])
        promise.enterCluster(at: at(0))
        #expect(promise.release(of: 5) == nil)
    }

    @Test("a peer of a new cluster has promised nothing, even after a release")
    mutating func newCluster() {
        promise.forgetInNewCluster()
        promise.acceptRelease(release(lease: .seconds(1)), of: 1, at: at(0), timing)
        #expect(remaining(at: 0) == 0)
    }

    @Test("a longer saved timeout binds the peer until it has passed")
    mutating func savedTimeout() {
        promise.restoreEarlierPromise(savedTimeout: .milliseconds(300), at: at(0), timing)
        #expect(!promise.hasEarlierPromise)
        promise.restoreEarlierPromise(savedTimeout: .seconds(3), at: at(0), timing)
        let hasExpiredEarly = promise.expireEarlierPromise(at: at(2_999))
        #expect(!hasExpiredEarly && promise.earlierPromiseEnd == at(3_000))
        let hasExpired = promise.expireEarlierPromise(at: at(3_000))
        #expect(hasExpired && !promise.hasEarlierPromise)
    }
}
