import Testing

@testable import Raft
@testable import RaftTestKit

/// These tests also fail if a debug build is optimized in a way that removes the assertions.
@Suite("A debug build stops a rule that misuses a part of the node's state", .long)
struct AssertionTests {
    @Test("a second release of the same term")
    func leasePromise() async {
        await #expect(processExitsWith: .failure) {
            var promise = LeasePromise(startingAt: .zero)
            let release = LeaseRelease(leader: 1, lease: nil)
            for _ in 1...2 { promise.acceptRelease(release, of: 5, at: .zero, Timing()) }
        }
    }

    @Test("yielding twice in one election")
    func electionTimer() async {
        await #expect(processExitsWith: .failure) {
            var timer = ElectionTimer(deadline: .zero)
            for _ in 1...2 { timer.yield(until: .zero) }
        }
    }

    @Test("taking back a lease that a client was promised")
    func hostStatus() async {
        await #expect(processExitsWith: .failure) {
            var host = HostStatus()
            host.apply(.leaseUsage(.until(.zero + .seconds(2))), lastIndex: 0)
            host.apply(.leaseUsage(.until(.zero + .seconds(1))), lastIndex: 0)
        }
    }

    @Test("a leader among its own successors")
    func successors() async {
        await #expect(processExitsWith: .failure) {
            _ = Successors(
                of: .init(id: 0), followers: [.init(id: 0)], in: Membership([0]), Timing())
        }
    }
}
