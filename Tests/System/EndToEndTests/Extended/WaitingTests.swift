import Raft
import RaftClient
import RaftPOSIX
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("The reports by which a waiting test judges a cluster")
    struct WaitingTests {
        @Test("a report counts for the rest of its wait, but never in a later wait")
        func ageOfReports() throws {
            let cluster = try startedCluster(1)
            let peer = cluster[cluster.ids[0]]
            var freezeTime: Instant?
            try cluster.waitForCondition("a report that is 1 s old", upTo: .seconds(20)) {
                reports -> Bool? in
                guard reports[peer.id] != nil else { return nil }
                if let freezeTime { return Instant.now - freezeTime > .seconds(1) ? true : nil }
                peer.send(.stop)
                freezeTime = .now
                return nil
            }
            #expect(throws: TimeoutError.self) { try cluster.waitForLeader(upTo: .seconds(1)) }
        }
    }
}
