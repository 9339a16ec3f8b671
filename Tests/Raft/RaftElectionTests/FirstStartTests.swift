import Raft
import Testing

@testable import RaftTestKit

@Suite("A new cluster needs only a majority of its peers to start")
struct FirstStartTests {
    @Test(
        "two of three new peers elect a leader, whichever starts first and however long the other takes",
        arguments: [0, 1, 3, 10, 100, 1_000], [true, false])
    func staggered(_ milliseconds: Int, isLowestFirst: Bool) throws {
        var cluster = Cluster(3, restoring: .empty)
        for id in cluster.membership.members { cluster.unplug(id) }
        cluster.start(isLowestFirst ? 0 : 1)
        cluster.run(for: .milliseconds(milliseconds))
        cluster.start(isLowestFirst ? 1 : 0)
        cluster.run(for: .seconds(1))
        #expect(cluster.leader != nil, "\(cluster.formattedTrace(since: .zero))")
    }
}
