import Raft
import Testing

@testable import RaftTestKit

@Suite("A network path that drops large datagrams")
struct NarrowPathTests {
    private let long = [UInt8](repeating: 1, count: 400)

    @Test(
        "while the network drops large datagrams, writes stall but heartbeats keep renewing the lease",
        arguments: [1, 7, 300])
    func stall(writes: Int) throws {
        var cluster = Cluster(3)
        let leader = try cluster.elect().leader
        cluster.unplug(cluster.others(than: leader)[0])
        cluster.run(for: .seconds(1))
        cluster.drops = {
            if case .appendEntries(let sent) = $0 { !sent.entries.isEmpty } else { false }
        }
        for round in 0..<300 {
            if round < writes { cluster.handle(.proposed(command: long), at: leader) }
            cluster.run(for: .milliseconds(7))
            try #require(cluster[leader].node?.lease(at: cluster.now) ?? .zero > .milliseconds(180))
        }
        #expect(cluster.applied.isEmpty)
        cluster.drops = { _ in false }
        cluster.run(for: .seconds(1))
        #expect(cluster.applied.count == writes)
        #expect(cluster.elections == 1)
    }
}
