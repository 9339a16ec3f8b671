import Raft
@testable import RaftSimulation
import Testing

/// Returns three peers of which peer 1 leads term 1, with fixed election timeouts so that the run
/// is predictable.
func threePeers() -> ScriptedCluster { ScriptedCluster(timeouts: [300, 400, 500]) }

/// Like `threePeers()`, with five peers.
func fivePeers() -> ScriptedCluster { ScriptedCluster(timeouts: [300, 350, 400, 450, 500]) }

/// Expects that the cluster's story, which is the trace since it was last read, is `expected`, and
/// that there is no violation.
///
/// See `StoryUpdate` for how to regenerate the expected stories.
func expect(
    _ cluster: inout ScriptedCluster, withDetails: Bool = false, tells expected: String,
    sourceLocation: SourceLocation = #_sourceLocation, in path: String = #filePath
) {
    let story = cluster.readTrace(withDetails: withDetails)
    if StoryUpdate.isWanted, story != expected {
        do {
            try StoryUpdate.write(story, insteadOf: expected, in: path)
        } catch {
            Issue.record(error, sourceLocation: sourceLocation)
        }
    }
    #expect(story == expected, sourceLocation: sourceLocation)
    #expect(cluster.cluster.violations == [], sourceLocation: sourceLocation)
}

/// Returns a healthy cluster of three peers, and its leader.
func settled(seed: UInt64 = 1) throws -> (cluster: SimulatedCluster, leader: SimulatedPeer) {
    var cluster = SimulatedCluster(Settings(peers: 3, seed: seed))
    cluster.reachSteadyState()
    return (cluster, try #require(cluster.peers.first { $0.isLeading }))
}

func instant(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }
