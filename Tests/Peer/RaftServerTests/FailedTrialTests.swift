import Raft
import Testing

@testable import RaftServer

@Suite("Peer 2 has failed its trial only if the service then worked again where it came from")
struct FailedTrialTests {
    /// What a leader's heartbeat says: where the service last worked, and where it has failed since.
    private typealias Heartbeat = (
        leader: UInt64, term: UInt64, workedOn: UInt64, failedOn: [UInt64]
    )

    private func runs(workedOn: UInt64, failedOn: [UInt64]) -> RecentRuns {
        RecentRuns(lastWorkingPeer: NodeID(workedOn), failedPeers: failedOn.map { NodeID($0) })
    }

    private func hasFailedTrial(
        workedOn: UInt64 = 1, failedOn: [UInt64] = [2], then heartbeats: Heartbeat...
    ) -> Bool {
        var tracker = FailedTrialTracker()
        tracker.recordFailure(runs(workedOn: workedOn, failedOn: failedOn))
        for heartbeat in heartbeats {
            tracker.update(
                runs(workedOn: heartbeat.workedOn, failedOn: heartbeat.failedOn),
                from: NodeID(heartbeat.leader), in: Term(heartbeat.term), on: NodeID(2))
        }
        return tracker.hasFailedTrial
    }

    @Test("a rolled-back deploy counts once the service is proven again")
    func rollback() {
        #expect(!hasFailedTrial(then: (3, 6, 1, [2, 3]), (1, 7, 1, [2, 3])))
        #expect(hasFailedTrial(then: (3, 6, 1, [2, 3]), (1, 7, 1, [2, 3]), (1, 7, 1, [])))
    }

    @Test("a failed rehearsal counts, although it moves on before the next heartbeat")
    func rehearsal() { #expect(hasFailedTrial(then: (1, 6, 1, [2]), (3, 7, 1, []))) }

    @Test("a cause that hits the former leader too does not count, before or after the own run")
    func sharedCause() {
        #expect(!hasFailedTrial(failedOn: [1, 2], then: (1, 6, 1, [1, 2]), (1, 6, 1, [])))
        #expect(!hasFailedTrial(then: (1, 6, 1, [2]), (1, 6, 1, [2, 1]), (1, 6, 1, [])))
    }

    @Test("a crash after a proven run does not count, and nor does a move to a third machine")
    func otherEndings() {
        #expect(!hasFailedTrial(workedOn: 2, then: (1, 6, 2, [2]), (1, 6, 1, [])))
        #expect(!hasFailedTrial(then: (3, 6, 1, [2]), (3, 6, 3, []), (1, 7, 1, [])))
    }

    @Test(
        "nothing is concluded from an older or restarted leader, missed terms or a list that has overflowed"
    )
    func missingEvidence() {
        #expect(!hasFailedTrial(then: (1, 6, 1, [])))
        #expect(!hasFailedTrial(then: (1, 6, 1, [2]), (3, 9, 1, [])))
        #expect(!hasFailedTrial(then: (1, 6, 1, [2]), (1, 7, 1, [])))
        let many: [UInt64] = [3, 2, 3, 2, 3, 2, 3, 2]
        #expect(!hasFailedTrial(failedOn: many, then: (1, 6, 1, many), (1, 6, 1, [])))
    }
}
