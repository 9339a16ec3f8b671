import Raft
import Testing

@testable import RaftServer

@Suite("Which failures on the preferred peer 1 cause a long wait")
struct FailbackArrivalTests {
    private let working = RecentRuns(lastWorkingPeer: NodeID(3))
    private let handOver = Message.timeoutNow(
        TimeoutNow(term: Term(7), leader: NodeID(3), lease: .zero))

    @Test(
        "a spare counts as working once no other spare has failed for a minute",
        arguments: [(1, 30, true), (2, 30, false), (2, 60, true)] as [(UInt64, Int, Bool)])
    func workingSpare(failedPeer: UInt64, secondsAgo: Int, isWorking: Bool) {
        var arrival = FailbackArrival()
        let failed = RecentRuns(failedPeers: [NodeID(failedPeer)])
        arrival.update(failed, in: handOver, on: NodeID(1), at: .zero)
        #expect(arrival.term == .zero)
        arrival.update(working, in: handOver, on: NodeID(1), at: .zero + .seconds(secondsAgo))
        #expect(arrival.term == (isWorking ? Term(8) : .zero))
    }

    @Test(
        "the wait reaches four hours only if the failbacks interrupt a working spare",
        arguments: [
            (true, [40, 50, 70, 900, 3_600, 14_400, 14_400, 14_400, 14_400]),
            (false, [40, 50, 70, 110, 190, 350, 670, 1_030, 1_030]),
        ])
    func waits(hasInterruptedWorkingSpare: Bool, seconds: [Int]) {
        var delay = DelayAfterFailures()
        let waits = seconds.map { _ in
            let now = delay.end
            delay.recordFailure(hasInterruptedWorkingSpare: hasInterruptedWorkingSpare, at: now)
            return delay.end - now + RaftNode.preemptionDelay
        }
        #expect(waits == seconds.map { .seconds($0) })
    }
}
